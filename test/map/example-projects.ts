/** A mesh with Compose projects of 15 containers each, for the view by project. The figures are invented. */
import type { MapFlowView, MappedContainerView, ProtectionView } from "../../api/mesh-map.ts";
import type { ServiceView } from "../../api/services.ts";
import { exampleMesh, type MeshAnswers } from "./example-mesh.ts";

const names =
  "shop blog wiki mail chat photos billing search auth crm forum docs git ci video maps metrics tickets calendar notes".split(
    " ",
  );
/** The services of each project, with their numbers of replicas, their ports, and the services that they use. */
const services = [
  { service: "web", replicas: 5, port: 8_080, uses: ["api"] },
  { service: "api", replicas: 4, port: 3_000, uses: ["db", "cache"] },
  { service: "worker", replicas: 4, port: 9_000, uses: ["db"] },
  { service: "cache", replicas: 1, port: 6_379, uses: [] },
  { service: "db", replicas: 1, port: 5_432, uses: [] },
];
/** A text that a hostile host could send. */
export const markup = `<img src=x onerror="alert(1)">`;

/**
 * Each project's `api` uses that of the first project, `shop`, and its `worker` that of the previous project. No policy
 * protects a `cache`, or anything in every fourth project. `blog/worker` is refused by `shop/db`, and one replica of
 * `shop/api` is unhealthy. `shop` has 12 finished jobs. The fourth host, which is down, has one replica of `blog/web`.
 */
export function exampleProjects(projects: number): MeshAnswers {
  const { map, ...rest } = exampleMesh(6);
  const all = names.slice(0, projects).flatMap(containersOf);
  const replicasOf = (project: string | undefined, service: string) =>
    all.filter(({ container: { workload } }) => workload?.project === project && workload?.service === service);
  const endOf = ({ container: { name, addresses, workload }, host }: (typeof all)[number]) =>
    ({ type: "container", name, address: addresses[0] ?? null, host: map.hosts[host]?.id ?? null, workload }) as const;
  const flowsOf = (clients: typeof all, project: string | undefined, service: string): MapFlowView[] =>
    clients.flatMap((client, at) => {
      const servers = replicasOf(project, service);
      const server = servers[at % servers.length];
      if (server === undefined) return [];
      const policies = server.container.protection?.ingress ?? [];
      const port = services.find((candidate) => candidate.service === service)?.port ?? null;
      const traffic = { protocol: "tcp", port, bytesOut: 1_000, bytesIn: 9_000, lastMs: 2_000 };
      const verdict = "allowed";
      return { from: endOf(client), to: endOf(server), ...traffic, verdict, policies };
    });
  const usual = names.flatMap((project, at) => [
    ...services.flatMap(({ service, uses }) =>
      uses.flatMap((used) => flowsOf(replicasOf(project, service), project, used)),
    ),
    ...(at === 0 ? [] : flowsOf(replicasOf(project, "api"), "shop", "api")),
    ...flowsOf(replicasOf(project, "worker"), names[at - 1], "api"),
  ]);
  const refused = flowsOf(replicasOf("blog", "worker"), "shop", "db").map(
    (flow): MapFlowView => ({ ...flow, verdict: "denied", bytesIn: 0 }),
  );
  const job = flowsOf(replicasOf("shop", "worker"), "shop", "db")[0] as MapFlowView;
  const jobs = Array.from({ length: 12 }, (_, at) => ({
    ...job,
    from: { ...job.from, name: at === 0 ? markup : `shop-worker-run-${at}` },
  }));
  const hosts = map.hosts.map((host, at) => ({
    ...host,
    warnings: [],
    published: [],
    containers: all.filter((placed) => placed.host === at).map(({ container }) => container),
  }));
  const api: ServiceView = {
    name: "api",
    dnsName: "api.weave.internal",
    network: "weave",
    address: "10.48.0.7",
    health: "degraded",
    retired: false,
    replicas: replicasOf("shop", "api").map(({ host, container: { id, addresses, health } }) => ({
      id,
      container: id,
      host: { id: hosts[host]?.id ?? "", name: "" },
      addresses,
      state: health === "ok" ? "ready" : "unhealthy",
    })),
  };
  const stopped: ServiceView = { ...api, name: "mail", dnsName: "mail.weave.internal", health: "down", replicas: [] };
  return { ...rest, services: [api, stopped], map: { ...map, hosts, flows: [...usual, ...refused, ...jobs] } };
}

function containersOf(project: string, number: number) {
  return services.flatMap(({ service, replicas }, index) =>
    Array.from({ length: replicas }, (_, at) => {
      const name = `${project}-${service}-${at + 1}`;
      const host = name === "blog-web-5" ? 3 : ([0, 1, 2, 4, 5][(number + index + (at % 3)) % 5] ?? 0);
      const isOpen = service === "cache" || number % 4 === 3;
      const state = isOpen ? "unprotected" : "protected";
      const protection: ProtectionView = {
        state: host === 3 ? "unknown" : state,
        ingress: isOpen ? [] : [`${project}/${service}`],
        egress: [],
        openPorts: service === "web" ? ["tcp/8080"] : [],
        ownNetworks: [],
      };
      const health = name === "shop-api-2" ? "unhealthy" : "ok";
      const container: MappedContainerView = {
        id: name,
        name,
        addresses: [`10.32.${number}.${10 * index + at + 1}`],
        networks: ["weave"],
        names: [`${service}.weave.internal`],
        health: host === 3 ? "unknown" : health,
        bytesIn: 9_000,
        bytesOut: 1_000,
        workload: { kind: "compose", project, service },
        protection,
      };
      return { host, container };
    }),
  );
}
