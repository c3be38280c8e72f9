"""The mistakes that service authors make most often, for mistakes_test.py. With --fixed, each is corrected."""
import asyncio
import multiprocessing
import os
import sys
import time
from datetime import UTC, datetime, timedelta

import hypercorn.asyncio
import restate

FIXED = "--fixed" in sys.argv
HOUR = timedelta(hours=1)
worker = restate.Service("Worker")
test = restate.Service("Test")


@worker.handler()
async def take(ctx: restate.Context, ms: int) -> int:
    await ctx.sleep(timedelta(milliseconds=ms))
    return ms


@worker.handler()
async def note(_ctx: restate.Context, _values: list) -> None:
    pass


@test.handler()
async def race(ctx: restate.Context) -> None:
    calls = [ctx.service_call(take, 600), ctx.service_call(take, 100)]
    if FIXED:
        _, first = await restate.select(slow=calls[0], fast=calls[1])
    else:
        first = await next(asyncio.as_completed([asyncio.ensure_future(call) for call in calls]))
    await ctx.service_call(note, [first])


@test.handler()
async def gather(ctx: restate.Context) -> None:
    calls = [ctx.service_call(take, 600), ctx.service_call(take, 100)]
    order = []

    async def append(call):
        order.append(await call)

    if FIXED:
        order += [await call for call in await restate.gather(*calls)]
    else:
        await asyncio.gather(*map(append, calls))
    await ctx.service_call(note, order)


@test.handler()
async def timeout(ctx: restate.Context) -> None:
    call = ctx.service_call(take, 600)
    if FIXED:
        winner, _ = await restate.select(call=call, late=ctx.sleep(timedelta(milliseconds=300)))
    else:
        try:
            winner = await asyncio.wait_for(call, 0.3)
        except TimeoutError:
            winner = "late"
    await ctx.service_call(note, [winner])
    await ctx.sleep(HOUR)


@test.handler()
async def closure(ctx: restate.Context) -> None:
    ids = []

    def create() -> list:
        ids.append(7)
        return ids

    returned = await ctx.run_typed("create", create)
    await ctx.service_call(note, returned if FIXED else ids)


@test.handler()
async def memory(ctx: restate.Context) -> None:
    names = {"ann", "bob", "eve", "max", "zoe"}
    for name in sorted(names) if FIXED else names:
        await ctx.run_typed(f"greet {name}", lambda: None)


@test.handler()
async def clock(ctx: restate.Context) -> None:
    deadline = await ctx.time() + 3600
    if (await ctx.time() if FIXED else time.time()) < deadline:
        await ctx.run_typed("accept", lambda: None)
    await ctx.sleep(2 * HOUR)


@test.handler()
async def lease(ctx: restate.Context) -> None:
    """This is correct, but needs the clock of the process to move."""
    until = await ctx.run_typed("acquire", lambda: (datetime.now(UTC) + HOUR).isoformat())
    await ctx.sleep(HOUR)
    if await ctx.run_typed("held", lambda: datetime.now(UTC) < datetime.fromisoformat(until)):
        raise restate.TerminalError("the lease has not expired")
    # It computes a deadline from the wall clock, and the kernel must not wait for that.
    await ctx.run_typed("timed wait", lambda: multiprocessing.Semaphore(0).acquire(timeout=0.001))


@test.handler(name="all")
async def everything(ctx: restate.Context) -> None:
    parts = (race, gather, timeout, closure, memory, clock, lease)
    for call in await restate.gather(*[ctx.service_call(part, None) for part in parts]):
        await call


config = hypercorn.Config()
config.bind = [f"127.0.0.1:{os.environ['PORT']}"]
asyncio.run(hypercorn.asyncio.serve(restate.app([worker, test]), config))
