// The console's logic that needs neither a browser nor a server.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, clusterProblems, partitionsOf } from "../../ui/src/model/cluster.ts";
import { exampleOf } from "../../ui/src/model/example.ts";
import { condition, type Filter, mayScan, parseView, viewQuery } from "../../ui/src/model/filter.ts";
import { formatDuration, formatRelative, formatTime } from "../../ui/src/model/format.ts";
import { awakeableId, findInvocationId } from "../../ui/src/model/ids.ts";
import { expiryOf, type Invocation } from "../../ui/src/model/invocation.ts";
import { type Job, type JobPreview, mayHaveEffect, verdictOf } from "../../ui/src/model/jobs.ts";
import { stepsOf } from "../../ui/src/model/journal.ts";
import { destinationOf } from "../../ui/src/model/links.ts";
import { compactJson, render, SHOWN_BYTES_MAX } from "../../ui/src/model/payload.ts";
import { sqlText, urlPath } from "../../ui/src/model/quote.ts";
import { deploymentUri, parseHeaders } from "../../ui/src/model/registration.ts";
import { timeScale } from "../../ui/src/model/timeScale.ts";
import { deadlockOf, deadlocks, type Wait, waitOf } from "../../ui/src/model/waiting.ts";
import { MARKUP } from "./world.ts";

const ID = "inv_14SlVxb0wJxF4bsrj5L3CaYdJgCCoOOrv3";
const bytes = (text: string) => new TextEncoder().encode(text);

const journal = (...entries: object[]) =>
  stepsOf(entries.map((entry, index) => ({ index, appended_at: 100 * index, entry_lite_json: JSON.stringify(entry) })));
const completion = (id: number, result = "Success") => ({ Notification: { id: { CompletionId: id }, result } });
const sleep = (id: number) => ({ Command: { Sleep: { wake_up_time: 5000, completion_id: id } } });
const call = (id: number) => ({
  Command: {
    Call: {
      invocation_id: "callee",
      invocation_target: { Service: { name: "S", handler: "h" } },
      invocation_id_completion_id: id - 1,
      result_completion_id: id,
    },
  },
});
const single = (id: object) => ({ Single: id });
const invocation = (status: string, future?: object) =>
  ({
    id: ID,
    status,
    suspended_waiting_future_json: future ? JSON.stringify(future) : null,
    last_awaiting_on_future_json: null,
  }) as Invocation;
const TIMER: Wait = { kind: "timer", until: 5000, name: "" };
const CALLEE: Wait = { kind: "invocation", id: "callee", target: { service: "S", key: null, handler: "h" } };

test("a step joins a command with its own result, in any order of completion", () => {
  const steps = journal(
    call(2),
    completion(1, "InvocationId"),
    sleep(3),
    call(5),
    completion(5, "Failure"),
    completion(3, "Void"),
  );
  assert.deepEqual(
    steps.map((step) => [step.type, step.outcome, step.endedAt]),
    [
      ["Call", "open", null],
      ["Sleep", "success", 500],
      ["Call", "failure", 400],
    ],
  );
});

test("a wait leaves out the cancellation signal and what has completed", () => {
  const future = {
    FirstCompleted: [single({ SignalIndex: 1 }), { AllCompleted: [2, 3, 4].map((id) => single({ CompletionId: id })) }],
  };
  const steps = journal(call(2), sleep(3), sleep(4), completion(4));
  assert.deepEqual(waitOf(invocation("suspended", future), steps), { kind: "all", of: [CALLEE, TIMER] });
});

test("signals and awakeables are told apart", () => {
  const future = { Unknown: [single({ SignalIndex: 17 }), single({ SignalName: "go" })] };
  const of = [
    { kind: "awakeable", id: awakeableId(ID, 17) },
    { kind: "signal", name: "go" },
  ];
  assert.deepEqual(waitOf(invocation("suspended", future), []), { kind: "any", of });
});

test("a running handler waits for its open steps, or else for its own code", () => {
  assert.deepEqual(waitOf(invocation("running"), journal(call(2))), CALLEE);
  assert.deepEqual(waitOf(invocation("running"), journal(call(2), completion(2))), { kind: "code" });
  assert.equal(waitOf(invocation("succeeded"), journal(call(2))), undefined);
});

const on = (id: string): Wait => ({ kind: "invocation", id });
const behind = (holder: string): Wait => ({ kind: "key", holder });
const graphOf = (waits: Record<string, Wait | undefined>) =>
  new Map(Object.entries(waits).map(([id, wait]) => [id, { invocation: { id } as Invocation, wait }]));
const cycleOf = (waits: Record<string, Wait | undefined>, id: string) =>
  deadlockOf(graphOf(waits), id)?.map((member) => member.invocation.id);
const CROSSED = { a: on("b2"), b2: behind("b"), b: on("a2"), a2: behind("a") };

