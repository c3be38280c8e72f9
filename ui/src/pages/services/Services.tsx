import { Boxes, SearchX } from "lucide-react";
import { Link, useSearchParams } from "react-router";
import { type Count, countInvocations, listInvocations, total } from "../../api/invocations.ts";
import { useLive } from "../../api/live.ts";
import { type Service, SERVICE_TYPES, useServices } from "../../api/registry.ts";
import { Card, DataTable, Empty, Loaded, Page } from "../../components/layout.tsx";
import { PausedTag } from "../../components/pauses.tsx";
import { Tag, type Tone } from "../../components/values.tsx";
import type { Filter } from "../../model/filter.ts";
import { clip, formatCount, shortId } from "../../model/format.ts";
import type { Status } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { RegisterButton } from "../deployments/RegisterDialog.tsx";
import { InvocationTable } from "../invocations/InvocationTable.tsx";
import { CallForm } from "./CallForm.tsx";
import { Settings } from "./Settings.tsx";

const PARENT = { label: "Services", to: "/services" };
const RECENT_COUNT = 8;
const GROUPS: Record<string, [Tone, Status[]]> = {
  "#In progress": ["blue", ["running", "suspended", "pending", "ready", "scheduled"]],
  "#Retrying or paused": ["amber", ["backing-off", "paused"]],
  "#Succeeded": ["green", ["succeeded"]],
  "#Failed": ["red", ["failed"]],
};

function CountCells({ counts, filter }: { counts: Count[] | undefined; filter: Filter }) {
  const own = counts?.filter(
    (row) =>
      row.target_service_name === filter.service && (!filter.handler || row.target_handler_name === filter.handler),
  );
  return Object.entries(GROUPS).map(([name, [tone, status]]) => {
    const count = total(own, (row) => status.includes(row.status));
    return (
      <td key={name} className="number">
        {count ? (
          <Link to={links.invocations({ ...filter, status })}>
            <Tag tone={tone}>{formatCount(count)}</Tag>
          </Link>
        ) : (
          <span className="muted zero">{counts && 0}</span>
        )}
      </td>
    );
  });
}

function ServiceList({ services }: { services: Service[] }) {
  const counts = useLive(["counts", {}], (signal) => countInvocations({}, signal));
  if (services.length === 0) {
    return (
      <Empty icon={Boxes} title="No services yet" action={<RegisterButton />}>
        Start a service that is written with a Restate SDK, and register its address.
      </Empty>
    );
  }
  return (
    <DataTable label="Services" columns={["Name", "Type", "Handlers", "#Revision", ...Object.keys(GROUPS)]}>
      {services.map((service) => (
        <tr key={service.name}>
          <td className="main-cell">
            <Link to={links.service(service.name)}>{service.name}</Link> {!service.public && <Tag>Private</Tag>}{" "}
            <PausedTag service={service} />
          </td>
          <td>{SERVICE_TYPES[service.ty]}</td>
          <td className="fill-cell muted">{clip(service.handlers.map((handler) => handler.name).join(", "))}</td>
          <td className="number">{service.revision}</td>
          <CountCells counts={counts.data} filter={{ service: service.name }} />
        </tr>
      ))}
    </DataTable>
  );
}

function ServiceDetail({ service }: { service: Service }) {
  const filter = { service: service.name };
  const counts = useLive(["counts", filter], (signal) => countInvocations(filter, signal));
  const recent = useLive(["recent", filter], (signal) => listInvocations({ filter }, RECENT_COUNT, signal));
  return (
    <Page
      title={service.name}
      heading={
        <>
          {service.name} <Tag tone="teal">{SERVICE_TYPES[service.ty]}</Tag> <PausedTag service={service} />
        </>
      }
      parent={PARENT}
      summary={
        <>
          {service.documentation && <p>{clip(service.documentation, 500)}</p>}
          Revision {service.revision} on{" "}
          <Link to={links.deployment(service.deployment_id)}>
            <code>{shortId(service.deployment_id)}</code>
          </Link>
          {service.canary && (
            <>
              {" "}
              · {service.canary.percent}% to revision {service.canary.revision} on{" "}
              <Link to={links.deployment(service.canary.deployment_id)}>
                <code>{shortId(service.canary.deployment_id)}</code>
              </Link>
            </>
          )}
          {service.ty !== "Service" && (
            <>
              {" "}
              · <Link to={links.state(service.name)}>Browse its state</Link>
            </>
          )}
        </>
      }
    >
      <div className="card">
        <DataTable label="Handlers" columns={["Handler", "Input", "Output", "Description", ...Object.keys(GROUPS)]}>
          {service.handlers.map((handler) => (
            <tr key={handler.name}>
              <td className="main-cell">
                {handler.name} {handler.ty && <Tag>{handler.ty}</Tag>} {!handler.public && <Tag>Private</Tag>}
              </td>
              <td className="muted">{clip(handler.input_description, 40)}</td>
              <td className="muted">{clip(handler.output_description, 40)}</td>
              <td className="fill-cell muted">{clip(handler.documentation ?? "")}</td>
              <CountCells counts={counts.data} filter={{ ...filter, handler: handler.name }} />
            </tr>
          ))}
        </DataTable>
      </div>
      <div className="split">
        {service.handlers.length > 0 && <CallForm service={service} />}
        <Settings service={service} />
      </div>
      <Card title="Recent invocations" actions={<Link to={links.invocations(filter)}>All invocations</Link>} flush>
        <Loaded query={recent}>
          {(rows) =>
            rows.length ? (
              <InvocationTable invocations={rows} />
            ) : (
              <Empty icon={Boxes} title="None yet">
                Use the form above to call a handler.
              </Empty>
            )
          }
        </Loaded>
      </Card>
    </Page>
  );
}

export function ServicesPage() {
  const name = useSearchParams()[0].get("name");
  const services = useServices();
  const chosen = services.data?.find((service) => service.name === name);
  if (chosen) return <ServiceDetail key={chosen.name} service={chosen} />;
  return (
    <Page title={name === null ? "Services" : clip(name)} parent={name === null ? undefined : PARENT}>
      <div className="card">
        <Loaded query={services}>
          {(all) =>
            name === null ? (
              <ServiceList services={all} />
            ) : (
              <Empty icon={SearchX} title="No deployment offers this service" />
            )
          }
        </Loaded>
      </div>
    </Page>
  );
}
