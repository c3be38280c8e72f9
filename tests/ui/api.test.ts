// The console's queries and requests against a real server, without a browser.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { loadCallTree } from "../../ui/src/api/callTree.ts";
import { countInvocations, countPinned, getInvocations, isOnlyLabel, listInvocations, searchInvocations, total } from "../../ui/src/api/invocations.ts";
import { loadEntry, loadEvents, loadSteps } from "../../ui/src/api/journal.ts";
import { ROOT } from "../../ui/src/api/root.ts";
import { selectExact } from "../../ui/src/api/sql.ts";
import { changeEntry, listEntries, listKeys, listKeysInScope } from "../../ui/src/api/state.ts";
import { findDeadlocks, loadWaitGraph } from "../../ui/src/api/waiting.ts";
import { type Cursor, type Order, ORDERS } from "../../ui/src/model/filter.ts";
import { toCsv } from "../../ui/src/pages/sql/cells.ts";
import { eventually } from "../e2e/harness.ts";
import { fillShop, LARGE_ORDER } from "./traffic.ts";
import { MARKUP, Shop } from "./world.ts";

const shop = await Shop.create();
const { signal } = new AbortController();
const text = (bytes?: Uint8Array | null) => Buffer.from(bytes ?? []).toString();
const suspended = (target: string) => shop.findSuspended(`target = '${target}'`);

// What the console takes from a browser: storage, and URLs relative to the page.
const storage = { getItem: () => null };
Object.assign(globalThis, {
  sessionStorage: storage,
  localStorage: storage,
  Request: class extends Request {
    constructor(path: string, options: RequestInit) {
      super(shop.adminUrl + path.slice(ROOT.length), options);
    }
  },
});

before(async () => {
  await shop.start();
  await shop.register();
  await fillShop((path, body) => shop.call(path, body));
});
after(() => shop.end());

test("every key is matched exactly, whatever it contains", async () => {
  const keys = [MARKUP, "o'brien", "o''brien", "a\0b", "a", "%", "\\", "line\nbreak", "$1 ?"];
  for (const key of keys) await shop.call(`/Ledger/${encodeURIComponent(key)}/fill`, 1);
  for (const key of keys) {
    const found = await listInvocations({ filter: { service: "Ledger", key } }, 10);
    assert.deepEqual(
      found.map((row) => row.target_service_key),
      [key],
    );
    assert.equal((await listEntries({ service: "Ledger", key }, undefined)).length, 1);
  }
  assert.equal((await listInvocations({ filter: { search: "O''B" } }, 10)).length, 1);
  const listed = await listKeys("Ledger", undefined);
  assert.deepEqual(listed.map((row) => row.service_key), keys.sort());
  assert.deepEqual(await listKeys("Ledger", listed[3].cursor), listed.slice(4));
});

test("a scope's objects are listed and changed apart from others", async () => {
  for (const path of ["/Ledger/twin/fill", "/restate/scope/twin/call/Ledger/twin/fill"]) await shop.call(path, 1);
  const scoped = { service: "Ledger", key: "twin", scope: "twin" };
  await changeEntry(scoped, "added", null, new TextEncoder().encode("1"));
  assert.equal((await listEntries(scoped, undefined)).length, 2);
  assert.equal((await listEntries({ service: "Ledger", key: "twin" }, undefined)).length, 1);
  const twins = (await listKeys("Ledger", undefined)).filter((row) => (row.scope ?? row.service_key) === "twin");
  assert.equal(twins.length, 2);
  const all = await listKeys("Ledger", undefined);
  for (let runSize = 2; runSize < all.length; runSize++)
    assert.equal((await listKeys("Ledger", undefined, undefined, runSize)).length, all.length);
  assert.deepEqual(
    (await listKeysInScope("Ledger", "twin", undefined)).map((row) => row.service_key),
    ["twin"],
  );
  assert.equal((await listInvocations({ filter: { scope: "twin" } }, 10)).length, 1);
});

test("pages neither repeat nor skip invocations, in every order", async () => {
  const ids = await Promise.all(Array.from({ length: 30 }, () => shop.send("/Tools/sleep", undefined, "?delay=1h")));
  for (const order of Object.keys(ORDERS) as Order[]) {
    const seen: string[] = [];
    for (let after: Cursor | undefined; ;) {
      const page = await listInvocations(
        { filter: { handler: "sleep", since: "1h", where: "true -- all" }, order, after },
        7,
      );
      if (page.length === 0) break;
      seen.push(...page.map((row) => row.id));
      after = { at: page.at(-1)![ORDERS[order].column], id: page.at(-1)!.id };
    }
    assert.deepEqual(seen.sort(), ids.sort());
  }
  assert.equal(total(await countInvocations({ service: "Tools", status: ["scheduled", "failed"] })), 30);
});

