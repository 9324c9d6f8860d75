/** The tests' API server as a program: `program.ts HOST PORT [KEY CERT]` (for HTTPS). Prints `ready` when it listens. */
import { readFileSync } from "node:fs";
import { startApiServer } from "./api-server.ts";

const [host = "127.0.0.1", port = "0", ...files] = process.argv.slice(2);
const [key, cert] = files.map((file) => readFileSync(file, "utf8"));
const identity = key === undefined || cert === undefined ? {} : { identity: { key, cert } };
const { url } = await startApiServer({ host, port: Number(port), ...identity });
process.stdout.write(`ready ${url} pid=${process.pid}\n`);
