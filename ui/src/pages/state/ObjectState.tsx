// The entries of one virtual object or workflow.
import { Button } from "@mantine/core";
import { Database } from "lucide-react";
import { useState } from "react";
import { Link } from "react-router";
import { useLive } from "../../api/live.ts";
import {
  listEntries,
  listPromises,
  loadValue,
  lockHolder,
  type ObjectName,
  objectText,
  STATE_PAGE_SIZE,
  type StateEntry,
} from "../../api/state.ts";
import { ChangeButton } from "../../components/actions.tsx";
import { Pager, useCursors } from "../../components/inputs.tsx";
import { Card, DataTable, Empty, Loaded, Notice } from "../../components/layout.tsx";
import { Payload } from "../../components/Payload.tsx";
import { InvocationLink, Tag } from "../../components/values.tsx";
import { clip, formatBytes } from "../../model/format.ts";
import { links } from "../../model/links.ts";
import { textOf } from "../../model/payload.ts";
import { ClearDialog, DeleteDialog, EditDialog } from "./dialogs.tsx";

function LargeValue({ object, entry }: { object: ObjectName; entry: StateEntry }) {
  const [isWanted, setWanted] = useState(false);
  const value = useLive(
    ["value", object, entry.key, entry.value_length],
    (signal) => loadValue(object, entry.key, signal),
    { every: false, enabled: isWanted },
  );
  if (!isWanted)
    return (
      <div>
        <Button size="xs" variant="default" onClick={() => setWanted(true)}>
          Load {formatBytes(entry.value_length)}
        </Button>
      </div>
    );
  return (
    <Loaded query={value}>{(bytes) => <Payload bytes={bytes} label={`the value of ${clip(entry.key, 40)}`} />}</Loaded>
  );
}

function Promises({ object }: { object: ObjectName }) {
  const promises = useLive(["promises", object], (signal) => listPromises(object, signal));
  if (promises.data?.length === 0) return null;
  return (
    <Card title="Promises" flush>
      <Loaded query={promises}>
        {(rows) => (
          <DataTable label="Promises" columns={["Name", "State", "Value"]}>
            {rows.map(({ key, completed, value, failure }) => (
              <tr key={key}>
                <td className="main-cell">{clip(key)}</td>
                <td>
                  {!completed ? (
                    <Tag tone="violet">Awaited</Tag>
                  ) : failure === null ? (
                    <Tag tone="green">Resolved</Tag>
                  ) : (
                    <Tag tone="red">Rejected</Tag>
                  )}
                </td>
                <td className="fill-cell">
                  <code>{failure ?? value}</code>
                </td>
              </tr>
            ))}
          </DataTable>
        )}
      </Loaded>
    </Card>
  );
}

type Change = { kind: "add" | "clear" } | { kind: "edit" | "delete"; entry: StateEntry };

export function ObjectState({ object, isWorkflow }: { object: ObjectName; isWorkflow: boolean }) {
  const { after, pager } = useCursors();
  const entries = useLive(["state", object, after], (signal) => listEntries(object, after, signal));
  const holder = useLive(["holder", object], async (signal) => (await lockHolder(object, signal)) ?? null).data;
  // The dialog keeps the entry as it was when it opened, so that a concurrent change is noticed.
  const [change, setChange] = useState<Change>();
  const close = () => setChange(undefined);
  return (
    <div className="stack">
      {holder && (
        <Notice tone="blue">
          The invocation <InvocationLink id={holder} /> holds this key. A change waits until it completes.
        </Notice>
      )}
      <Card
        title={clip(objectText(object), 100)}
        note={
          <>
            <Link to={links.invocations(object)}>Invocations</Link> ·{" "}
            <Link to={links.service(object.service, object.key, object.scope)}>Call a handler</Link>
          </>
        }
        flush
        actions={
          <>
            <ChangeButton
              needs="admin"
              size="xs"
              variant="default"
              disabled={!entries.data?.length}
              onClick={() => setChange({ kind: "clear" })}
            >
              Delete all
            </ChangeButton>
            <ChangeButton needs="admin" size="xs" onClick={() => setChange({ kind: "add" })}>
              Add an entry
            </ChangeButton>
          </>
        }
      >
        <Loaded query={entries}>
          {(rows) => (
            <>
              {rows.length === 0 && <Empty icon={Database} title="This key has no state" />}
              {rows.slice(0, STATE_PAGE_SIZE).map((entry) => (
                <div key={entry.key} className="state-entry stack tight" role="group" aria-label={clip(entry.key)}>
                  <div className="row">
                    <h3>
                      <code>{clip(entry.key)}</code>
                    </h3>
                    <span className="push" />
                    {entry.value && textOf(entry.value) !== undefined && (
                      <ChangeButton
                        needs="admin"
                        size="compact-xs"
                        variant="subtle"
                        onClick={() => setChange({ kind: "edit", entry })}
                      >
                        Edit
                      </ChangeButton>
                    )}
                    <ChangeButton
                      needs="admin"
                      size="compact-xs"
                      variant="subtle"
                      color="red"
                      onClick={() => setChange({ kind: "delete", entry })}
                    >
                      Delete
                    </ChangeButton>
                  </div>
                  {entry.value ? (
                    <Payload bytes={entry.value} label={`the value of ${clip(entry.key, 40)}`} />
                  ) : (
                    <LargeValue object={object} entry={entry} />
                  )}
                </div>
              ))}
              <Pager {...pager(rows[STATE_PAGE_SIZE] && rows[STATE_PAGE_SIZE - 1].key)} />
            </>
          )}
        </Loaded>
      </Card>
      {isWorkflow && <Promises object={object} />}
      {change?.kind === "add" && <EditDialog object={object} entry={null} onClose={close} />}
      {change?.kind === "edit" && <EditDialog object={object} entry={change.entry} onClose={close} />}
      {change?.kind === "delete" && <DeleteDialog object={object} entry={change.entry} onClose={close} />}
      {change?.kind === "clear" && <ClearDialog object={object} onClose={close} />}
    </div>
  );
}
