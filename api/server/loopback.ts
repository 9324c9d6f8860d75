/** Shared code of the servers that listen on TCP loopback, where every local user and web page can send requests. */

import { once } from "node:events";
import type { RequestListener, Server } from "node:http";
import type { Server as TcpServer } from "node:net";
import type { Endpoint } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { isIp } from "../../base/ip.ts";

/**
 * Whether a request's `Host` header is an IP address or `localhost`. This defeats DNS rebinding: a web page whose name
 * was made to resolve to loopback sends that name as `Host`, and its browser would let it read the response.
 */
export function isAskedByAddress(host: string | undefined): boolean {
  const name = (host ?? "").replace(/:\d+$/, "");
  return name === "" || name === "localhost" || isIp(name.replace(/^\[|\]$/g, ""));
}

/**
 * Closes a connection that sends a request before it has the previous response. No browser or monitor does that, and
 * Node would start the work for thousands of such requests at once.
 */
export function withoutPipelining(listener: RequestListener): RequestListener {
  return (request, response) => {
    // A response gets its socket only after the earlier responses have been sent.
    if (response.socket === null) request.socket.destroy();
    else listener(request, response);
  };
}

/** Makes the server listen on a TCP endpoint. @throws the system's error if it cannot listen */
export async function listenAt(server: TcpServer, { host, port }: Endpoint): Promise<void> {
  await once(server.listen({ host, port, exclusive: true }), "listening");
  // A failed accept (no memory, too many files) must not end the router. The client retries.
  server.on("error", () => ignoreError("loopback-accept-failed"));
}

export function closeNow(server: Server): void {
  server.close();
  server.closeAllConnections();
}
