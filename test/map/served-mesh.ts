/** Serves a generated mesh by the router's own server, so that the page cannot tell it from a real one. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { serveMap } from "../../router/map/map-server.ts";
import {
  generatedEvents,
  generatedFlows,
  generatedMembers,
  generatedMesh,
  type MeshQuestion,
} from "./generated-mesh.ts";

export interface ServedMesh {
  link(): string;
  /** Also removes its files. */
  end(): void;
}

export async function serveGenerated(size: Omit<MeshQuestion, "time">): Promise<ServedMesh> {
  const now = () => ({ ...size, time: Date.now() });
  const handlers = {
    "GET /v1/map": () => generatedMesh(now()),
    "GET /v1/members": () => generatedMembers(now()),
    "GET /v1/flows": () => generatedFlows(now()),
    "GET /v1/events/past": () => generatedEvents(now()),
    "GET /v1/events": () => () => () => {},
  };
  const folder = mkdtempSync(`${tmpdir()}/weave-map-`);
  const options = { port: 0, self: "02:00:00:00:00:00", keyFile: `${folder}/map.key` };
  const server = await serveMap(options, handlers, (error) => {
    throw error;
  });
  return {
    link: () => server.link().url,
    end() {
      server.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