test("a cycle of waits is a deadlock, also for an invocation behind it", () => {
  assert.deepEqual(cycleOf(CROSSED, "a"), ["a", "b2", "b", "a2"]);
  assert.deepEqual(cycleOf({ ...CROSSED, later: behind("b") }, "later"), ["b", "a2", "a", "b2"]);
  assert.deepEqual(cycleOf({ self: on("own"), own: behind("self") }, "self"), ["self", "own"]);
  assert.equal(deadlocks(graphOf(CROSSED), ["a2", "b2"]).length, 1);
});

test("a cycle is no deadlock if a timer, an operator or an unknown invocation can end it", () => {
  assert.equal(cycleOf({ ...CROSSED, b: { kind: "any", of: [on("a2"), TIMER] } }, "a"), undefined);
  assert.equal(cycleOf({ ...CROSSED, b: { kind: "any", of: [on("a2"), on("unknown")] } }, "a"), undefined);
  assert.equal(cycleOf({ ...CROSSED, b: { kind: "resume" } }, "a"), undefined);
  assert.equal(cycleOf({ ...CROSSED, a2: undefined }, "a"), undefined);
});

test("a wait for all results is deadlocked by one, and the cycle avoids waits that can end", () => {
  const b: Wait = { kind: "all", of: [TIMER, { kind: "any", of: [on("b2"), TIMER] }, on("a2")] };
  assert.deepEqual(cycleOf({ ...CROSSED, b }, "a"), ["a", "b2", "b", "a2"]);
});

test("an invocation's id is found in a URL, and in the id of its awakeable", () => {
  assert.equal(findInvocationId(`GET /restate/invocation/${ID}/attach`), ID);
  assert.equal(findInvocationId(` "${awakeableId(ID, 300)}" `), ID);
  assert.equal(findInvocationId(`${ID}0`), undefined);
});

test("text cannot leave an SQL string or a path segment", () => {
  assert.equal(sqlText("o'x' --\\"), "'o''x'' --\\'");
  assert.equal(urlPath("a/b", "?#%"), "/a%2Fb/%3F%23%25");
  assert.throws(() => urlPath("Cart", "..", "add"), /cannot send/);
});

test("a filter survives its URL, and unknown values in the URL are ignored", () => {
  const view = {
    filter: { status: ["paused", "failed"], key: "", label: "a=b", search: MARKUP, since: "1h" },
    order: "oldest",
    after: { at: 5, id: ID },
  };
  const parsed = parseView(new URLSearchParams(viewQuery(view as never)));
  assert.deepEqual(JSON.parse(JSON.stringify(parsed)), view);
  const odd = parseView(new URLSearchParams("status=x'&since=constructor&order=__proto__&after=1-'"));
  assert.deepEqual([condition(odd.filter), odd.order, odd.after], ["true", undefined, undefined]);
  assert.deepEqual(parseView(new URLSearchParams("status=Completed")).filter.status, ["succeeded", "failed"]);
});

test("only free text and SQL over completed invocations may need a scan", () => {
  const filters: Filter[] = [
    { search: "timeout" },
    { where: "journal_size > 9", status: ["failed"] },
    { search: "timeout", status: ["paused"] },
    { search: "timeout", key: "ann" },
    { search: ID },
    { service: "Cart", ended: "1h" },
  ];
  assert.deepEqual(filters.map(mayScan), [true, true, false, false, false, false]);
});

test("a label is looked up by its value, or by its name and value", () => {
  assert.equal(condition({ label: "o'b" }), "has_label_value('o''b')");
  assert.equal(condition({ label: "order = a=b" }), "(label('order') = 'a=b' OR has_label_value('order = a=b'))");
  assert.equal(condition({ label: "YQ=" }), "has_label_value('YQ=')");
  assert.ok(!mayScan({ label: "a", search: "timeout" }));
});

test("a job is green only if it has left nothing undone", () => {
  const verdict = ([succeeded, skipped, failed]: number[]) =>
    Object.values(verdictOf({ state: "done", succeeded, skipped, failed } as Job)).join(" ");
  assert.deepEqual([[2, 0, 0], [1, 1, 0], [0, 2, 0], [1, 1, 1], [0, 0, 2], [0, 0, 0]].map(verdict), [
    "green Done", "amber Some skipped", "amber All skipped", "red Some failed", "red All failed", "gray Nothing to do",
  ]);
  const refused = (matched: number) => ({ matched, checked: 1000, would_succeed: 0 }) as JobPreview;
  assert.deepEqual([mayHaveEffect(refused(1000)), mayHaveEffect(refused(1001))], [false, true]);
});

test("only a failure is kept for the retention of failures", () => {
  const times = { completed_at: 100, completion_retention: 10, failure_retention: 50 };
  assert.deepEqual(["failed", "succeeded"].map((status) => expiryOf({ ...invocation(status), ...times })), [150, 110]);
});

