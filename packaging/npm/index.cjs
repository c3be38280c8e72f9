// index.d.cts documents the interface.
"use strict";
const { RestateContainer } = require("./container.cjs");
const { RestateTestEnvironment, StateProxy } = require("./environment.cjs");
const { serverPath, simulatorPath } = require("./program.cjs");
const { startServer } = require("./server.cjs");
const { simulate } = require("./simulation.cjs");

module.exports = { RestateContainer, RestateTestEnvironment, StateProxy, serverPath, simulate, simulatorPath, startServer };
