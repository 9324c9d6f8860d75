/**
 * BPF programs and their maps (`native/bpf.cc`). The Makefile compiles each `native/NAME.bpf.c` to `build/NAME.bpf.o`,
 * which runs on both architectures. Nothing is pinned: programs, maps and links are descriptors, and the kernel removes
 * them when these are closed or the process ends.
 */
import { constants } from "node:os";
import { getSystemErrorMessage, getSystemErrorName } from "node:util";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { installation } from "../program.ts";

const built = `${installation}/build`;

function checked(result: number, action: string): number {
  if (result >= 0) return result;
  throw hostError("HOST_BPF_REFUSED", `cannot ${action}: ${getSystemErrorMessage(result)}`, {
    errno: getSystemErrorName(result),
  });
}

/** Returns a negative errno if the kernel refuses the object. @throws HOST_REQUIREMENT_MISSING */
function tryLoad<Names extends string>(name: string): Readonly<Record<Names, number>> | number {
  const result = loadAddon().loadBpf(built, name);
  if (result !== undefined) return result;
  const text = `cannot load ${built}/${name}.bpf.o: weave-bpf exited without replying. Reinstall weave`;
  throw hostError("HOST_REQUIREMENT_MISSING", text, { missing: "weave-bpf" });
}

/**
 * Loads `build/NAME.bpf.o`, which blocks for some milliseconds. Returns the descriptors of its programs and maps, by
 * their names in the source.
 * @throws HOST_BPF_REFUSED, HOST_REQUIREMENT_MISSING
 */
export function loadBpf<Names extends string>(name: string): Readonly<Record<Names, number>> {
  const result = tryLoad<Names>(name);
  if (typeof result === "number") checked(result, `load the BPF program ${name}`);
  return result as Record<Names, number>;
}

let injectorProgram: number | undefined;

/**
 * Opens a TAP device for injecting test frames. A frame that is written to the device arrives at the interface whose
 * index is in the frame's last four bytes. Returns the device's descriptor, or a negative errno.
 * @throws HOST_REQUIREMENT_MISSING
 */
export function openInjector(): number {
  if (injectorProgram === undefined) {
    const loaded = tryLoad<"weave_probe">("probe");
    if (typeof loaded === "number") return loaded;
    injectorProgram = loaded.weave_probe;
  }
  return loadAddon().openInjector(injectorProgram);
}

/** Adds or replaces an element of a BPF map. @throws HOST_BPF_REFUSED, also when the map is full */
export function setElement(map: number, key: Uint8Array, value: Uint8Array): void {
  checked(loadAddon().setBpfElement(map, key, value), "change a BPF map");
}

/** Reads an element of a BPF map. @throws HOST_BPF_REFUSED, also when the key is missing */
export function readElement(map: number, key: Uint8Array, valueBytes: number): Buffer {
  const value = Buffer.alloc(valueBytes);
  checked(loadAddon().readBpfElement(map, key, value), "read a BPF map");
  return value;
}

/** Deletes an element of a BPF map. A missing key is not an error. @throws HOST_BPF_REFUSED */
export function deleteElement(map: number, key: Uint8Array): void {
  const result = loadAddon().deleteBpfElement(map, key);
  if (result !== -constants.errno.ENOENT) checked(result, "change a BPF map");
}

/** BPF_XDP from linux/bpf.h, and XDP_FLAGS_DRV_MODE from linux/if_link.h. */
const xdp = { attachType: 37, driverMode: 4 };

/**
 * Attaches an XDP program in driver mode to the interface with the index `device`, until the returned descriptor is
 * closed. The kernel never replaces an XDP program that is attached already.
 * @throws HOST_BPF_REFUSED
 */
export function attachXdp(program: number, device: number): number {
  return checked(loadAddon().linkBpf(program, device, xdp.attachType, xdp.driverMode), "attach the XDP program");
}
