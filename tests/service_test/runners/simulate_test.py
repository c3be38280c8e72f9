"""The wheel's simulate() and @simulated, under pytest. ../runners.py runs it."""
import asyncio
import os
import re
import subprocess
import unittest
from datetime import timedelta

import perdure
import pytest
import restate

SEEDS = int(os.environ["SEEDS"])
mails = []
order = restate.Workflow("Order")


@order.main()
async def run(ctx: restate.WorkflowContext) -> str:
    ctx.set("status", "open")
    await ctx.run_typed("mail", lambda: mails.append(ctx.key()))
    try:
        status, _ = await restate.select(paid=ctx.promise("paid").value(), expired=ctx.sleep(timedelta(days=7)))
    except restate.TerminalError:
        status = "cancelled"
    ctx.set("status", status)
    return status


@order.handler()
async def pay(ctx: restate.WorkflowSharedContext) -> None:
    await ctx.promise("paid").resolve(True)


app = restate.app([order])


@perdure.simulated(app=app, seeds=SEEDS)
async def test_calls_promises_cancellation_and_skipped_time(sim):
    async with restate.create_client(sim.ingress_url) as client:
        await client.workflow_send(run, "o'paid", None)
        await client.workflow_call(pay, "o'paid", None)
        sim.cancel((await client.workflow_send(run, "cancelled", None)).invocation_id)
        assert await client.workflow_call(run, "late", None) == "expired"
    assert sim.state("Order", "o'paid") == {"status": "paid"}
    assert sim.state("Order", "cancelled") == {"status": "cancelled"}


@pytest.mark.parametrize("last_day", ["1d", timedelta(days=1)])
@perdure.simulated(app=app, seeds=SEEDS // 2, time="manual")
async def test_manual_time_with_a_parameter(sim, last_day):
    async with restate.create_client(sim.ingress_url) as client:
        await client.workflow_send(run, "a", None)
    sim.advance(timedelta(days=6))
    assert sim.state("Order", "a") == {"status": "open"}
    sim.advance(last_day)
    assert sim.state("Order", "a") == {"status": "expired"}


class TestInAClass(unittest.TestCase):
    @perdure.simulated(app=app)
    def test_a_refused_request_raises(self, sim):
        with self.assertRaisesRegex(perdure.ServerError, "status 400"):
            sim.cancel("nonsense")


def test_a_failure_has_a_report_and_a_recording(tmp_path):
    async def mails_once(sim):
        mails.clear()
        async with restate.create_client(sim.ingress_url) as client:
            await asyncio.gather(*[client.workflow_call(run, key, None) for key in "abc"])
        if len(mails) != 3:
            pytest.fail("a mail was sent twice")

    with pytest.raises(perdure.SimulationFailure, match='(?s)sent twice.*run "mail" executes again') as caught:
        perdure.simulate(mails_once, app=app, seeds=50, args=["--out", str(tmp_path)])
    [recording] = tmp_path.iterdir()
    assert re.search(f"replay {recording}\n.*PERDURE_SIM_SEED=[1-9]", str(caught.value))
    replay = subprocess.run([perdure.SIMULATOR_PATH, "replay", recording], capture_output=True, text=True, check=False)
    assert "replayed exactly" in replay.stdout


def test_a_skip_is_no_failure():
    with pytest.raises(pytest.skip.Exception):
        perdure.simulate(lambda _: pytest.skip(), app=app)


def test_wrong_options_are_named():
    with pytest.raises(ValueError, match="give either app"):
        perdure.simulate(pytest.fail)
    with pytest.raises(perdure.ServerError, match=r"(?s)exited with code 7.*oops"):
        perdure.simulate(pytest.fail, run="echo oops; exit 7")
