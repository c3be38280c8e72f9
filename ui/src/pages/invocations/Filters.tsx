import { Button, NativeSelect } from "@mantine/core";
import { Search, X } from "lucide-react";
import { useState } from "react";
import { type Count, total } from "../../api/invocations.ts";
import { useServices } from "../../api/registry.ts";
import { AppliedInput } from "../../components/inputs.tsx";
import { STATUS_TONES } from "../../components/values.tsx";
import { type Age, AGES, condition, type Filter } from "../../model/filter.ts";
import { clip, formatCount, shortId } from "../../model/format.ts";
import { ALL_STATUSES, type Status, STATUSES } from "../../model/invocation.ts";

interface Props {
  filter: Filter;
  onChange: (filter: Filter) => void;
}

/** The chosen name stays in the list when it is no longer registered. */
const choices = (all: string, names: string[], chosen?: string) => [
  { value: "", label: all },
  ...[...new Set([...names, chosen ?? ""])].filter(Boolean).map((name) => ({ value: name, label: name })),
];

const periods = (field: "since" | "ended", verb: string) =>
  Object.entries(AGES).map(([age, text]) => ({
    value: `${field} ${age}`,
    label: `${verb} in the last ${text.replace(/^1 /, "")}`,
  }));

function PeriodSelect({ filter, onChange }: Props) {
  return (
    <NativeSelect
      aria-label="Period"
      data={[{ value: "", label: "Any time" }, ...periods("since", "Created"), ...periods("ended", "Ended")]}
      value={filter.ended ? `ended ${filter.ended}` : filter.since ? `since ${filter.since}` : ""}
      onChange={(event) => {
        const [field, age] = event.currentTarget.value.split(" ") as [string, Age];
        onChange({ ...filter, since: field === "since" ? age : undefined, ended: field === "ended" ? age : undefined });
      }}
    />
  );
}

export function Filters({ filter, onChange }: Props) {
  const services = useServices().data ?? [];
  const service = services.find((each) => each.name === filter.service);
  const [wantsSql, setWantsSql] = useState(false);
  const change = (part: Filter) => onChange({ ...filter, ...part });
  return (
    <div className="filters" role="search" aria-label="Filter">
      <AppliedInput
        className="grow"
        aria-label="Search"
        placeholder="Search labels, errors, targets and ids"
        leftSection={<Search size={15} />}
        value={filter.search}
        onApply={(search) => change({ search: search?.trim() || undefined })}
      />
      <NativeSelect
        aria-label="Service"
        data={choices(
          "All services",
          services.map((each) => each.name),
          filter.service,
        )}
        value={filter.service ?? ""}
        onChange={(event) =>
          change({ service: event.currentTarget.value || undefined, handler: undefined, key: undefined })
        }
      />
      {(filter.service || filter.handler) && (
        <NativeSelect
          aria-label="Handler"
          data={choices("All handlers", service?.handlers.map((each) => each.name) ?? [], filter.handler)}
          value={filter.handler ?? ""}
          onChange={(event) => change({ handler: event.currentTarget.value || undefined })}
        />
      )}
      {(service?.ty !== "Service" || filter.key !== undefined) && (
        <AppliedInput
          aria-label="Key"
          placeholder={filter.key === "" ? "The empty key" : "Any key"}
          w={150}
          value={filter.key}
          onApply={(key) => change({ key })}
        />
      )}
      <AppliedInput
        aria-label="Scope"
        placeholder="Any scope"
        w={120}
        value={filter.scope}
        onApply={(scope) => change({ scope: scope?.trim() || undefined })}
      />
      <PeriodSelect filter={filter} onChange={onChange} />
      {filter.deployment && (
        <Button variant="light" rightSection={<X size={14} />} onClick={() => change({ deployment: undefined })}>
          On {shortId(filter.deployment)}
        </Button>
      )}
      {filter.label && (
        <Button variant="light" rightSection={<X size={14} />} onClick={() => change({ label: undefined })}>
          Label {clip(filter.label, 40)}
        </Button>
      )}
      {!wantsSql && !filter.where && (
        <Button variant="default" onClick={() => setWantsSql(true)}>
          Add SQL
        </Button>
      )}
      {condition(filter) !== "true" && (
        <Button
          variant="subtle"
          onClick={() => {
            setWantsSql(false);
            onChange({});
          }}
        >
          Clear
        </Button>
      )}
      {(wantsSql || filter.where) && (
        <AppliedInput
          className="whole-row"
          classNames={{ input: "code-input" }}
          aria-label="SQL condition"
          placeholder="A condition on sys_invocation, such as retry_count > 10"
          autoFocus={wantsSql}
          value={filter.where}
          onApply={(where) =>
            change({
              where:
                where
                  ?.replace(/^\s*where\s/i, "")
                  .replace(/;\s*$/, "")
                  .trim() || undefined,
            })
          }
        />
      )}
    </div>
  );
}

export function StatusChips({ filter, onChange, counts }: Props & { counts?: Count[] }) {
  const chosen = filter.status ?? [];
  const toggle = (status: Status) =>
    onChange({ ...filter, status: ALL_STATUSES.filter((each) => chosen.includes(each) !== (each === status)) });
  return (
    <div className="chips" role="group" aria-label="Status">
      {ALL_STATUSES.map((status) => (
        <button
          key={status}
          type="button"
          className="chip"
          data-tone={STATUS_TONES[status]}
          aria-pressed={chosen.includes(status)}
          title={STATUSES[status].meaning}
          onClick={() => toggle(status)}
        >
          <i className="dot" />
          {STATUSES[status].label}
          {counts && <b>{formatCount(total(counts, (count) => count.status === status))}</b>}
        </button>
      ))}
    </div>
  );
}
