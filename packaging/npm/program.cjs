// Where the package keeps its programs.
"use strict";
const path = require("node:path");

const serverPath = path.join(__dirname, "bin", "perdure");
const simulatorPath = path.join(__dirname, "bin", "perdure-sim");

/** With `os` and `cpu` in package.json, `npm ci` of a whole project would fail on other machines. @returns {void} */
function checkPlatform() {
  if (process.platform !== "linux" || process.arch !== "x64")
    throw new Error(`perdure runs on linux x64, not on ${process.platform} ${process.arch}; use a container`);
}

module.exports = { checkPlatform, serverPath, simulatorPath };
