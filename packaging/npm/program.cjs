// Where the package keeps its programs.
"use strict";
const path = require("node:path");

const machine = new Map([["x64", "x86_64"], ["arm64", "aarch64"]]).get(process.arch);
const folder = path.join(__dirname, machine ?? "", "bin");
const serverPath = path.join(folder, "perdure");
const simulatorPath = path.join(folder, "perdure-sim");

/** With `os` and `cpu` in package.json, `npm ci` of a whole project would fail on other machines. @returns {void} */
function checkPlatform() {
  if (process.platform !== "linux" || machine === undefined)
    throw new Error(`perdure runs on linux x64 and arm64, not on ${process.platform} ${process.arch}; use a container`);
}

module.exports = { checkPlatform, serverPath, simulatorPath };
