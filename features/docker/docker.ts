/** Docker's side of the router: its calls, which come by the API's socket, and its ids and names in the list of containers. */
import type { ContainerView } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { WeaveError } from "../../base/error.ts";
import { resolveContainer } from "../../host/container.ts";
import { askDocker, dockerPid } from "../../host/docker.ts";
import type { Containers } from "../containers/attach.ts";
import { isDockers } from "../containers/owners.ts";
import { answerDocker } from "./answer.ts";
import type { DockerOverlay } from "./network-names.ts";

/** @throws API_NOT_FOUND */
export async function answerDockersCall(
  overlay: DockerOverlay,
  { call, ...request }: { readonly call: string; readonly [field: string]: unknown },
  signal: AbortSignal,
): Promise<Readonly<Record<string, unknown>>> {
  const answer = await answerDocker(call, request, overlay, signal);
  if (answer !== undefined) return { ...answer };
  throw apiError("API_NOT_FOUND", `there is no /${call}; api/openapi.yaml describes the API`, { path: call });
}

/** Without an answer by then there are no names. */
const dockerMsMax = 2_000;

/** The fields that we read from Docker's list of containers. */
interface Listed {
  readonly Id: string;
  /** `/web`, and `/other/alias` for each link to it. */
  readonly Names: readonly string[];
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly MacAddress: string }>> };
}

/** Adds Docker's names and real ids to the containers that Docker attached. Only Docker may detach those. */
export function besideDocker(containers: Containers): Containers {
  const list = async () => named(await containers.list());
  return {
    ...containers,
    list,
    async detach(text, interfaceName, network) {
      try {
        return await containers.detach(text, interfaceName, network);
      } catch (error) {
        if ((error as WeaveError).code !== "CONTAINER_UNKNOWN") throw error;
        const container = await resolveContainer(text).catch(() => undefined);
        const ours = await containers.list();
        const isNamed = ({ id }: ContainerView, at: number) => id === container?.id && id !== ours[at]?.id;
        if (container === undefined || !(await named(ours)).some(isNamed)) throw error;
        const reason = `Docker put ${text} on the mesh, and takes it off: docker network disconnect`;
        throw apiError("DETACH_REFUSED", reason, { container: container.id });
      }
    },
  };
}

async function named(containers: readonly ContainerView[]): Promise<readonly ContainerView[]> {
  if (!containers.some(({ id }) => isDockers({ container: id }) || isRuntimeId(id))) return containers;
  const listed = await listContainers();
  if (listed === undefined) return containers;
  const byId = new Map(listed.map((one) => [one.Id, one]));
  const byMac = new Map(
    listed.flatMap((one) => Object.values(one.NetworkSettings.Networks).map(({ MacAddress: mac }) => [mac, one])),
  );
  return containers.map((one) => {
    const found = isDockers({ container: one.id }) && one.mac !== null ? byMac.get(one.mac) : byId.get(one.id);
    const name = found?.Names.find((text) => text.lastIndexOf("/") === 0)?.slice(1);
    return { ...one, id: found?.Id ?? one.id, ...(name !== undefined && { name }) };
  });
}

/** Whether one of these containers is Docker's. Also true if Docker runs, and does not answer. */
export async function includesDockers(ids: readonly string[]): Promise<boolean> {
  if (ids.some((container) => isDockers({ container }))) return true;
  if (!ids.some(isRuntimeId) || dockerPid() === undefined) return false;
  return (await listContainers())?.some(({ Id }) => ids.includes(Id)) ?? true;
}

/** The running containers. Undefined: Docker does not answer. */
async function listContainers(): Promise<readonly Listed[] | undefined> {
  const answer = await askDocker("/containers/json", { timeoutMs: dockerMsMax });
  return answer?.status === 200 ? (JSON.parse(answer.text) as readonly Listed[]) : undefined;
}

/** Docker, podman and containerd all have ids of this form: only Docker knows which are its own. */
const isRuntimeId = (id: string) => /^[0-9a-f]{64}$/.test(id);
