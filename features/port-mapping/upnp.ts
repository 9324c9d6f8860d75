/**
 * A client of UPnP's Internet Gateway Device, versions 1 and 2. HTTP requests go only to the gateway's own address, and
 * follow no redirects.
 */
import { type IncomingMessage, request } from "node:http";
import { wholeText } from "../../base/streams.ts";
import { ask, type Gateway, type GatewayPath, leaseSeconds, type Transport } from "./gateway.ts";

const ssdp = { host: "239.255.255.250", port: 1900 };
const answerBytesMax = 65_536;
const timeoutMs = 4_000;
const serviceTypes = /^urn:schemas-upnp-org:service:WAN(IP|PPP)Connection:[12]$/;
const faults = { notAuthorized: 606, portTaken: 718, onlyPermanent: 725 };

/**
 * Discovers the gateway by SSDP and returns a UPnP client, or undefined if the gateway does not answer.
 * @throws an error whose message completes the sentence "the gateway ..."
 */
export async function findUpnp(path: GatewayPath): Promise<Gateway | undefined> {
  const device = "urn:schemas-upnp-org:device:InternetGatewayDevice:1";
  const bytes = `M-SEARCH * HTTP/1.1\r\nHOST: ${ssdp.host}:${ssdp.port}\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ${device}\r\n\r\n`;
  // The unicast search also opens this host's stateful firewall for the response to the multicast search.
  const queries = [path.gateway, ssdp.host].map((host) => ({ bytes, host, port: ssdp.port }));
  const found = await ask(path, queries, (answer) => answer.includes("InternetGatewayDevice"));
  if (!found) return undefined;
  const location = urlOn(path, /^location: *(\S+)/im.exec(found.toString())?.[1]);
  const { text } = await fetchText(location);
  const services = text.split("<service>").filter((service) => serviceTypes.test(field(service, "serviceType") ?? ""));
  // A DSL router lists both an IP and a PPP connection. Take the service that has an external address.
  for (const service of services.slice(0, 3)) {
    const url = urlOn(path, field(service, "controlURL"), field(text, "URLBase") || location.href);
    const call = callerOf(url, field(service, "serviceType") ?? "");
    if (!["", "0.0.0.0"].includes(await externalAddress(call))) return gatewayOf(path, call);
  }
  throw new Error(services.length > 0 ? "has no public address" : "does not advertise a port mapping service");
}

/**
 * Calls a SOAP action of the gateway. `fault` is 0 on success, and otherwise the UPnP error code or the HTTP status.
 */
type Call = (
  action: string,
  values: Readonly<Record<string, string | number>>,
) => Promise<{ fault: number; text: string }>;

async function externalAddress(call: Call): Promise<string> {
  return field((await call("GetExternalIPAddress", {})).text, "NewExternalIPAddress") ?? "";
}

function gatewayOf(path: GatewayPath, call: Call): Gateway {
  const keyOf = (transport: Transport, port: number) => ({ remoteHost: "", externalPort: port, protocol: transport });
  const inside = { internalPort: path.port, internalClient: path.local, enabled: 1, portMappingDescription: "weave" };
  const isOurs = async (transport: Transport, port: number) => {
    const { text } = await call("GetSpecificPortMappingEntry", keyOf(transport, port));
    return field(text, "NewInternalClient") === path.local && Number(field(text, "NewInternalPort")) === path.port;
  };
  return {
    protocol: "UPnP",
    async map(transport, port) {
      const host = await externalAddress(call);
      const add = (leaseDuration: number) =>
        call("AddPortMapping", { ...keyOf(transport, port), ...inside, leaseDuration });
      const first = await add(leaseSeconds);
      const { fault } = first.fault === faults.onlyPermanent ? await add(0) : first;
      // A gateway may report the renewal of our own mapping as a conflict. Choosing another port each time would fill
      // the gateway's table, and break invitation tokens, which contain the port.
      if (fault === faults.portTaken && (await isOurs(transport, port))) return { host, port };
      if (fault === faults.portTaken || fault === faults.notAuthorized) return undefined;
      if (fault !== 0) throw new Error(`rejected the mapping with code ${fault}`);
      return { host, port };
    },
    unmap: (transport, port) => call("DeletePortMapping", keyOf(transport, port)),
  };
}

function callerOf(url: URL, service: string): Call {
  const soap = "http://schemas.xmlsoap.org/soap";
  return async (action, values) => {
    const elements = Object.entries(values).map(([key, value]) => {
      const name = `New${key.charAt(0).toUpperCase()}${key.slice(1)}`;
      return `<${name}>${value}</${name}>`;
    });
    const call = `<u:${action} xmlns:u="${service}">${elements.join("")}</u:${action}>`;
    const body = `<?xml version="1.0"?><s:Envelope xmlns:s="${soap}/envelope/" s:encodingStyle="${soap}/encoding/"><s:Body>${call}</s:Body></s:Envelope>`;
    const { status, text } = await fetchText(url, { action: `"${service}#${action}"`, body });
    return { fault: status === 200 ? 0 : Number(field(text, "errorCode")) || status, text };
  };
}

/** The text of the first XML element with this name. */
function field(xml: string, name: string): string | undefined {
  return new RegExp(`<(?:\\w{1,16}:)?${name}(?: [^<>]*)?>([^<]*)<`).exec(xml)?.[1]?.trim().replaceAll("&amp;", "&");
}

function urlOn({ gateway }: GatewayPath, text = "", base?: string): URL {
  const url = URL.parse(text, base);
  if (url?.protocol !== "http:") throw new Error("sent an invalid response");
  if (url.hostname !== gateway) throw new Error(`points to a different machine, ${url.hostname.slice(0, 64)}`);
  return url;
}

async function fetchText(url: URL, post?: { readonly action: string; readonly body: string }) {
  try {
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { method: post ? "POST" : "GET", agent: false, signal: AbortSignal.timeout(timeoutMs) };
      const sent = request(url, options, resolve).on("error", reject);
      if (post) sent.setHeader("Content-Type", 'text/xml; charset="utf-8"').setHeader("SOAPAction", post.action);
      sent.end(post?.body);
    });
    return { status: answer.statusCode || 500, text: await wholeText(answer.setEncoding("utf8"), answerBytesMax) };
  } catch (cause) {
    throw new Error(`did not send a valid HTTP response (${(cause as Error).message})`, { cause });
  }
}
