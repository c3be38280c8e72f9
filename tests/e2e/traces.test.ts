// Traces of stock SDK services, as a mock collector receives them.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Collector, tagsOf, type ReceivedSpan } from "./collector.ts";
import { eventually } from "./harness.ts";
import { metric, orderOutline, outline, tracedWorld } from "./traced_world.ts";

interface Seen { traceparent?: string; tracestate?: string }

const [traceId, clientSpan] = ["0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"];
const sampled = { traceparent: `00-${traceId}-${clientSpan}-01` };
const dropped = (reason: string) => `perdure_trace_spans_dropped_total{reason="${reason}"}`;

async function start(t: TestContext, more: Record<string, string> = {}) {
  const collector = await Collector.start(t);
  const environment = { OTEL_EXPORTER_OTLP_ENDPOINT: collector.url, OTEL_BSP_SCHEDULE_DELAY: "10", ...more };
  return { collector, environment, world: await tracedWorld(t, environment) };
}

function received(collector: Collector, done: (spans: ReceivedSpan[]) => boolean): Promise<ReceivedSpan[]> {
  return eventually(() => Promise.resolve(collector.spans), done);
}

function named(spans: ReceivedSpan[], name: string, failed = false): ReceivedSpan {
  const span = spans.find((each) => each.name === name && each.failed === failed);
  assert.ok(span, `no span '${name}'`);
  return span;
}

for (const protocol of ["http/protobuf", "http/json"]) {
  test(`a call chain with a retry is one connected trace, in ${protocol}`, async (t) => {
    const { collector, world } = await start(t, {
      OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
      OTEL_EXPORTER_OTLP_HEADERS: "authorization=Bearer%20abc",
      OTEL_SERVICE_NAME: "orders",
      OTEL_RESOURCE_ATTRIBUTES: "region=eu",
    });
    const before = BigInt(Date.now() - 2) * 1_000_000n;
    const seen = await world.call<Seen>("/Shop/order", undefined, sampled);
    const spans = await received(collector, (all) => all.length >= orderOutline.length);
    const after = BigInt(Date.now() + 2) * 1_000_000n;

    assert.deepEqual(outline(spans, clientSpan), orderOutline);
    assert.deepEqual(seen, {
      traceparent: `00-${traceId}-${named(spans, "attempt Stock/reserve").id}-01`,
    });
    for (const span of spans) {
      const [begin, end] = [BigInt(span.startTimeUnixNano), BigInt(span.endTimeUnixNano)];
      assert.ok(before <= begin && begin <= end && end <= after, `the times of '${span.name}'`);
      assert.equal(span.traceId, traceId);
    }
    const failure = named(spans, "attempt Shop/order", true);
    assert.match(failure.status?.message ?? "", /card declined/);
    assert.match(tagsOf(failure.events?.[0].attributes)["exception.stacktrace"] ?? "", /traced_services\.ts/);
    assert.equal(named(spans, "invoke Stock/audit", true).tags["error.type"], "409");
    assert.equal(named(spans, "invoke Stock/reserve").tags["restate.invocation.target"], "Stock/tea/reserve");
    assert.equal(named(spans, "ingress Shop/order").tags["http.response.status_code"], "200");
    const { path, headers, resource } = collector.requests[0];
    assert.deepEqual([path, headers.authorization], ["/v1/traces", "Bearer abc"]);
    assert.deepEqual([resource["service.name"], resource.region], ["orders", "eu"]);
    await eventually(() => metric(world, "perdure_trace_spans_exported_total"), (count) => count === spans.length);
  });
}

test("a trace stays connected when the server is killed in the middle", async (t) => {
  const { collector, environment, world } = await start(t);
  await world.call("/Shop/hold/send", undefined, sampled);
  await received(collector, (spans) => outline(spans, clientSpan).length > 0 && spans.some((s) => s.name === "run announce"));
  await world.killServer();
  await world.startServer(environment);
  const awakeable = world.marks("awakeable")[0].split(" ")[1];
  await world.call(`/restate/awakeables/${awakeable}/resolve`, 1);

  const all = await received(collector, (spans) => ["invoke Shop/hold", "attempt Shop/hold", "attempt Stock/reserve",
    "invoke Stock/reserve", "ingress awakeable"].every((name) => spans.some((span) => span.name === name)));
  const spans = all.filter((span) => span.traceId === traceId);
  assert.equal(outline(spans, clientSpan).length, spans.length);
  assert.ok(outline(spans, clientSpan).includes("      invoke Stock/reserve"));
  assert.ok(!JSON.stringify(all).includes(awakeable), "an awakeable's id grants access, and stays out of spans");
});

