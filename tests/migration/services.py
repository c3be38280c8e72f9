"""The bank of tests/e2e/migrated_services.ts, with the Python SDK."""
import asyncio
import sys
import time
from datetime import timedelta

import hypercorn.asyncio
import restate

OPTIONS = {"inactivity_timeout": timedelta(milliseconds=200),
           "invocation_retry_policy": restate.InvocationRetryPolicy(max_attempts=2,
                                                                    initial_interval=timedelta(milliseconds=100))}
account = restate.VirtualObject("Account", **OPTIONS)
bank = restate.Service("Bank", **OPTIONS)
loan = restate.Workflow("Loan", **OPTIONS)


async def step(ctx, order_id, name, detail=""):
    async def execute() -> None:
        if name == "audit" and "broken" in sys.argv:
            raise RuntimeError(f"cannot audit {detail}")
        print("step", order_id, name, detail, flush=True)

    await ctx.run_typed(name, execute)


async def approval(ctx, order_id):
    awakeable, answer = ctx.awakeable(type_hint=str)
    await step(ctx, order_id, "awakeable", awakeable)
    await answer


@account.handler()
async def book(ctx: restate.ObjectContext, booking: dict) -> None:
    ctx.set("bookings", [*(await ctx.get("bookings") or []), booking])


@account.handler()
async def freeze(ctx: restate.ObjectContext, order_id: str) -> None:
    await approval(ctx, order_id)


@account.handler(kind="shared")
async def bookings(ctx: restate.ObjectSharedContext) -> list:
    return await ctx.get("bookings") or []


async def move_money(ctx, order):
    receipt = str(ctx.uuid())
    await step(ctx, order["id"], "receipt", receipt)
    await ctx.object_call(book, order["from"], {"id": order["id"], "amount": -order["amount"]})
    if order.get("wait") == "awakeable":
        await approval(ctx, order["id"])
    if order.get("wait") == "audit":
        await step(ctx, order["id"], "audit", receipt)
    if "wake_at" in order:
        await ctx.sleep(timedelta(milliseconds=max(order["wake_at"] - time.time() * 1000, 1)))
    await ctx.object_call(book, order["to"], {"id": order["id"], "amount": order["amount"]})
    return receipt


@bank.handler()
async def transfer(ctx: restate.Context, order: dict) -> str:
    return await move_money(ctx, order)


@bank.handler(name="transferWithoutJournal", journal_retention=timedelta(milliseconds=0))
async def transfer_without_journal(ctx: restate.Context, order: dict) -> str:
    return await move_money(ctx, order)


@bank.handler()
async def follow(ctx: restate.Context, invocation: str) -> str:
    return await ctx.attach_invocation(invocation, type_hint=str)


@bank.handler()
async def refuse(_ctx: restate.Context) -> str:
    raise restate.TerminalError("no credit", 402)


@loan.main()
async def run(ctx: restate.WorkflowContext, order: dict) -> str:
    receipt = await move_money(ctx, order)
    await ctx.promise("signed", type_hint=str).value()
    return receipt


@loan.handler()
async def sign(ctx: restate.WorkflowSharedContext, name: str) -> None:
    signed = ctx.promise("signed", type_hint=str)
    await (signed.resolve(name) if name else signed.reject("not signed"))


config = hypercorn.Config()
config.bind = [f"127.0.0.1:{sys.argv[1]}"]
asyncio.run(hypercorn.asyncio.serve(restate.app([account, bank, loan]), config))
