"""The services of ../check.py, with the Python SDK."""
import asyncio
import datetime
import os
import sys

import hypercorn.asyncio
import restate
from restate import sessions

counter = restate.VirtualObject("Counter")
greeter = restate.Service("Greeter")
signup = restate.Workflow("Signup")
basket = sessions.SessionObject("Basket", migrations=["CREATE TABLE items (price INTEGER)"])


@counter.handler()
async def add(ctx: restate.ObjectContext, amount: int) -> int:
    total = (await ctx.get("total") or 0) + amount
    ctx.set("total", total)
    return total


@counter.handler(kind="shared")
async def get(ctx: restate.ObjectSharedContext) -> int:
    return await ctx.get("total") or 0


@greeter.handler()
async def greet(ctx: restate.Context, name: str) -> str:
    def shout() -> str:
        print("the closure executes", flush=True)
        return name.upper()

    await ctx.sleep(datetime.timedelta(milliseconds=10))
    loud = await ctx.run_typed("shout", shout)
    total = await ctx.object_call(add, name, 1)
    ctx.object_send(add, name, 10)
    return f"Hello {loud} {total}"


@greeter.handler(explicit_recovery=True)
async def greet_without_replay(ctx: restate.Context, _name: str) -> None:
    await ctx.run_typed("shout", lambda: print("the closure executes", flush=True))


@greeter.handler()
async def refuse(_ctx: restate.Context) -> str:
    raise restate.TerminalError("no coffee", 418)


@greeter.handler()
async def ask(ctx: restate.Context, key: str) -> str:
    awakeable, answer = ctx.awakeable(type_hint=str)
    await ctx.workflow_call(click, key, awakeable)
    return await answer


@greeter.handler()
async def order(ctx: restate.Context, path: str) -> str:
    drawn = f"{ctx.uuid()} {ctx.random().random()}"

    def charge() -> None:
        with open(path, "a", encoding="utf-8") as charges:
            print(drawn, file=charges)

    def ship() -> None:
        if not os.path.exists(f"{path}.fixed"):
            raise restate.TerminalError("unknown carrier")

    await ctx.run_typed("charge", charge)
    await ctx.run_typed("ship", ship)
    return drawn


@signup.main()
async def run(ctx: restate.WorkflowContext) -> str:
    return await ctx.promise("clicked", type_hint=str).value()


@signup.handler()
async def click(ctx: restate.WorkflowSharedContext, value: str) -> None:
    await ctx.promise("clicked", type_hint=str).resolve(value)


@basket.handler
async def put(ctx: sessions.SessionContext, price: int) -> None:
    await ctx.db.execute("INSERT INTO items VALUES (?)", [price])


@basket.view
async def prices(ctx: sessions.ViewContext) -> list[int]:
    return [row["price"] for row in await ctx.db.query("SELECT price FROM items ORDER BY price")]


config = hypercorn.Config()
config.bind = [f"127.0.0.1:{sys.argv[1]}"]
asyncio.run(hypercorn.asyncio.serve(restate.app([counter, greeter, signup, basket]), config))
