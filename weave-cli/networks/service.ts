/** `weave service ...`. */
import { WeaveClient } from "../../api/client.ts";
import { apiError } from "../../api/error.ts";
import type { ServiceView } from "../../api/services.ts";
import { note, print } from "../output.ts";
import { findService, isListed, servicesText, serviceText } from "./services-text.ts";

export interface ServiceOptions {
  readonly json?: boolean;
  readonly network?: string;
}

/** @throws NETWORK_UNKNOWN */
export async function list({ json = false, network }: ServiceOptions): Promise<void> {
  const services = (await servicesOn(network)).filter(isListed);
  print({ json }, services, servicesText);
  if (json) return;
  for (const { name, problem } of services)
    if (problem !== undefined) note(`weave: warning: ${name} has no address, because ${problem}`);
}

/** @throws NETWORK_UNKNOWN, and as `findService` */
export async function show(name: string, { json = false, network }: ServiceOptions): Promise<void> {
  print({ json }, findService(await servicesOn(network), name), serviceText);
}

async function servicesOn(network: string | undefined): Promise<readonly ServiceView[]> {
  const client = new WeaveClient();
  const all = await client.call("GET /v1/services");
  if (network === undefined) return all;
  const services = all.filter((service) => service.network === network);
  if (services.length > 0 || (await client.call("GET /v1/networks")).some(({ name }) => name === network))
    return services;
  throw apiError("NETWORK_UNKNOWN", `unknown network "${network}". Run weave network ls to list networks`, { network });
}
