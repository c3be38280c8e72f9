import { Button, NativeSelect } from "@mantine/core";
import { Database, MousePointerClick, Search } from "lucide-react";
import { Link, useNavigate, useSearchParams } from "react-router";
import { useLive } from "../../api/live.ts";
import { useServices } from "../../api/registry.ts";
import { hasRole, useSession } from "../../api/session.ts";
import { listKeys, listKeysInScope, SORTED_KEYS_MAX, STATE_PAGE_SIZE } from "../../api/state.ts";
import { AppliedInput, Pager, useCursors } from "../../components/inputs.tsx";
import { Card, Empty, Loaded, Notice, Page } from "../../components/layout.tsx";
import { clip, formatCount } from "../../model/format.ts";
import { links } from "../../model/links.ts";
import { ObjectState } from "./ObjectState.tsx";

function Keys({ service, scope, chosen }: { service: string; scope?: string; chosen: string | null }) {
  const { after, pager } = useCursors();
  const keys = useLive(
    ["keys", service, scope, after],
    (signal) => (scope ? listKeysInScope(service, scope, after, signal) : listKeys(service, after, signal)),
    { every: 5000 },
  );
  return (
    <Card
      title="Keys with state"
      note={keys.data?.at(0)?.isInRuns && `Sorted ${formatCount(SORTED_KEYS_MAX)} at a time`}
      flush
    >
      <Loaded query={keys}>
        {(rows) => (
          <>
            {rows.length === 0 && (
              <Empty icon={Database} title="None yet">
                A key appears when a handler sets state for it.
              </Empty>
            )}
            <ul className="choices">
              {rows
                .slice(0, STATE_PAGE_SIZE)
                .map(({ scope: rowScope, service_key: key }) => (
                  <li key={`${rowScope ?? ""}/${key ?? ""}`}>
                    <Link
                      className="ellipsis"
                      aria-current={(key !== null && key === chosen) || undefined}
                      to={links.state(service, key ?? undefined, rowScope ?? undefined)}
                    >
                      {key === null ? <em>Scope {rowScope}</em> : clip(key) || <em>the empty key</em>}
                    </Link>
                  </li>
                ))}
            </ul>
            <Pager {...pager(rows[STATE_PAGE_SIZE] && rows[STATE_PAGE_SIZE - 1].cursor)} />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Browser({ names, workflows }: { names: string[]; workflows: string[] }) {
  const navigate = useNavigate();
  const [params] = useSearchParams();
  // State outlives the registration of its service, so any name in the URL is shown.
  const service = params.get("service") || names.at(0);
  const key = params.get("key");
  const scope = params.get("scope") || undefined;
  if (service === undefined) {
    return (
      <div className="card">
        <Empty
          icon={Database}
          title="No service has state"
          action={
            <Button component={Link} to="/deployments">
              Go to deployments
            </Button>
          }
        >
          Virtual objects and workflows keep state for each key. Register a deployment that has one.
        </Empty>
      </div>
    );
  }
  return (
    <>
      <div className="filters" role="search" aria-label="Object">
        <NativeSelect
          aria-label="Service"
          miw={200}
          data={[...new Set([...names, service])]}
          value={service}
          onChange={(event) => navigate(links.state(event.currentTarget.value))}
        />
        <AppliedInput
          aria-label="Scope"
          placeholder="No scope"
          w={150}
          value={scope}
          onApply={(typed) => navigate(links.state(service, key ?? undefined, typed?.trim() || undefined))}
        />
        <AppliedInput
          className="grow"
          aria-label="Key"
          placeholder="Open a key"
          leftSection={<Search size={15} />}
          value={key ?? undefined}
          onApply={(typed) => navigate(links.state(service, typed, scope))}
        />
      </div>
      <div className="master-detail">
        <Keys key={`${scope ?? ""}/${service}`} service={service} scope={scope} chosen={key} />
        {key === null ? (
          <div className="card">
            <Empty icon={MousePointerClick} title="Choose a key">
              Pick one from the list, or type it above.
            </Empty>
          </div>
        ) : (
          <ObjectState
            key={`${scope ?? ""}/${service}/${key}`}
            object={{ service, key, scope }}
            isWorkflow={workflows.includes(service)}
          />
        )}
      </div>
    </>
  );
}

export function StatePage() {
  const services = useServices();
  if (!hasRole(useSession(), "read")) {
    return (
      <Page title="State">
        <Notice>To see state, you need a token with the role read.</Notice>
      </Page>
    );
  }
  return (
    <Page title="State">
      <Loaded query={services}>
        {(all) => (
          <Browser
            names={all.filter((each) => each.ty !== "Service").map((each) => each.name)}
            workflows={all.filter((each) => each.ty === "Workflow").map((each) => each.name)}
          />
        )}
      </Loaded>
    </Page>
  );
}
