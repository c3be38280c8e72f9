"""The Perdure server and simulator, and helpers that give a test a real or a simulated server."""
from ._decorator import simulated
from ._programs import SERVER_PATH, SIMULATOR_PATH
from ._server import Server, ServerError
from ._simulation import Simulation, SimulationFailure, simulate

__all__ = ["SERVER_PATH", "SIMULATOR_PATH", "Server", "ServerError", "Simulation", "SimulationFailure", "simulate",
           "simulated"]
