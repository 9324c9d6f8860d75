/**
 * The BPF objects that decide access, with their sources in host/native and their trials
 * (docs/design/access-tests.md#bpf-trials).
 */
import { floodFilterTrials } from "../datapath/flood-filter/testing/xdp-trials.ts";
import { checksumGuardTrials, gateTrials } from "../host/testing/gate-trials.ts";

export const bpfObjects = [
  { name: "gate", sources: ["gate.bpf.c", "gate.bpf.h"], trials: gateTrials },
  { name: "checksum-guard", sources: ["checksum-guard.bpf.c"], trials: checksumGuardTrials },
  { name: "flood-filter", sources: ["flood-filter.bpf.c"], trials: floodFilterTrials },
] as const;
