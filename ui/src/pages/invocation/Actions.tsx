import { Checkbox } from "@mantine/core";
import { Ban, Eraser, type LucideIcon, OctagonX, Pause, Play, RotateCcw, StepForward, Trash2 } from "lucide-react";
import { useState } from "react";
import { useNavigate } from "react-router";
import { act } from "../../api/invocations.ts";
import { forgetJournals } from "../../api/journal.ts";
import { useServices } from "../../api/registry.ts";
import { ChangeButton, ConfirmDialog } from "../../components/actions.tsx";
import { Notice } from "../../components/layout.tsx";
import { TargetName } from "../../components/values.tsx";
import { type Action, ACTIONS, actionsFor, type Invocation, targetOf } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { RetryDialog } from "./RetryDialog.tsx";

const ICONS: Record<Action, LucideIcon> = {
  resume: Play,
  pause: Pause,
  cancel: Ban,
  kill: OctagonX,
  retry: StepForward,
  "restart-as-new": RotateCcw,
  "purge-journal": Eraser,
  purge: Trash2,
};

interface DialogProps {
  invocation: Invocation;
  action: Action;
  /** For a restart: the last journal entry that the new invocation keeps. */
  keepThrough?: number;
  onClose: () => void;
}

export function ActionDialog({ invocation, action, keepThrough, onClose }: DialogProps) {
  const navigate = useNavigate();
  const { label, effect, done, isDestructive } = ACTIONS[action];
  const latest = useServices().data?.find((service) => service.name === invocation.target_service_name)?.deployment_id;
  const isOutdated =
    latest !== undefined && invocation.pinned_deployment_id !== null && invocation.pinned_deployment_id !== latest;
  const canMove =
    isOutdated && (action === "restart-as-new" || (action === "resume" && invocation.status === "paused"));
  // Code that has changed may not replay a journal, so only a restart from the beginning moves by default.
  const [moves, setMoves] = useState(action === "restart-as-new" && keepThrough === undefined);

  async function change() {
    const deployment = canMove ? (moves ? "latest" : "keep") : undefined;
    const newId = await act(invocation.id, action, { deployment, from: keepThrough?.toString() });
    if (action === "purge-journal") forgetJournals();
    if (action === "purge") navigate("/invocations");
    if (newId) navigate(links.invocation(newId));
    return done;
  }
  return (
    <ConfirmDialog
      title={keepThrough === undefined ? `${label}?` : "Restart from this step?"}
      confirm={label}
      isDestructive={isDestructive}
      change={change}
      onClose={onClose}
    >
      <b>
        <TargetName target={targetOf(invocation)} />
      </b>
      <p>
        {keepThrough === undefined
          ? effect
          : "A new invocation keeps the results of the earlier steps, and runs this step and all later ones again."}
      </p>
      {action === "restart-as-new" && invocation.restarted_as && (
        <Notice>It has been restarted before. Another restart may do its work twice.</Notice>
      )}
      {canMove && (
        <Checkbox
          label="Use the service's latest deployment"
          description="Its code must take the same steps as those that are recorded."
          checked={moves}
          onChange={(event) => setMoves(event.currentTarget.checked)}
        />
      )}
    </ConfirmDialog>
  );
}

export function Actions({ invocation }: { invocation: Invocation }) {
  const [chosen, setChosen] = useState<Action>();
  const close = () => setChosen(undefined);
  return (
    <>
      {actionsFor(invocation).map((action) => {
        const Icon = ICONS[action];
        return (
          <ChangeButton
            needs="operate"
            key={action}
            variant={action === "resume" || action === "retry" ? "filled" : "default"}
            leftSection={<Icon size={15} />}
            onClick={() => setChosen(action)}
          >
            {ACTIONS[action].label}
          </ChangeButton>
        );
      })}
      {chosen === "retry" && <RetryDialog invocation={invocation} onClose={close} />}
      {chosen && chosen !== "retry" && <ActionDialog invocation={invocation} action={chosen} onClose={close} />}
    </>
  );
}
