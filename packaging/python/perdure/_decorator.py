"""Turns a function that takes a Simulation into a test for pytest or unittest."""
from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Sequence
from typing import Literal

from ._simulation import simulate


def simulated(*, app: object = None, run: str | None = None, endpoint: str | None = None, seeds: int = 0,
              time: Literal["skip", "manual"] = "skip",
              args: Sequence[str] = ()) -> Callable[[Callable[..., object]], Callable[..., None]]:
    """Run the decorated test as simulate() does.

    Its first parameter, after `self`, is the Simulation. Further ones are fixtures, which all seeds share.
    """
    def decorate(test: Callable[..., object]) -> Callable[..., None]:
        parameters = list(inspect.signature(test).parameters.values())
        taken = next((each for each in parameters if each.name != "self"), None)
        if taken is None:
            raise TypeError(f"{test.__name__} needs a parameter for the simulation")

        @functools.wraps(test)
        def wrapper(*instance: object, **fixtures: object) -> None:
            __tracebackhide__ = True
            simulate(lambda simulation: test(*instance, simulation, **fixtures), app=app, run=run, endpoint=endpoint,
                     seeds=seeds, time=time, args=args)

        # Otherwise pytest would look for a fixture of that name.
        vars(wrapper)["__signature__"] = inspect.Signature([each for each in parameters if each is not taken])
        return wrapper

    return decorate
