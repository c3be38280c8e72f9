// Completes an awakeable, or sends a named signal.
import { SegmentedControl } from "@mantine/core";
import { useState } from "react";
import { completeAwakeable } from "../../api/ingress.ts";
import { sendSignal } from "../../api/invocations.ts";
import { ConfirmDialog } from "../../components/actions.tsx";
import { CodeInput } from "../../components/inputs.tsx";
import { isJson } from "../../model/payload.ts";

interface Props {
  /** Of the awakeable, or of the invocation that awaits the signal. */
  id: string;
  signal?: string;
  onClose: () => void;
}

export function CompleteDialog({ id, signal, onClose }: Props) {
  const [how, setHow] = useState<"resolve" | "reject">("resolve");
  const [text, setText] = useState("");
  const resolves = how === "resolve";
  const isMalformed = resolves && text !== "" && !isJson(text);
  const change = () =>
    signal === undefined
      ? completeAwakeable(id, how, text).then(() => (resolves ? "Awakeable resolved" : "Awakeable rejected"))
      : sendSignal(id, signal, how, resolves ? text || "null" : text).then(() => "Signal sent");
  return (
    <ConfirmDialog
      title={signal === undefined ? "Complete the awakeable" : "Send the signal"}
      confirm={resolves ? "Resolve" : "Reject"}
      isDestructive={!resolves}
      disabled={isMalformed && signal !== undefined}
      change={change}
      onClose={onClose}
    >
      <SegmentedControl
        aria-label="Outcome"
        data={[
          { value: "resolve", label: "With a value" },
          { value: "reject", label: "With an error" },
        ]}
        value={how}
        onChange={(value) => setHow(value as typeof how)}
      />
      <CodeInput
        label={resolves ? "Value" : "Error message"}
        data-autofocus
        rows={5}
        value={text}
        onText={setText}
        error={isMalformed && "This is not JSON, which most handlers expect. Put text in double quotes."}
      />
    </ConfirmDialog>
  );
}
