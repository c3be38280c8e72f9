// The console's own URLs. Keys and names are in the query, where every character can be encoded.
import { type Filter, viewQuery } from "./filter.ts";
import { findInvocationId } from "./ids.ts";
import { urlQuery } from "./quote.ts";

export const links = {
  invocations: (filter: Filter = {}) => `/invocations${viewQuery({ filter })}`,
  invocation: (id: string) => `/invocations/${encodeURIComponent(id)}`,
  service: (name: string, key?: string, scope?: string) => `/services${urlQuery({ name, key, scope })}`,
  deployment: (id: string) => `/deployments${urlQuery({ id })}`,
  state: (service: string, key?: string, scope?: string) => `/state${urlQuery({ service, key, scope })}`,
  sql: (query: string) => `/sql${urlQuery({ query })}`,
};

/** Finds the page for an id, a service's name, `Service/handler`, `Object/key` or `Object/key/handler`. Other text is a key. */
export function destinationOf(
  text: string,
  services: readonly { name: string; ty: string; handlers: { name: string }[] }[],
): string {
  const id = findInvocationId(text);
  if (id) return links.invocation(id);
  if (/^dp_1\w+$/.test(text)) return links.deployment(text);

  const [name, ...rest] = text.split("/");
  const service =
    services.find((each) => each.name === name) ??
    services.find((each) => each.name.toLowerCase() === name.toLowerCase());
  if (!service) return links.invocations({ key: text });
  if (rest.join("") === "") return links.service(service.name);
  if (service.ty === "Service") return links.invocations({ service: service.name, handler: rest.join("/") });
  const hasHandler = rest.length > 1 && service.handlers.some((handler) => handler.name === rest.at(-1));
  const handler = hasHandler ? rest.pop() : undefined;
  return links.invocations({ service: service.name, key: rest.join("/"), handler });
}
