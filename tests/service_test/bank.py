"""The Python half of endpoints_test.py. shop.ts calls it, and it calls back."""
import asyncio
import os
from datetime import timedelta

import hypercorn.asyncio
import restate

bank = restate.Service("Bank")


@bank.handler()
async def charge(ctx: restate.Context, shop: str) -> float:
    if await ctx.generic_call("Shop", "price", b"", key=shop) != b"7":
        raise restate.TerminalError("the price is wrong")
    await ctx.sleep(timedelta(days=3))
    return await ctx.time() * 1000


@bank.handler()
async def refund(ctx: restate.Context, shop: str) -> None:
    """Deadlocks, because its caller holds the shop's lock."""
    await ctx.generic_call("Shop", "restock", b"", key=shop)


@bank.handler()
async def slow(ctx: restate.Context) -> None:
    closure = ctx.run_typed("slow", asyncio.sleep, delay=6)
    winner, _ = await restate.select(closure=closure, timer=ctx.sleep(timedelta(milliseconds=200)))
    if winner != "timer":
        raise restate.TerminalError("time did not pass during a slow closure")


@bank.handler()
async def crash(_: restate.Context) -> None:
    os._exit(3)


config = hypercorn.Config()
config.bind = [f"127.0.0.1:{os.environ['PORT']}"]
asyncio.run(hypercorn.asyncio.serve(restate.app([bank]), config))
