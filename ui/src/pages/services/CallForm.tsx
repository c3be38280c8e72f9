import { Button, NativeSelect, SegmentedControl, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { Link, useSearchParams } from "react-router";
import { callHandler, type CallResult } from "../../api/ingress.ts";
import type { Handler, Service } from "../../api/registry.ts";
import { ChangeButton } from "../../components/actions.tsx";
import { CodeInput } from "../../components/inputs.tsx";
import { Card, Notice, Problem } from "../../components/layout.tsx";
import { Payload } from "../../components/Payload.tsx";
import { Tag } from "../../components/values.tsx";
import { exampleOf } from "../../model/example.ts";
import { formatDuration } from "../../model/format.ts";
import { links } from "../../model/links.ts";
import { isJson } from "../../model/payload.ts";

/** The description is a content type, which may have a wildcard, or the name of a JSON schema. */
const contentTypeOf = ({ input_description: description }: Handler) =>
  /^[\w.+-]+\/[\w.+-]+$/.test(description)
    ? description
    : description.includes("*")
      ? "text/plain"
      : "application/json";

const exampleBody = ({ input_json_schema: schema }: Handler) => {
  const example = exampleOf(schema);
  return example === null ? "" : JSON.stringify(example, null, 2);
};

function Result({ result }: { result: CallResult }) {
  return (
    <div className="stack tight" role="status" aria-label="Response">
      <div className="row">
        <Tag tone={result.status < 300 ? "green" : "red"}>Status {result.status}</Tag>
        <span className="muted">{formatDuration(result.took)}</span>
        {result.invocationId && (
          <Link className="push" to={links.invocation(result.invocationId)}>
            Open the invocation
          </Link>
        )}
      </div>
      <Payload bytes={result.body} label="the response" />
    </div>
  );
}

export function CallForm({ service }: { service: Service }) {
  const [params] = useSearchParams();
  const [handlerName, setHandlerName] = useState<string>();
  const handler = service.handlers.find((each) => each.name === handlerName) ?? service.handlers[0];
  const [key, setKey] = useState(params.get("key") ?? "");
  const [edited, setEdited] = useState<ReadonlyMap<string, { body?: string; contentType?: string }>>(new Map());
  const { body = exampleBody(handler), contentType = contentTypeOf(handler) } = edited.get(handler.name) ?? {};
  const edit = (part: { body?: string; contentType?: string }) =>
    setEdited(new Map(edited).set(handler.name, { ...edited.get(handler.name), ...part }));
  const [idempotencyKey, setIdempotencyKey] = useState("");
  const [scope, setScope] = useState(params.get("scope") ?? "");
  const [limitKey, setLimitKey] = useState("");
  const [mode, setMode] = useState("Call");
  const [delay, setDelay] = useState("");

  const abort = useRef<AbortController>(undefined);
  useEffect(() => () => abort.current?.abort(), []);
  const call = useMutation({
    mutationFn: () => {
      abort.current = new AbortController();
      const target = { service: service.name, key: service.ty === "Service" ? null : key, handler: handler.name };
      const request = {
        target,
        body,
        contentType,
        idempotencyKey: idempotencyKey.trim(),
        scope: scope.trim(),
        limitKey: scope.trim() && limitKey.trim(),
        delay: mode === "Send" ? delay.trim() : undefined,
      };
      return callHandler(request, abort.current.signal);
    },
  });

  return (
    <Card title="Call a handler">
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (!call.isPending) call.mutate();
        }}
      >
        <div className="fields">
          <NativeSelect
            label="Handler"
            data={service.handlers.map((each) => each.name)}
            value={handler.name}
            onChange={(event) => setHandlerName(event.currentTarget.value)}
          />
          {service.ty !== "Service" && (
            <TextInput
              label="Key"
              required
              withAsterisk={false}
              autoComplete="off"
              value={key}
              onChange={(event) => setKey(event.currentTarget.value)}
            />
          )}
          <TextInput
            label="Scope"
            placeholder="None"
            autoComplete="off"
            value={scope}
            onChange={(event) => setScope(event.currentTarget.value)}
          />
          {scope.trim() && (
            <TextInput
              label="Limit key"
              placeholder="None"
              autoComplete="off"
              value={limitKey}
              onChange={(event) => setLimitKey(event.currentTarget.value)}
            />
          )}
        </div>
        <CodeInput
          label="Body"
          placeholder="None"
          rows={6}
          value={body}
          onText={(text) => edit({ body: text })}
          error={
            contentType.includes("json") &&
            body !== "" &&
            !isJson(body) &&
            "This is not valid JSON. Put text in double quotes."
          }
        />
        <div className="fields">
          <TextInput
            label="Content type"
            value={contentType}
            onChange={(event) => edit({ contentType: event.currentTarget.value })}
          />
          <TextInput
            label="Idempotency key"
            placeholder="None"
            autoComplete="off"
            value={idempotencyKey}
            onChange={(event) => setIdempotencyKey(event.currentTarget.value)}
          />
          {mode === "Send" && (
            <TextInput
              label="Delay"
              placeholder="None, or such as 10s"
              value={delay}
              onChange={(event) => setDelay(event.currentTarget.value)}
            />
          )}
        </div>
        {!handler.public && <Notice>This handler is private, so the ingress refuses calls to it.</Notice>}
        <div className="row">
          <SegmentedControl
            size="xs"
            aria-label="Mode"
            data={[
              { value: "Call", label: "Wait for the result" },
              { value: "Send", label: "Do not wait" },
            ]}
            value={mode}
            onChange={setMode}
          />
          <span className="push" />
          {call.isPending && (
            <Button variant="default" onClick={() => abort.current?.abort()}>
              Stop waiting
            </Button>
          )}
          <ChangeButton needs="admin" type="submit" loading={call.isPending}>
            {mode}
          </ChangeButton>
        </div>
        {call.error?.name === "AbortError" ? (
          <Notice tone="blue">The invocation continues. It is listed below.</Notice>
        ) : (
          <Problem error={call.error} />
        )}
        {call.data && <Result result={call.data} />}
      </form>
    </Card>
  );
}
