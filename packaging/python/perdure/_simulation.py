"""Runs a test against a simulated cluster for each seed."""
import asyncio
import inspect
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from typing import Literal

from ._asgi import serving, serving_on_this_loop
from ._cluster import AsyncSimulation, Simulation, in_thread
from ._seeds import Seeds


def _is_in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def simulate(test: Callable[[Simulation], object], *, app: object = None, run: str | None = None,
             endpoint: str | None = None, seeds: int = 0, time: Literal["skip", "manual"] = "skip",
             disable_retries: bool = False, args: Sequence[str] = ()) -> None:
    """Run `test`, which may be async, once without faults and then under `seeds` seeds of faults.

    The service is `app`, as from restate.app(), which is served on another thread; or the shell command `run`,
    which gets PORT and RESTATE_INGRESS_URL; or it is running at `endpoint`. With time="skip", time skips to the
    next timer while the test waits for a result. With "manual", it passes only in advance(). `disable_retries`
    kills an invocation at its first error, unless it has a retry policy. `args` go to `perdure-sim serve`.
    Raises SimulationFailure at the first seed that fails.
    """
    __tracebackhide__ = True
    if inspect.iscoroutinefunction(test) and _is_in_event_loop():
        raise RuntimeError("simulate() cannot run an async test inside an event loop; await simulate_async() instead")
    with Seeds(app, run, endpoint, seeds, time, disable_retries, args) as all_seeds:
        url = endpoint if app is None else all_seeds.enter_context(serving(all_seeds.app))
        for each in all_seeds.runs(url):
            simulation = each.await_cluster()
            with each.keeping_failure():
                if inspect.iscoroutine(result := test(simulation)):
                    asyncio.run(result)
            each.finish()


async def simulate_async(test: Callable[[AsyncSimulation], Awaitable[object]], *, app: object = None,
                         run: str | None = None, endpoint: str | None = None, seeds: int = 0,
                         time: Literal["skip", "manual"] = "skip", disable_retries: bool = False,
                         args: Sequence[str] = ()) -> None:
    """Like simulate(), but `test` and `app` run on the caller's event loop, and so can share its fixtures."""
    __tracebackhide__ = True
    with Seeds(app, run, endpoint, seeds, time, disable_retries, args) as all_seeds:
        async with AsyncExitStack() as stack:
            url = endpoint if app is None else await stack.enter_async_context(serving_on_this_loop(all_seeds.app))
            for each in all_seeds.runs(url):
                simulation = await in_thread(each.await_cluster)
                with each.keeping_failure():
                    await test(AsyncSimulation(simulation))
                await in_thread(each.finish)
