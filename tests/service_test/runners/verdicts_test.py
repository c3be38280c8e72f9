"""Tests of correct services, which must pass on a real server and in each seed. ../runners.py runs it."""
import asyncio
import os
import threading
from datetime import datetime

import httpx2
import perdure
import pytest
import restate
from timed_services import app, callback, mark, outside, readings, work


async def on_server(body):
    async with perdure.create_test_harness(app) as environment:
        await body(environment.client, environment.ingress_url, environment.admin_api_url)


async def simulated(body):
    async def with_client(sim):
        async with restate.create_client(sim.ingress_url) as client:
            await body(client, sim.ingress_url, sim.admin_url)

    await perdure.simulate_async(with_client, app=app, seeds=int(os.environ["SEEDS"]))


async def all_readings_are_of_one_clock(client, *_):
    seen = await client.object_call(readings, "a", 0.25)
    assert seen["text"] == outside.stored
    for reading in (datetime.fromisoformat(seen["text"]).timestamp(), *seen["others"][:3]):
        assert seen["before"] + 0.249 <= reading <= seen["after"] + 1e-6


async def a_webhook_answers_long_before_the_timeout(client, ingress_url, _):
    timers = []

    def webhook(awakeable):
        timers.append(threading.Timer(0.5, httpx2.post, [f"{ingress_url}/restate/awakeables/{awakeable}/resolve"],
                                      {"json": "paid", "timeout": None}))
        timers[-1].start()

    outside.webhook = webhook
    assert await client.object_call(callback, "a", None) == "paid"
    for timer in timers:
        await asyncio.to_thread(timer.join)


async def only_a_closure_that_outlasts_its_timeout_is_late(client, *_):
    assert await client.object_call(work, "a", {"seconds": 0.15, "timeout": 3600}) == "done"
    assert await client.object_call(work, "a", {"seconds": 6, "timeout": 0.2}) == "late"


async def a_closure_that_hangs_can_be_cancelled(client, _, admin_url):
    started = threading.Event()
    outside.started = started.set
    sent = await client.object_send(work, "a", {"seconds": 3600, "timeout": 3600})
    await asyncio.to_thread(started.wait)
    async with httpx2.AsyncClient(timeout=None) as admin:
        assert (await admin.patch(f"{admin_url}/invocations/{sent.invocation_id}/cancel")).is_success
    await client.object_call(mark, "a", "the object is free again")


@pytest.mark.parametrize("target", [on_server, simulated])
@pytest.mark.parametrize("body", [all_readings_are_of_one_clock, a_webhook_answers_long_before_the_timeout,
                                  only_a_closure_that_outlasts_its_timeout_is_late,
                                  a_closure_that_hangs_can_be_cancelled])
def test_verdict(target, body):
    asyncio.run(target(body))
