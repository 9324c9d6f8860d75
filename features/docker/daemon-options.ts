/** Reads the options and files of a running dockerd, which its API does not report. */
import { type Fields, isFields, parseJson } from "../../base/fields.ts";
import { readText } from "../../host/text-file.ts";

/** The values of an option, from the command line and the configuration file. */
export function optionOfDaemon(pid: number | undefined, name: string): readonly unknown[] {
  const words = (readText(`/proc/${pid}/cmdline`) ?? "").split(/[\0=]/);
  const valuesOf = (flag: string) =>
    words.filter((_, at) => words[at - 1] === `--${flag}`).flatMap((list) => list.split(","));
  const [file = "/etc/docker/daemon.json"] = valuesOf("config-file");
  return [valuesOf(name), fileOfDaemon(pid, file)[name] ?? []].flat();
}

/** A JSON file in the daemon's file system. Empty if it cannot be read. */
export function fileOfDaemon(pid: number | undefined, path: string): Fields {
  const parsed = parseJson(readText(`/proc/${pid}/root${path}`) ?? "");
  return isFields(parsed) ? parsed : {};
}
