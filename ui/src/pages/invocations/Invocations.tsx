import { Button, Menu, NativeSelect, Switch } from "@mantine/core";
import { Activity, ChevronDown, SearchX } from "lucide-react";
import { useState } from "react";
import { Link, useLocation, useNavigate, useSearchParams } from "react-router";
import { countInvocations, PAGE_SIZE, SEARCHED_MAX, searchInvocations, total } from "../../api/invocations.ts";
import { useLive } from "../../api/live.ts";
import { ChangeButton } from "../../components/actions.tsx";
import { Pager } from "../../components/inputs.tsx";
import { Card, Empty, Loaded, Page } from "../../components/layout.tsx";
import {
  condition,
  type Cursor,
  type Filter,
  isCountable,
  type ListView,
  mayScan,
  type Order,
  ORDERS,
  pageClauses,
  parseView,
  viewQuery,
} from "../../model/filter.ts";
import { plural } from "../../model/format.ts";
import { type Action, ACTIONS, ALL_ACTIONS } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { BulkDialog } from "./BulkDialog.tsx";
import { Filters, StatusChips } from "./Filters.tsx";
import { InvocationTable } from "./InvocationTable.tsx";

function BulkMenu({ filter }: { filter: Filter }) {
  const [action, setAction] = useState<Action>();
  const applies = (each: Action) =>
    !filter.status || filter.status.some((status) => ACTIONS[each].statuses.includes(status));
  return (
    <>
      <Menu position="bottom-end" returnFocus={!action}>
        <Menu.Target>
          <ChangeButton needs="operate" variant="default" rightSection={<ChevronDown size={14} />}>
            Act on all matching
          </ChangeButton>
        </Menu.Target>
        <Menu.Dropdown>
          {ALL_ACTIONS.map((each) => (
            <Menu.Item key={each} disabled={!applies(each)} onClick={() => setAction(each)}>
              {ACTIONS[each].label}
            </Menu.Item>
          ))}
        </Menu.Dropdown>
      </Menu>
      {action && <BulkDialog action={action} filter={filter} onClose={() => setAction(undefined)} />}
    </>
  );
}

function NoInvocations({ view }: { view: ListView }) {
  const { key, ...others } = view.filter;
  if (condition(view.filter) !== "true" || view.after) {
    const search = key && !others.search && (
      <Button variant="default" component={Link} to={links.invocations({ ...others, search: key })}>
        Search for the key as text
      </Button>
    );
    return (
      <Empty icon={SearchX} title="No invocation matches" action={search}>
        Completed invocations are listed until their retention ends.
      </Empty>
    );
  }
  return (
    <Empty
      icon={Activity}
      title="No invocations yet"
      action={
        <Button component={Link} to="/services">
          Call a handler
        </Button>
      }
    >
      Each call of a handler appears here while it runs, and afterwards until its retention ends.
    </Empty>
  );
}

function PartialSearch({ onSearchAll }: { onSearchAll: () => void }) {
  return (
    <Empty
      icon={SearchX}
      title={`The search stopped after ${plural(SEARCHED_MAX, "invocation")}`}
      action={
        <Button variant="default" onClick={onSearchAll}>
          Search all
        </Button>
      }
    >
      Labels are found in all invocations, but other text may match more. Choose a service or a status, or search all,
      which takes long on a large server.
    </Empty>
  );
}

export function InvocationsPage() {
  const view = parseView(useSearchParams()[0]);
  const { filter, order = "newest" } = view;
  const navigate = useNavigate();
  // A shared link has no earlier cursors, so its previous page is the first.
  const earlier = (useLocation().state ?? []) as (Cursor | undefined)[];
  const show = (next: ListView, cursors: typeof earlier = []) =>
    navigate({ search: viewQuery(next) }, { state: cursors });
  const setFilter = (next: Filter) => show({ filter: next, order: view.order });

  const [chosenLive, setLive] = useState<boolean>();
  const isLive = chosenLive ?? !mayScan(filter);
  const every = isLive && 2000;
  const [unboundedCondition, setUnboundedCondition] = useState<string>();
  const searchedMax = unboundedCondition === condition(filter) ? Infinity : SEARCHED_MAX;
  const page = useLive(
    ["invocations", view, String(searchedMax)],
    (signal) => searchInvocations(view, PAGE_SIZE + 1, searchedMax, signal),
    { every, keepPrevious: true },
  );
  const anyStatus = { ...filter, status: undefined };
  const countsQuery = useLive(["counts", anyStatus], (signal) => countInvocations(anyStatus, signal), {
    every,
    enabled: isCountable(filter),
  });
  const counts = isCountable(filter) ? countsQuery.data : undefined;
  const last = !page.isPlaceholderData && page.data?.rows[PAGE_SIZE] ? page.data.rows[PAGE_SIZE - 1] : undefined;

  return (
    <Page
      title="Invocations"
      actions={
        <>
          <Button
            variant="default"
            component={Link}
            to={links.sql(`SELECT id, target, status, created_at FROM sys_invocation\n${pageClauses(view, PAGE_SIZE)}`)}
          >
            Open in SQL
          </Button>
          <BulkMenu filter={filter} />
        </>
      }
    >
      <Filters filter={filter} onChange={setFilter} />
      <StatusChips filter={filter} onChange={setFilter} counts={counts} />
      <Card
        title="Results"
        note={
          counts &&
          plural(
            total(counts, (count) => filter.status?.includes(count.status) ?? true),
            "invocation",
          )
        }
        flush
        actions={
          <>
            <Switch
              size="xs"
              label="Live"
              checked={isLive}
              onChange={(event) => setLive(event.currentTarget.checked)}
            />
            <NativeSelect
              size="xs"
              aria-label="Order"
              data={Object.entries(ORDERS).map(([value, { label }]) => ({ value, label }))}
              value={order}
              onChange={(event) => show({ filter, order: event.currentTarget.value as Order })}
            />
          </>
        }
      >
        <div aria-busy={page.isPlaceholderData}>
          <Loaded query={page}>
            {({ rows, isPartial }) => (
              <>
                {rows.length > 0 && <InvocationTable invocations={rows.slice(0, PAGE_SIZE)} />}
                {rows.length === 0 && !isPartial && <NoInvocations view={view} />}
                {isPartial && <PartialSearch onSearchAll={() => setUnboundedCondition(condition(filter))} />}
              </>
            )}
          </Loaded>
        </div>
        <Pager
          onPrevious={view.after && (() => show({ ...view, after: earlier.at(-1) }, earlier.slice(0, -1)))}
          onNext={
            last &&
            (() => show({ ...view, after: { at: last[ORDERS[order].column], id: last.id } }, [...earlier, view.after]))
          }
        />
      </Card>
    </Page>
  );
}
