// Registers a deployment in two steps: a dry run shows what the address offers, and then it is stored.
import { Button, Checkbox, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { register, type Registered, SERVICE_TYPES } from "../../api/registry.ts";
import { ChangeButton, Dialog, useChange } from "../../components/actions.tsx";
import { CodeInput } from "../../components/inputs.tsx";
import { Notice, Problem } from "../../components/layout.tsx";
import { Tag } from "../../components/values.tsx";
import { clip, plural } from "../../model/format.ts";
import { deploymentUri, parseHeaders } from "../../model/registration.ts";
import { cloudFields, EMPTY_CLOUD_FORM, isArn } from "../../model/serverless.ts";
import { CloudOptions } from "./CloudOptions.tsx";

const OPTIONS = [
  ["use_http_11", "Use HTTP/1.1", "For an endpoint that does not speak HTTP/2."],
  ["force", "Overwrite the deployment at this address", "For development. This can break its running invocations."],
  ["breaking", "Allow breaking changes", "Such as a service that changes its type."],
] as const;

function Discovered({ found }: { found: Registered }) {
  return (
    <>
      <b>Found {plural(found.services.length, "service")}</b>
      <ul className="sample">
        {found.services.map((service) => (
          <li key={service.name}>
            <b>{service.name}</b>
            <span className="muted ellipsis">{clip(service.handlers.map((handler) => handler.name).join(", "))}</span>
            <span className="push muted nowrap">{SERVICE_TYPES[service.ty]}</span>
            <Tag tone={service.revision === 1 ? "green" : "blue"}>Revision {service.revision}</Tag>
          </li>
        ))}
      </ul>
      {found.info?.map(({ message }) => (
        <Notice key={message}>{message}</Notice>
      ))}
    </>
  );
}

function RegisterDialog({ onClose }: { onClose: () => void }) {
  const navigate = useNavigate();
  const [form, setForm] = useState({
    uri: "",
    headers: "",
    percent: "",
    cloud: EMPTY_CLOUD_FORM,
    use_http_11: false,
    force: false,
    breaking: false,
  });
  const send = async (dryRun: boolean) => {
    const { uri, headers, percent, cloud, ...flags } = form;
    const options = { ...flags, ...cloudFields(uri, cloud), traffic_percent: percent.trim() || undefined };
    const address = isArn(uri) ? undefined : deploymentUri(uri);
    return register({ ...options, uri: address, additional_headers: parseHeaders(headers) }, dryRun);
  };
  const discovery = useMutation({ mutationFn: () => send(true) });
  const registration = useChange(async () => {
    const { created } = await send(false);
    navigate("/deployments");
    return created || form.force
      ? "Deployment registered"
      : "This address was registered already. Nothing has changed.";
  }, onClose);
  function edit(part: Partial<typeof form>) {
    setForm({ ...form, ...part });
    discovery.reset();
    registration.reset();
  }

  return (
    <Dialog title="Register a deployment" size="lg" onClose={onClose}>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          (discovery.data ? registration : discovery).mutate();
        }}
      >
        <TextInput
          label="Address"
          description="Where the server reaches your service, or the ARN of a Lambda function."
          placeholder="http://localhost:9080"
          data-autofocus
          required
          withAsterisk={false}
          value={form.uri}
          onChange={(event) => edit({ uri: event.currentTarget.value })}
        />
        <details>
          <summary>More options</summary>
          <div className="stack">
            {OPTIONS.map(([name, label, description]) => (
              <Checkbox
                key={name}
                label={label}
                description={description}
                checked={form[name]}
                onChange={(event) => edit({ [name]: event.currentTarget.checked })}
              />
            ))}
            <CloudOptions isLambda={isArn(form.uri)} form={form.cloud} onChange={(cloud) => edit({ cloud })} />
            <TextInput
              label="Percent of new invocations"
              description="The earlier deployment keeps the rest."
              placeholder="100"
              value={form.percent}
              onChange={(event) => edit({ percent: event.currentTarget.value })}
            />
            <CodeInput
              label="Headers for every request"
              placeholder="authorization: Bearer …"
              rows={2}
              value={form.headers}
              onText={(headers) => edit({ headers })}
            />
          </div>
        </details>
        {discovery.data && <Discovered found={discovery.data} />}
        <Problem error={discovery.error ?? registration.error} />
        <div className="row end">
          <Button variant="default" onClick={onClose}>
            Back
          </Button>
          <Button type="submit" loading={discovery.isPending || registration.isPending}>
            {discovery.data ? "Register" : "Discover services"}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

export function RegisterButton() {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <ChangeButton needs="deploy" onClick={() => setOpen(true)}>
        Register a deployment
      </ChangeButton>
      {isOpen && <RegisterDialog onClose={() => setOpen(false)} />}
    </>
  );
}
