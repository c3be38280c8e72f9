"""Correct services that depend on time, for verdicts_test.py and time_test.py."""
import asyncio
import time
import types
from datetime import UTC, date, datetime, timedelta
from time import time as imported_time

import restate

outside = types.SimpleNamespace(webhook=None, started=lambda: None, stored=None, loops=[])
timed = restate.VirtualObject("Timed")


@timed.handler()
async def readings(ctx: restate.ObjectContext, seconds: float) -> dict:
    def store():
        outside.stored = datetime.now(UTC).isoformat()
        return outside.stored

    def others():
        return [imported_time(), time.time_ns() / 1e9, datetime.now().timestamp(), date.today().toordinal()]

    before = await ctx.time()
    await ctx.sleep(timedelta(seconds=seconds))
    return {"before": before, "text": await ctx.run_typed("store", store),
            "others": await ctx.run_typed("others", others), "after": await ctx.time()}


@timed.handler()
async def stall(ctx: restate.ObjectContext, milliseconds: int) -> None:
    """Its thread first stands still, as at a breakpoint."""
    time.sleep(0.3)
    ctx.object_send(mark, "later", "sent", send_delay=timedelta(milliseconds=milliseconds))
    await ctx.sleep(timedelta(milliseconds=milliseconds))
    ctx.set("status", "awake")


@timed.handler()
async def mark(ctx: restate.ObjectContext, status: str) -> None:
    outside.loops.append(asyncio.get_running_loop())
    ctx.set("status", status)


@timed.handler()
async def callback(ctx: restate.ObjectContext) -> str:
    awakeable, answer = ctx.awakeable(type_hint=str)
    await ctx.run_typed("request", lambda: outside.webhook(awakeable))
    first, value = await restate.select(answer=answer, late=ctx.sleep(timedelta(hours=3)))
    return value if first == "answer" else first


@timed.handler()
async def work(ctx: restate.ObjectContext, job: dict) -> str:
    async def execute():
        outside.started()
        await asyncio.sleep(job["seconds"])

    first, _ = await restate.select(done=ctx.run_typed("work", execute),
                                    late=ctx.sleep(timedelta(seconds=job["timeout"])))
    return first


@timed.handler()
async def broken(ctx: restate.ObjectContext) -> None:
    raise TypeError("no total")


app = restate.app([timed])