test("the go-to field understands targets", () => {
  const services = [{ name: "Cart", ty: "VirtualObject", handlers: [{ name: "add" }] }];
  assert.deepEqual(
    ["cart", "Cart/a/b", "Cart/a/add", "oops", ID].map((text) => destinationOf(text, services)),
    [
      "/services?name=Cart",
      "/invocations?service=Cart&key=a%2Fb",
      "/invocations?service=Cart&key=a&handler=add",
      "/invocations?key=oops",
      `/invocations/${ID}`,
    ],
  );
});

test("JSON is laid out without changing numbers, strings or the order of keys", () => {
  const json = String.raw`{"b":12345678901234567890,"1":[],"s":"a\", {"}`;
  const { text } = render(bytes(json));
  assert.equal(text, `{\n  "b": 12345678901234567890,\n  "1": [],\n  "s": "a\\", {"\n}`);
  assert.equal(compactJson(text), json);
});

test("what is shown of a payload is bounded", () => {
  const cut = render(bytes(`x${"é".repeat(SHOWN_BYTES_MAX)}`));
  assert.deepEqual([cut.format, cut.shownBytes], ["text", SHOWN_BYTES_MAX]);
  assert.deepEqual(
    [render(new Uint8Array(5000)).format, render(Uint8Array.of(0xff, 0x41)).text.slice(0, 11)],
    ["binary", "0000  ff 41"],
  );
  assert.ok(render(bytes("[".repeat(2000) + "]".repeat(2000))).text.length < 250_000);
});

test("a long sleep is shortened on the time axis, and even steps are not", () => {
  const scale = timeScale([0, 100, 200, 86_400_200, 86_400_400]);
  assert.deepEqual([scale.breaks, scale.percent(200)], [[{ from: 200, to: 86_400_200 }], 40]);
  assert.deepEqual(timeScale([0, 5000, 10_000, 15_000]).breaks, []);
  assert.equal(timeScale([7]).percent(7), 0);
});

test("durations and times", () => {
  assert.deepEqual([0.25, 999.7, 1250, 59_600, 3_660_000, 2 * 86_400_000].map(formatDuration), [
    "0.3 ms",
    "1 s",
    "1.3 s",
    "1 min",
    "1 h 1 min",
    "2 d",
  ]);
  assert.deepEqual(
    [-90_000, 500, 90_000].map((at) => formatRelative(at, 0)),
    ["1 min ago", "now", "in 1 min 30 s"],
  );
  assert.equal(formatTime(2 ** 64), "the far future");
});

test("an example body follows the schema, and ends for a recursive one", () => {
  assert.deepEqual(
    exampleOf({ properties: { n: { type: ["integer", "null"] }, tags: { type: "array", items: { enum: ["a"] } } } }),
    { n: 0, tags: ["a"] },
  );
  const node = { $ref: "#/$defs/Node" };
  assert.ok(
    JSON.stringify(exampleOf({ ...node, $defs: { Node: { properties: { left: node, right: node } } } })).length < 5000,
  );
});

test("the registration form accepts short addresses and names a bad header", () => {
  assert.deepEqual([" 9080 ", "svc:80/a", "HTTPS://x"].map(deploymentUri), [
    "http://localhost:9080",
    "http://svc:80/a",
    "HTTPS://x",
  ]);
  assert.deepEqual(parseHeaders("a: b:c\r\n\nx=1"), { a: "b:c", x: "1" });
  assert.throws(() => parseHeaders("oops"), /"oops" is not a header/);
});

test("the cluster's problems follow from its status", () => {
  const replica = (id: number, node: number, mode: string, epoch: number, applied: number) => ({
    id,
    node,
    mode,
    epoch,
    applied,
  });
  const cluster = {
    status: {
      nodes: [{ name: "c", health: "dead" }],
      partitions: [replica(0, 1, "leader", 1, 5), replica(0, 2, "leader", 2, 9), replica(1, 1, "broken", 1, 0)],
      backup: { covered_until: "1970-01-01T00:00:00Z" },
    },
    placement: {
      partitions: [
        { id: 0, replicas: [1, 2, 3] },
        { id: 1, replicas: [1] },
      ],
    },
  } as Cluster;
  assert.deepEqual(partitionsOf(cluster)[0].others, [
    { node: 1, mode: "leader", lag: 4 },
    { node: 3, mode: "missing", lag: 0 },
  ]);
  assert.deepEqual(clusterProblems(cluster, 3_600_000), [
    "Node c is dead.",
    "1 partition has no leader.",
    "1 replica is broken.",
    "The last backup is 1 h old.",
  ]);
});

test("full disks, lost data and a damaged backup are problems", () => {
  const nodes = [null, "ok", "low", "critical"].map((disk, name) => ({ name, health: "alive", disk }));
  const status = { nodes, partitions: [], data_loss: ["x"], backup: { damage: "y" } };
  assert.deepEqual(clusterProblems({ status, placement: { partitions: [] } } as unknown as Cluster, 0), [
    "Data was lost: x.",
    "Node 2 is low on disk space.",
    "The disk of node 3 is full: it takes no new work.",
    "The backup is damaged, and is being repaired: y",
  ]);
});
