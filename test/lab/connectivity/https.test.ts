/**
 * docs/guides/https.md with real nginx and squid. h1 is public. h2 and h3 have no default route and no DNS, and reach only squid on h5, which
 * permits the user robot only port 443. h4 is an ordinary host behind a NAT.
 */
import { chmodSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { pathTo } from "../../../api/host-path.ts";
import type { DatapathPeerView } from "../../../api/status.ts";
import { issueCertificate } from "../../../mesh/testing/certificates.ts";
import { withMeshDns } from "../../../weave-cli/lab/exec.ts";
import { blocksOf } from "../../markdown.ts";
import { type LabProgram, meshLab, until } from "../support/mesh-lab.ts";
import { stepsOn } from "../support/steps.ts";
import { unpacked } from "../support/unpacked.ts";

const lab = meshLab({ hosts: 5, words: ["--nat=h4=port-restricted"] });
const directory = mkdtempSync("/tmp/weave-https-");
const front = "tls://mesh.example.com:443";
const proxy = "http://robot:s3cret%40%2Fx@10.99.0.5:3128";
const { sh, connectionOf: connection } = stepsOn(lab);
const eventually = (host: string, command: string) =>
  expect.poll(() => sh(host, `weave ${command} || true`), { timeout: 60_000, interval: 500 });
let nginx: LabProgram;
let token = "";

function writeConfigurations(): void {
  const guide = blocksOf(readFileSync(new URL("../../../docs/guides/https.md", import.meta.url), "utf8"));
  const [stream, site] = guide.filter(({ language }) => language === "nginx").map(({ text }) => text);
  writeFileSync(
    `${directory}/nginx.conf`,
    `load_module ${unpacked}/usr/lib/nginx/modules/ngx_stream_module.so;
    daemon off; pid ${directory}/nginx.pid; events { worker_connections 768; }
    http { access_log off; server { ${site}
      ssl_certificate fullchain.pem; ssl_certificate_key privkey.pem; return 200 "site for $remote_addr"; } }
    ${stream?.replace("stream {", `stream { log_format names $ssl_preread_server_name; access_log ${directory}/names names;`)}`,
  );
  writeFileSync(`${directory}/hosts`, "10.99.0.1 mesh.example.com\n");
  mkdirSync(`${directory}/empty`);
  writeFileSync(
    `${directory}/squid.conf`,
    `http_port 3128
    auth_param basic program ${directory}/basic_ncsa_auth ${directory}/users
    acl staff proxy_auth REQUIRED
    acl https port 443
    acl anywhere proxy_auth operator
    http_access allow CONNECT anywhere
    http_access allow CONNECT https staff
    http_access deny all
    hosts_file ${directory}/hosts
    dns_nameservers 127.0.0.1
    visible_hostname proxy
    mime_table /dev/null
    icon_directory ${directory}/empty
    error_directory ${directory}/empty
    unlinkd_program /bin/true
    logfile_daemon /bin/true
    pinger_enable off
    pid_filename none
    access_log none
    cache_log /dev/null
    max_filedescriptors 1024
    shutdown_lifetime 0 seconds\n`,
  );
}

async function serve(host: string, port: number, ...command: string[]): Promise<LabProgram> {
  const server = lab.start(host, ...command);
  await until(async () => (await sh(host, `ss -Hltn sport = ${port}`)) !== "", { what: `port ${port}` }).catch(() =>
    expect.fail(server.stderr()),
  );
  return server;
}

async function startNginx(): Promise<void> {
  nginx = await serve("h1", 443, "nginx", "-e", "stderr", "-c", `${directory}/nginx.conf`);
}

async function reaches(from: string, to: string): Promise<void> {
  const args = ["-4", "-c1", "-W2", "-s1300", `${to}.weave.internal`];
  const request = await withMeshDns({ lab: lab.name, member: from, command: "ping", args });
  const ping = () => lab.exec(from, request.command, ...request.args);
  await until(async () => (await ping()).status === 0, { what: `${from} to reach ${to}`, everyMs: 500 });
}

beforeAll(async () => {
  // squid runs as another user.
  chmodSync(directory, 0o755);
  issueCertificate(directory, "www.example.com");
  writeConfigurations();
  await Promise.all(["h2", "h3", "h5"].map((host) => sh(host, "weave reset --force")));
  await sh("h1", "weave host rm h2 h3 h5");
  await sh("h4", "weave connect --replace 10.99.0.1");
  await sh(
    "h5",
    `cd ${directory}; cp ${unpacked}/usr/lib/squid/basic_ncsa_auth .; for user in robot operator; do echo "$user:$(openssl passwd -apr1 s3cret@/x)"; done >users`,
  );
  await serve(
    "h5",
    3128,
    // Since Debian 13, the program's name includes its TLS library.
    globSync(`${unpacked}/usr/sbin/squid*`)[0] ?? "squid",
    "-N",
    "-d1",
    "-n",
    `weave${process.pid}`,
    "-f",
    `${directory}/squid.conf`,
  );
  await startNginx();
  for (const host of ["h2", "h3"])
    await sh(
      host,
      `ip route add unreachable 10.99.0.1
      ip route add unreachable 10.99.0.4
      nft 'table inet site { chain in { type filter hook input priority 0;
        iifname eth0 ip saddr != 10.99.0.5 drop; iifname eth0 meta nfproto ipv6 drop; }; }'`,
    );
  ({ token } = await lab.json<{ token: string }>("h1", "invite", "--uses=2", "--address", front));
});

afterAll(() => {
  // squid leaves its shared memory behind when the lab kills it.
  for (const path of [directory, ...globSync(`/dev/shm/weave${process.pid}-*`)])
    rmSync(path, { recursive: true, force: true });
});

test("invite refuses an address that no host can dial", async () => {
  await expect(sh("h1", "weave invite --address https://mesh.example.com")).rejects.toThrow("or tls://NAME:PORT");
});

test("join, status and doctor name a wrong password", async () => {
  const sentence = "the proxy 10.99.0.5:3128 rejected the username or password (407)";
  const joined = await lab.exec("h2", "env", `HTTPS_PROXY=${proxy.replace("x@", "y@")}`, "weave", "join", token);
  expect(joined.status).not.toBe(0);
  expect(joined.stderr).toContain(sentence);
  for (const command of ["status", "doctor"])
    expect((await lab.exec("h2", "weave", command)).stdout.split(sentence)).toHaveLength(2);
});

test("with the right password containers reach each other by name", async () => {
  await Promise.all([
    sh("h2", `HTTPS_PROXY=${proxy} weave set --proxy env; weave status --wait 60s`),
    sh("h3", `https_proxy=${proxy} no_proxy='.corp, 192.168.0.0/16' weave join ${token}`),
  ]);
  for (const host of ["h2", "h3"]) await sh(host, `weave attach --name ${host}c1 /run/netns/wl-${lab.name}-${host}c1`);
  await reaches("h2c1", "h3c1");
  await reaches("h3c1", "h4c1");
  await reaches("h4c1", "h2c1");
  const { peers } = await lab.client("h4").call("GET /v1/status");
  expect(peers.find(({ name }) => name === "h2")?.underlay).toBe("10.99.0.2:6783");
  expect(await sh("h5", "curl -sk --noproxy '*' https://10.99.0.1")).toBe("site for 10.99.0.5");
});

test("status and doctor accept such hosts", async () => {
  for (const host of ["h1", "h2", "h4"]) {
    const { stdout: shown } = await lab.exec(host, "sh", "-c", "weave status && weave doctor");
    expect(shown).toMatch(/ is ready /);
    expect(shown).not.toMatch(/^FAIL |allow (UDP|TCP)|no control connection|send-proxy/im);
  }
});

test("a name that the front gives to the web server fails with a reason", async () => {
  await sh("h2", "weave connect tls://10.99.0.1:443");
  await eventually("h2", "status targets").toContain(
    "no router is responding at tls://10.99.0.1:443: the response did not come from a router",
  );
  await sh("h2", "weave forget tls://10.99.0.1:443");
});

test("the password is only in a file for root", async () => {
  const places = "/etc/weave /var/log/weave /var/lib/weave /run/weave";
  expect(await sh("h3", `grep -rl s3cret ${places} | xargs stat -c '%a %n'`)).toBe("600 /etc/weave/proxy\n");
  const { router } = await lab.client("h3").call("GET /v1/status");
  const shown = await sh("h3", `weave report --json; cat /proc/${router.pid}/cmdline /proc/${router.pid}/environ`);
  expect(shown).toContain("10.99.0.5:3128");
  expect(shown).not.toContain("s3cret");
});

test("TLS names the server, by which the front tells the router from the web sites", async () => {
  // nginx logs a connection when it ends. Only routers have asked for this name so far.
  await sh("h3", "weave stop");
  await expect
    .poll(() => readFileSync(`${directory}/names`, "utf8"), { timeout: 30_000 })
    .toMatch(/^mesh\.example\.com$/m);
});

describe("later", () => {
  test("hosts return after a restart of nginx, and after a launch without flags while a stranger floods the front", async () => {
    await nginx.stop();
    await startNginx();
    // It asks for the router's name, gets a slot, and says no more.
    const script = `const hello = new (require("stream").Duplex)({ read() {}, write: (bytes) => { for (let i = 0; i < 48; i++) open(bytes); } });
    const open = (bytes) => require("net").connect(443, "10.99.0.1").on("error", () => {})
      .on("close", () => { console.log("closed"); setTimeout(open, 500, bytes); }).resume().write(bytes);
    require("tls").connect({ socket: hello, servername: "mesh.example.com" });`;
    const stranger = lab.start("h4", process.execPath, "-e", script);
    await stranger.printed("closed");
    await sh("h3", "weave launch");
    expect(await until(() => connection("h1", "h3"), { what: "h3 to connect" })).toMatchObject({ remote: "10.99.0.5" });
    await stranger.stop();
    await reaches("h3c1", "h2c1");
  });

  test("after a restart a host dials the front that another member shared, and reports its failure", async () => {
    await sh("h2", "weave connect --replace 10.99.0.1");
    await eventually("h2", "status targets").toMatch(/tls:.* shared +address of h1, from h1/);
    await nginx.stop();
    await sh("h2", "weave stop; weave launch");
    await eventually("h2", "status").toContain("the proxy 10.99.0.5:3128 cannot reach mesh.example.com:443");
    await eventually("h2", "status targets").toContain(
      "the direct connection failed; the proxy 10.99.0.5:3128 denied access to",
    );
    await sh("h1", `sed -i '/proxy_protocol on/d' ${directory}/nginx.conf`);
    await startNginx();
    expect(await until(() => connection("h2", "h1"), { what: "h2 to connect" })).toMatchObject({ remote: front });
  });

  test("the front now sends no PROXY line: hosts connect, and the public host warns", async () => {
    await reaches("h2c1", "h3c1");
    await eventually("h1", "status").toContain("send-proxy");
  });

  test("without a front, the router answers at port 443 itself", async () => {
    await nginx.stop();
    await sh("h1", "weave stop; weave launch --name=h1 --tls-port=443");
    for (const host of ["h2", "h3"])
      expect(await until(() => connection(host, "h1"), { what: `${host} to connect` })).toMatchObject({
        remote: front,
      });
    await reaches("h2c1", "h3c1");
    await reaches("h3c1", "h4c1");
  });

  test("a plain address works through a proxy that permits its port", async () => {
    await sh(
      "h2",
      `HTTPS_PROXY=${proxy.replace("robot", "operator")} weave set --proxy env --proxy-bypass example.com`,
    );
    const connected = await until(() => connection("h2", "h1"), { what: "h2 to connect" });
    expect(connected).toMatchObject({ remote: "10.99.0.1:6783" });
    await reaches("h2c1", "h4c1");
  });

  test("two such hosts on one LAN connect directly", async () => {
    for (const host of ["h2", "h3"]) await sh(host, "nft insert rule inet site in ip saddr 10.99.0.2/31 accept");
    await sh("h3", "weave stop; weave launch");
    const toH2 = async () =>
      (await lab.client("h3").call("GET /v1/status")).datapath.peers.find(({ name }) => name === "h2");
    const isDirect = (peer?: DatapathPeerView) => peer?.path === "sleeve" && pathTo(peer).path === "direct";
    // Each try sends a packet. The first ones may take the relay, and the status names the path of the last packet.
    const sendsDirectly = async () => {
      await reaches("h3c1", "h2c1");
      return isDirect(await toH2());
    };
    await until(sendsDirectly, { what: "a direct path", everyMs: 500 });
  });

  test("a route of the mesh does not capture a new proxy", async () => {
    await sh("h5", "ip address add 172.20.0.3/32 dev eth0");
    await sh("h1", "ip address add 172.20.0.1/24 dev eth0; weave route add 172.20.0.0/24");
    await sh("h3", "ip route replace default via 10.99.0.5; nft insert rule inet site in ip saddr 172.20.0.3 accept");
    await until(async () => (await sh("h3", "ip route get 172.20.0.3")).includes("dev weave"), { what: "the route" });
    await sh("h3", "echo 172.20.0.3 proxy.example >>/etc/hosts");
    await sh("h3", `HTTPS_PROXY=${proxy.replace("10.99.0.5", "proxy.example")} weave set --proxy env`);
    await until(() => connection("h3", "h1"), { what: "h3 to connect" });
    expect(await sh("h3", "ip route get 172.20.0.3")).toContain("dev eth0");
  });
});
