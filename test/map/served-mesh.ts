/** Serves an example by the router's own server, so that the page cannot tell it from a real one. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { MapServer } from "../../router/map/map-server.ts";
import type { MeshAnswers } from "./example-mesh.ts";

export interface ServedMesh {
  link(): Promise<string>;
  /** Also removes its files. */
  end(): void;
}

export function serveMesh(answers: () => MeshAnswers): ServedMesh {
  const { members, routes } = answers();
  const handlers = {
    "GET /v1/map": () => answers().map,
    "GET /v1/services": () => answers().services,
    "GET /v1/members": () => members,
    "GET /v1/routes": () => ({ mode: null, routes, approvals: [], uses: [], accepted: [], exported: [] }),
  };
  const directory = mkdtempSync(`${tmpdir()}/weave-map-`);
  const options = { port: 0, self: "02:00:00:00:00:00", keyFile: `${directory}/map.key` };
  const server = new MapServer(options, handlers, (error) => {
    throw error;
  });
  return {
    link: async () => (await server.link()).url,
    end() {
      server.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
