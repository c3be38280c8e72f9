import { useState } from "react";
import { randomKey } from "../../api/http.ts";
import { useLive } from "../../api/live.ts";
import { pruneDeployments } from "../../api/registry.ts";
import { ChangeButton, ConfirmDialog } from "../../components/actions.tsx";
import { Loaded } from "../../components/layout.tsx";
import { clip, formatCount, plural } from "../../model/format.ts";

const SHOWN = 10;

async function prune(): Promise<string> {
  const { removed } = await pruneDeployments(false);
  return `${plural(removed.length, "deployment")} removed`;
}

function PruneDialog({ onClose }: { onClose: () => void }) {
  const [key] = useState(randomKey);
  const preview = useLive(["preview", key], (signal) => pruneDeployments(true, signal), { every: false });
  return (
    <ConfirmDialog
      title="Remove the drained deployments?"
      confirm="Remove"
      isDestructive
      disabled={!preview.data?.removed.length}
      change={prune}
      onClose={onClose}
    >
      <Loaded query={preview}>
        {({ removed, draining }) => (
          <>
            <b>
              {removed.length > 0
                ? `${plural(removed.length, "deployment is", "deployments are")} drained`
                : "No deployment is drained."}
            </b>
            {removed.length > 0 && (
              <ul>
                {removed.slice(0, SHOWN).map(({ id, endpoint }) => (
                  <li key={id}>{clip(endpoint)}</li>
                ))}
                {removed.length > SHOWN && <li>and {formatCount(removed.length - SHOWN)} more</li>}
              </ul>
            )}
            {draining.length > 0 && (
              <p>{plural(draining.length, "deployment stays", "deployments stay")} for unfinished invocations.</p>
            )}
          </>
        )}
      </Loaded>
      <p>You cannot roll back to a deployment that is removed. The server does not stop its process.</p>
    </ConfirmDialog>
  );
}

export function PruneButton() {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <ChangeButton needs="deploy" variant="default" onClick={() => setOpen(true)}>
        Remove drained
      </ChangeButton>
      {isOpen && <PruneDialog onClose={() => setOpen(false)} />}
    </>
  );
}
