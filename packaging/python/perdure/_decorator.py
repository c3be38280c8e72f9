"""Turns a function that takes a simulation into a test for pytest or unittest."""
import functools
import inspect
from collections.abc import Awaitable, Callable, Sequence
from typing import Literal

from ._simulation import simulate, simulate_async


def _in_place_of[Result](test: Callable[..., object], wrapper: Callable[..., Result]) -> Callable[..., Result]:
    parameters = list(inspect.signature(test).parameters.values())
    taken = next((each for each in parameters if each.name != "self"), None)
    if taken is None:
        raise TypeError(f"{test.__name__} needs a parameter for the simulation")
    functools.update_wrapper(wrapper, test)
    # Otherwise pytest would look for a fixture of that name.
    vars(wrapper)["__signature__"] = inspect.Signature([each for each in parameters if each is not taken])
    return wrapper


def simulated(*, app: object = None, run: str | None = None, endpoint: str | None = None, seeds: int = 0,
              time: Literal["skip", "manual"] = "skip", disable_retries: bool = False,
              args: Sequence[str] = ()) -> Callable[[Callable[..., object]], Callable[..., None]]:
    """Run the decorated test as simulate() does.

    Its first parameter, after `self`, is the Simulation. Further ones are fixtures, which all seeds share.
    """
    def decorate(test: Callable[..., object]) -> Callable[..., None]:
        def wrapper(*instance: object, **fixtures: object) -> None:
            __tracebackhide__ = True
            simulate(lambda simulation: test(*instance, simulation, **fixtures), app=app, run=run, endpoint=endpoint,
                     seeds=seeds, time=time, disable_retries=disable_retries, args=args)

        return _in_place_of(test, wrapper)

    return decorate


def simulated_async(
    *, app: object = None, run: str | None = None, endpoint: str | None = None, seeds: int = 0,
    time: Literal["skip", "manual"] = "skip", disable_retries: bool = False, args: Sequence[str] = (),
) -> Callable[[Callable[..., Awaitable[object]]], Callable[..., Awaitable[None]]]:
    """Like simulated(), but with simulate_async(). The test stays async, for pytest-asyncio, AnyIO or unittest."""
    def decorate(test: Callable[..., Awaitable[object]]) -> Callable[..., Awaitable[None]]:
        async def wrapper(*instance: object, **fixtures: object) -> None:
            __tracebackhide__ = True
            await simulate_async(lambda simulation: test(*instance, simulation, **fixtures), app=app, run=run,
                                 endpoint=endpoint, seeds=seeds, time=time, disable_retries=disable_retries, args=args)

        return _in_place_of(test, wrapper)

    return decorate
