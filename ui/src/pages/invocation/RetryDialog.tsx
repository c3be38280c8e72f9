import { useState } from "react";
import { act } from "../../api/invocations.ts";
import { ConfirmDialog } from "../../components/actions.tsx";
import { OptionFields } from "../../components/repairs.tsx";
import { TargetName } from "../../components/values.tsx";
import { ACTIONS, type Invocation, targetOf } from "../../model/invocation.ts";
import { type ActionOptions, allowsForce } from "../../model/jobs.ts";

interface Props {
  invocation: Invocation;
  /** The first journal entry that is discarded. */
  from?: number;
  onClose: () => void;
}

export function RetryDialog({ invocation, from, onClose }: Props) {
  const { label, effect, done } = ACTIONS.retry;
  const [options, setOptions] = useState<ActionOptions>({ from: from?.toString() });
  const [offersForce, setOffersForce] = useState(false);
  async function retry() {
    try {
      await act(invocation.id, "retry", options);
    } catch (error) {
      setOffersForce(allowsForce(String(error)));
      throw error;
    }
    return done;
  }
  return (
    <ConfirmDialog title={`${label}?`} confirm={label} isDestructive={options.force} change={retry} onClose={onClose}>
      <b>
        <TargetName target={targetOf(invocation)} />
      </b>
      <p>{effect}</p>
      <OptionFields
        action="retry"
        service={invocation.target_service_name}
        options={options}
        offersForce={offersForce}
        onChange={setOptions}
      />
    </ConfirmDialog>
  );
}