test("a search stops at its bound and says so", async () => {
  for (const key of ["needle", "hay1", "hay2", "hay3", "hay4"]) {
    await shop.call(`/Ledger/${key}/fill`, 1);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  const search = async (text: string, searchedMax: number, order?: Order) => {
    const { rows, isPartial } = await searchInvocations({ filter: { service: "Ledger", search: text }, order }, 2, searchedMax);
    return [rows.length, isPartial];
  };
  assert.deepEqual(await search("needle", 2), [0, true]);
  assert.deepEqual(await search("needle", 5), [1, true]);
  assert.deepEqual(await search("needle", 5, "oldest"), [0, true]);
  assert.deepEqual(await search("hay", 2), [2, false]);
  assert.deepEqual(await search("needle", 1000), [1, false]);
  assert.deepEqual(await search("needle", Infinity), [1, false]);
});

test("a search finds a label beyond its bound, once", async () => {
  for (const key of ["l1", "l2", "l3", "l4", "l5", "l6"]) {
    const label = key === "l1" || key === "l6" ? `order=${encodeURIComponent(MARKUP)}` : "order=l1,other=O-2";
    await shop.call(`/Ledger/${key}/fill`, 1, { "x-perdure-label": label });
  }
  for (const search of [MARKUP, `order=${MARKUP}`, `other=${MARKUP}`]) {
    const { rows, isPartial } = await searchInvocations({ filter: { service: "Ledger", search } }, 10, 2);
    const keys = rows.map((row) => row.target_service_key).sort();
    assert.deepEqual([keys, isPartial], [search.startsWith("other") ? [] : ["l1", "l6"], true]);
  }
  assert.deepEqual(await Promise.all(["O-2", "l1", "O-"].map(isOnlyLabel)), [true, false, false]);
});

test("a period of completion ignores unfinished invocations", async () => {
  await shop.reach("completed", "/Tools/fail", "no");
  const counts = await countInvocations({ service: "Tools", ended: "1h" });
  assert.deepEqual(
    counts.map((row) => [row.status, row.count]),
    [["failed", 1]],
  );
});

test("the server accepts the awakeable id that the console computes", async () => {
  const id = await suspended("Mail/confirm");
  const wait = (await loadWaitGraph(await getInvocations([id]))).get(id)?.wait;
  assert.equal(wait?.kind, "awakeable");
  await shop.call(`/restate/awakeables/${wait.id}/resolve`, "yes");
  assert.equal(await (await fetch(`${shop.ingressUrl}/restate/invocation/${id}/attach`)).json(), "yes");
});

test("a deadlock is found, and a cycle with a timeout is not", async () => {
  await shop.deadlock("c", "d", 3_600_000);
  const examined =
    "status = 'pending' AND target_service_name = 'Account' AND created_at < now() - INTERVAL '2 seconds'";
  await eventually(
    () => shop.count(examined),
    (count) => count === 4,
  );
  const keys = (await findDeadlocks()).map((cycle) =>
    cycle.map((member) => member.invocation.target_service_key).sort(),
  );
  assert.deepEqual(keys, [["ann", "ann", "bo", "bo"]]);
  assert.ok([...(await countPinned()).values()].some((count) => count >= 4));
});

test("a workflow has timed steps, failed attempts and a call tree", async () => {
  const [invocation] = await getInvocations([await suspended(`Checkout/${LARGE_ORDER}/run`)]);
  const charge = (await loadSteps(invocation)).find((step) => step.name === "charge card")!;
  assert.ok(charge.startedAt! >= invocation.created_at && charge.endedAt! > charge.startedAt!);
  assert.match(text((await loadEntry(invocation.id, charge.resultIndex!))?.bytes), /rcpt_1042/);
  assert.ok((await loadEvents(invocation.id)).some((event) => event.failure?.message.includes("gateway timed out")));
  const tree = await loadCallTree(invocation, signal);
  assert.deepEqual(
    tree.calls.map((call) => call.invocation?.target_handler_name),
    ["reserve", "reserve", "authorize", "send"],
  );
  assert.equal((await loadCallTree(tree.calls[2].invocation!, signal)).id, invocation.id);
});

test("payloads above 64 KiB are read whole", async () => {
  const large = "0123456789".repeat(20_000);
  const id = await shop.reach("completed", "/Cart/large/add", large);
  assert.equal(text((await loadEntry(id, 0))?.bytes), JSON.stringify(large));
  const set = (await loadSteps((await getInvocations([id]))[0])).find((step) => step.type === "SetState")!;
  assert.equal(text((await loadEntry(id, set.index))?.bytes), JSON.stringify([large]));
  const echo = await shop.reach("completed", "/Tools/echo", large);
  for (const index of [2, 3]) assert.equal(text((await loadEntry(echo, index))?.bytes), JSON.stringify(large));
});

test("changing one entry keeps the others, and refuses to overwrite a newer value", async () => {
  const object = { service: "Cart", key: "ann" };
  await shop.call("/Cart/ann/attach", 3);
  // UTF-16 and UTF-8 sort the last two names differently.
  for (const name of ["__proto__", "\uff5e", "\u{1f600}", "z"])
    assert.equal(await changeEntry(object, name, null, Buffer.from("1")), "applied");
  const entries = new Map((await listEntries(object, undefined)).map((entry) => [entry.key, entry]));
  assert.deepEqual([entries.size, [...entries.get("photo")!.value!]], [7, [255, 255, 255]]);
  await shop.call("/Cart/ann/add", "newer");
  await assert.rejects(changeEntry(object, "items", entries.get("items")!, null), /has changed/);
  await assert.rejects(changeEntry(object, "z", null, Buffer.from("2")), /exists already/);
});

test("SQL results keep their types, and CSV holds no formula", async () => {
  const table =
    await selectExact(`SELECT 9007199254740993 AS a, -1.5 AS b, CAST(-0.05 AS DECIMAL(10, 3)) AS c, NULL AS d, '=1+"2"' AS e,
    TIMESTAMP '2031-01-05 10:00:00' AS f, DATE '2031-01-05' AS g, [1, 2] AS h, decode('ff00', 'hex') AS i, true AS j,
    TIMESTAMP '2031-01-05 10:00:02' - TIMESTAMP '2031-01-05 10:00:00' AS k, INTERVAL '1 day' AS l`);
  assert.equal(
    toCsv(table).split("\r\n")[1],
    `"9007199254740993","-1.5","-0.050",,"'=1+""2""","2031-01-05T10:00:00.000Z","2031-01-05","[1, 2]","ff00","true","2000 ms","0 months 1 days 0 seconds"`,
  );
});
