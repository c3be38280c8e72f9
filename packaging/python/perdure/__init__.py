"""The Perdure server and simulator, and helpers that give a test a real or a simulated server."""
from ._cluster import AsyncSimulation, Simulation
from ._decorator import simulated, simulated_async
from ._harness import HarnessEnvironment, RestateTestHarness, TestConfiguration, create_test_harness, test_harness
from ._programs import SERVER_PATH, SIMULATOR_PATH
from ._seeds import SimulationFailure, SimulationWarning
from ._server import Server, ServerError
from ._simulation import simulate, simulate_async

__all__ = ["SERVER_PATH", "SIMULATOR_PATH", "AsyncSimulation", "HarnessEnvironment", "RestateTestHarness", "Server",
           "ServerError", "Simulation", "SimulationFailure", "SimulationWarning", "TestConfiguration",
           "create_test_harness", "simulate", "simulate_async", "simulated", "simulated_async", "test_harness"]
