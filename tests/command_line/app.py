"""The service that dev_test.py edits."""
from datetime import timedelta

import restate

MOOD = "buggy"
service = restate.VirtualObject("Python")


@service.handler()
async def hello(_ctx):
    return MOOD


@service.handler()
async def retries(_ctx):
    if MOOD == "buggy":
        raise ValueError("a bug")


@service.handler(invocation_retry_policy=restate.InvocationRetryPolicy(max_attempts=1, on_max_attempts="pause"))
async def pauses(_ctx):
    if MOOD == "buggy":
        raise ValueError("a bug")


@service.handler()
async def refuses(_ctx):
    raise restate.TerminalError("out of stock")


@service.handler(inactivity_timeout=timedelta(milliseconds=100))
async def waits(ctx):
    await ctx.run_typed("first step", lambda: 1)
    await ctx.sleep(timedelta(days=1))


app = restate.app([service])
