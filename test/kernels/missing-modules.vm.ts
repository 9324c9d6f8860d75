/** A kernel without some of its modules: their files are moved away before anything loads them. The virtual machine itself is the host. */
import { globSync, renameSync } from "node:fs";
import { expect, test } from "vitest";
import { WeaveClient } from "../../api/client.ts";
import { run } from "../../host/run.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import type { DoctorView } from "../../weave-cli/doctor/doctor.ts";

// Written out, so that a mistake in weave's own table shows.
const required = {
  tun: "TUN",
  veth: "VETH",
  bridge: "BRIDGE",
  nft_objref: "NFT_OBJREF",
  nft_ct: "NFT_CT",
  nft_fib_inet: "NFT_FIB_INET",
  nft_reject_inet: "NFT_REJECT_INET",
  nft_limit: "NFT_LIMIT",
  nft_nat: "NFT_NAT",
};
const optional = {
  br_netfilter: "BRIDGE_NETFILTER",
  nf_conntrack_netlink: "NF_CT_NETLINK",
  nft_masq: "NFT_MASQ",
  nft_numgen: "NFT_NUMGEN",
  nft_socket: "NFT_SOCKET",
  nft_fwd_netdev: "NFT_FWD_NETDEV",
  vxlan: "VXLAN",
  ipip: "NET_IPIP",
  cls_bpf: "NET_CLS_BPF",
};

if (process.env["VM"] === undefined) throw new Error("this file removes kernel modules: use ./test/run --kernels");
const files = globSync("/lib/modules/**/*.ko");

/** The modules come back when the result is disposed of. */
function remove(modules: object): Disposable {
  const chosen = files.filter((file) => Object.keys(modules).some((module) => file.endsWith(`/${module}.ko`)));
  for (const file of chosen) renameSync(file, `${file}.away`);
  return {
    [Symbol.dispose]() {
      for (const file of chosen) renameSync(`${file}.away`, file);
    },
  };
}

const weave = (status: number, ...words: string[]) =>
  run("weave", words, { acceptStatus: [status], timeoutMs: 120_000 });
const lacking = (text: string) =>
  Array.from(text.matchAll(/the kernel is missing (?:CONFIG_)?(\w+).*?, so \w/g), ([, name]) => name);

async function lackingForDoctor(level: string) {
  const { findings } = JSON.parse((await weave(1, "doctor", "--json")).stdout) as DoctorView;
  return findings.flatMap((one) => (one.code === "kernel" && one.level === level ? lacking(one.what) : []));
}

remove(optional);

test("without nftables, doctor names it and not each of its parts", async () => {
  using _removed = remove({ ...required, nf_tables: "" });
  expect(await lackingForDoctor("fail")).toEqual(["TUN", "VETH", "BRIDGE", "NF_TABLES_INET"]);
});

test("launch names all required options at once, and changes nothing", async () => {
  using _removed = remove(required);
  const { stderr } = await weave(9, "launch");
  expect(lacking(stderr)).toEqual(Object.values(required));
  expect((await run("sh", ["-c", "ip link; nft list tables"])).stdout).not.toContain("weave");
});

test("without all optional modules, launch names each loss and containers talk", async () => {
  const { stderr } = await weave(0, "launch");
  expect(lacking(stderr)).toEqual(Object.values(optional));
  expect(stderr).toContain("CONFIG_VXLAN (module vxlan), so the fast path is unavailable");
  // With --foreground, the log is all that a user sees.
  expect(lacking((await weave(0, "logs")).stdout)).toEqual(expect.arrayContaining(Object.values(optional)));
  const [client, server] = [await scratchNamespace("client"), await scratchNamespace("server")];
  for (const { path } of [client, server]) await new WeaveClient().call("POST /v1/containers", { container: path });
  const [, address = ""] = /inet ([\d.]+)/.exec((await server.run("ip", "address", "show", "ethwe")).stdout) ?? [];
  expect(await client.run("ping", "-c1", "-w10", address)).toMatchObject({ status: 0 });
});

test("doctor names the same options", async () => {
  expect(await lackingForDoctor("ok")).toEqual(Object.values(optional));
});
