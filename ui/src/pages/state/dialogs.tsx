import { TextInput } from "@mantine/core";
import { useState } from "react";
import {
  changeEntry,
  type ChangeOutcome,
  clearState,
  type ObjectName,
  objectText,
  type StateEntry,
} from "../../api/state.ts";
import { ConfirmDialog } from "../../components/actions.tsx";
import { CodeInput } from "../../components/inputs.tsx";
import { clip } from "../../model/format.ts";
import { compactJson, isJson, render } from "../../model/payload.ts";

interface Props {
  object: ObjectName;
  onClose: () => void;
}

const report = (done: string) => (outcome: ChangeOutcome) =>
  outcome === "applied"
    ? done
    : "Queued behind the invocation that holds the key. The change is dropped if that alters the state.";

/** Adds an entry if `entry` is null. */
export function EditDialog({ object, entry, onClose }: Props & { entry: StateEntry | null }) {
  const [key, setKey] = useState(entry?.key ?? "");
  const [text, setText] = useState(() => (entry?.value ? render(entry.value).text : ""));
  const value = () => new TextEncoder().encode(isJson(text) ? compactJson(text) : text);
  const change = () => changeEntry(object, key, entry, value()).then(report("Entry saved"));
  return (
    <ConfirmDialog
      title={entry ? `Edit ${clip(entry.key, 60)}` : "Add an entry"}
      confirm="Save"
      size="lg"
      change={change}
      onClose={onClose}
    >
      {!entry && (
        <TextInput
          label="Name"
          data-autofocus
          required
          withAsterisk={false}
          autoComplete="off"
          value={key}
          onChange={(event) => setKey(event.currentTarget.value)}
        />
      )}
      <CodeInput
        label="Value"
        data-autofocus
        rows={12}
        value={text}
        onText={setText}
        error={
          text !== "" &&
          !isJson(text) &&
          "This is not JSON, which the SDKs expect by default. Put text in double quotes."
        }
      />
    </ConfirmDialog>
  );
}

export function DeleteDialog({ object, entry, onClose }: Props & { entry: StateEntry }) {
  const change = () => changeEntry(object, entry.key, entry, null).then(report("Entry deleted"));
  return (
    <ConfirmDialog title="Delete the entry?" confirm="Delete" isDestructive change={change} onClose={onClose}>
      <p>
        This deletes <b>{clip(entry.key)}</b> from {clip(objectText(object))}. It cannot be undone.
      </p>
    </ConfirmDialog>
  );
}

export function ClearDialog({ object, onClose }: Props) {
  const change = async () =>
    (await clearState(object)) === "applied" ? "State deleted" : "Queued behind the invocation that holds the key.";
  return (
    <ConfirmDialog
      title="Delete all state of the key?"
      confirm="Delete all"
      isDestructive
      change={change}
      onClose={onClose}
    >
      <p>
        This deletes every entry of <b>{clip(objectText(object))}</b>. It cannot be undone.
      </p>
    </ConfirmDialog>
  );
}