test("the sampler decides once, and a stop exports what is queued", async (t) => {
  const { collector, world } = await start(t, {
    OTEL_TRACES_SAMPLER: "parentbased_always_off",
    OTEL_BSP_SCHEDULE_DELAY: "600000",
    OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: "9",
  });
  assert.match((await world.call<Seen>("/Stock/tea/reserve")).traceparent ?? "", /^00-\w{32}-\w{16}-00$/);
  await world.call(`/Stock/${encodeURIComponent("ééé")}/reserve`, undefined, sampled);
  assert.equal(collector.spans.length, 0);
  assert.equal(await world.stopServer(), 0);
  const spans = await received(collector, (all) => all.length >= 3);
  assert.deepEqual(outline(spans, clientSpan), ["ingress Stock/reserve", "  invoke Stock/reserve", "    attempt Stock/reserve"]);
  assert.equal(spans.length, 3);
  assert.equal(spans[0].tags["restate.invocation.target"], "Stock/é");
});

test("a collector that rejects or hangs costs only counted spans", async (t) => {
  const { collector, world } = await start(t, {
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    OTEL_EXPORTER_OTLP_TIMEOUT: "0",
    OTEL_BSP_EXPORT_TIMEOUT: "0",
    OTEL_BSP_MAX_QUEUE_SIZE: "4",
  });
  collector.response = { status: 200, body: '{"partialSuccess":{"rejectedSpans":"100","errorMessage":"over quota"}}' };
  await world.call("/Stock/tea/reserve");
  await eventually(() => metric(world, dropped("rejected")), (count) => count === 3);
  await eventually(() => Promise.resolve(world.log), (log) => /trace\.export\.failed.*over quota/.test(log));

  collector.response = "hang";
  for (let i = 0; i < 20; i++) await world.call("/Stock/tea/reserve");
  assert.ok((await metric(world, dropped("queue_full"))) > 0);
  assert.equal(await metric(world, "perdure_trace_spans_exported_total"), 0);
  assert.equal(await world.stopServer(), 0);
});

test("with an unsupported protocol, the server warns and only passes the context on", async (t) => {
  const { collector, world } = await start(t, { OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" });
  assert.match(world.log, /OTEL_EXPORTER_OTLP_PROTOCOL=grpc is not supported/);
  const context = sampled;
  assert.deepEqual(await world.call("/Shop/order", undefined, context), context);
  assert.equal(await world.stopServer(), 0);
  assert.deepEqual(collector.requests, []);
});

test("the flag of a random trace id is passed on", async (t) => {
  const { world } = await start(t);
  const seen = await world.call<Seen>("/Shop/order", undefined, { traceparent: `00-${traceId}-${clientSpan}-03` });
  assert.match(seen.traceparent ?? "", /-03$/);
});

test("a schedule's tick and its trigger each begin a trace", async (t) => {
  const { collector, world } = await start(t);
  await world.adminCall("PUT", "/schedules/often", { target: "Stock/tea/reserve", every: "1s" });
  await world.adminCall("PUT", "/schedules/never", { target: "Stock/tea/reserve", every: "365d" });
  await world.adminCall("POST", "/schedules/never/trigger");
  for (const name of ["often", "never"]) {
    const traceOf = (spans: ReceivedSpan[]) => {
      const root = spans.find((span) => span.tags["perdure.schedule"] === name);
      return outline(spans.filter((span) => span.traceId === root?.traceId));
    };
    const spans = await received(collector, (all) => traceOf(all).length >= 3);
    assert.deepEqual(traceOf(spans), ["schedule Stock/reserve", "  invoke Stock/reserve", "    attempt Stock/reserve"]);
  }
});
