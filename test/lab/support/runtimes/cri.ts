/**
 * A client of the container runtime interface, as kubelet is one: unary gRPC calls (HTTP/2, a message behind five bytes) on
 * containerd's socket, with the messages of `cri.proto`.
 */
import { connect } from "node:http2";
import { createConnection } from "node:net";
import { fileURLToPath } from "node:url";
import protobuf from "protobufjs";

const messages = protobuf.loadSync(fileURLToPath(new URL("cri.proto", import.meta.url)));
const callMsMax = 110_000;

/** The CRI's names, as protobufjs shows them. */
export interface PodConfig {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly namespace: string;
    readonly attempt: number;
  };
  readonly hostname: string;
  readonly logDirectory: string;
  readonly portMappings: readonly { readonly containerPort: number; readonly hostPort: number }[];
  readonly linux: object;
}

export class CriClient {
  readonly #socket: string;

  constructor(socket: string) {
    this.#socket = socket;
  }

  /** Calls `method` of the runtime service. @throws with the runtime's own words */
  call<Answer>(method: string, request: object): Promise<Answer> {
    const [asked, answered] = ["Request", "Response"].map((kind) => messages.lookupType(`runtime.v1.${method}${kind}`));
    const payload = Buffer.from(asked!.encode(asked!.fromObject(request)).finish());
    const head = Buffer.alloc(5);
    head.writeUInt32BE(payload.length, 1);
    const session = connect("http://localhost", { createConnection: () => createConnection(this.#socket) });
    return new Promise<Answer>((resolve, reject) => {
      session.on("error", reject);
      const stream = session.request({
        ":method": "POST",
        ":path": `/runtime.v1.RuntimeService/${method}`,
        "content-type": "application/grpc",
        te: "trailers",
      });
      stream.setTimeout(callMsMax, () => reject(new Error(`${method}: no answer in ${callMsMax} ms`)));
      const chunks: Buffer[] = [];
      let outcome: Readonly<Record<string, unknown>> = {};
      stream.on("response", (headers) => (outcome = headers));
      stream.on("trailers", (headers) => (outcome = headers));
      stream.on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("error", reject);
      stream.on("end", () => {
        const { "grpc-status": status, "grpc-message": message } = outcome;
        if (status !== "0") return reject(new Error(`${method}: ${decodeURIComponent(String(message))}`));
        const decoded = answered!.decode(Buffer.concat(chunks).subarray(5));
        return resolve(answered!.toObject(decoded, { longs: Number, defaults: true }) as Answer);
      });
      stream.end(Buffer.concat([head, payload]));
    }).finally(() => session.close());
  }

  async runPod(config: PodConfig): Promise<string> {
    return (await this.call<{ podSandboxId: string }>("RunPodSandbox", { config })).podSandboxId;
  }

  /** Ids of all that it knows, whether they run or not. */
  async pods(): Promise<readonly string[]> {
    const { items } = await this.call<{ items: readonly { id: string }[] }>("ListPodSandbox", {});
    return items.map(({ id }) => id);
  }

  /** As kubelet does: two calls, and so two DELs. */
  async removePod(podSandboxId: string): Promise<void> {
    await this.call("StopPodSandbox", { podSandboxId });
    await this.call("RemovePodSandbox", { podSandboxId });
  }

  /** The pod's addresses, IPv4 first. */
  async addressesOf(podSandboxId: string): Promise<readonly string[]> {
    interface Status {
      readonly status: { readonly network: { readonly ip: string; readonly additionalIps: readonly { ip: string }[] } };
    }
    const { status } = await this.call<Status>("PodSandboxStatus", { podSandboxId });
    return [status.network.ip, ...status.network.additionalIps.map(({ ip }) => ip)];
  }

  /** Starts a container in the pod, and returns a function that runs a shell command in it. */
  async startContainer(
    podSandboxId: string,
    sandboxConfig: PodConfig,
    image: string,
  ): Promise<(line: string) => Promise<{ readonly status: number; readonly text: string }>> {
    const config = {
      metadata: { name: "c" },
      image: { image },
      command: ["/bin/sleep", "infinity"],
      logPath: "c.log",
      linux: {},
    };
    const request = { podSandboxId, config, sandboxConfig };
    const { containerId } = await this.call<{ containerId: string }>("CreateContainer", request);
    await this.call("StartContainer", { containerId });
    return async (line) => {
      interface Output {
        readonly stdout: Buffer;
        readonly stderr: Buffer;
        readonly exitCode: number;
      }
      const cmd = ["/bin/sh", "-c", line];
      const { stdout, stderr, exitCode } = await this.call<Output>("ExecSync", { containerId, cmd, timeout: 60 });
      return { status: exitCode, text: `${stdout.toString()}${stderr.toString()}` };
    };
  }
}
