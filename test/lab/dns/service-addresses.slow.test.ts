/** Service addresses with real packets (features/services/README.md). The tests are the steps of one story. */
import { beforeAll, expect, test } from "vitest";
import { labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, containerLab, soon } from "../support/container-lab.ts";
import { container, decisionsOf } from "../support/decisions.ts";

/**
 * `serve NAME PORT` echoes its name and the client's address for each TCP line and each datagram.
 * `ask tcp|udp ADDRESS COUNT` prints the distinct answers to COUNT new connections, each with its frequency.
 * `keep tcp|udp ADDRESS` keeps one socket, and prints each answer that differs from the one before.
 */
const program = `
import collections, socket, sys, threading, time
mode, *words = sys.argv[1:]
def opened(kind): return socket.socket(type=socket.SOCK_STREAM if kind == "tcp" else socket.SOCK_DGRAM)
def exchange(client):
    try:
        client.send(b"?\\n")
        return client.recv(99).decode()
    except OSError as error: return type(error).__name__
def connected(kind, address, timeout):
    client = opened(kind)
    client.settimeout(timeout)
    client.connect((address, 80))
    return client
if mode == "serve":
    streams, datagrams = opened("tcp"), opened("udp")
    for server in streams, datagrams: server.bind(("", int(words[1])))
    streams.listen()
    def answer(connection, client):
        while connection.recv(99): connection.send(f"{words[0]} {client[0]}".encode())
    def accept():
        while True: threading.Thread(target=answer, args=streams.accept()).start()
    threading.Thread(target=accept).start()
    print("listening", flush=True)
    while True:
        client = datagrams.recvfrom(99)[1]
        datagrams.sendto(f"{words[0]} {client[0]}".encode(), client)
elif mode == "ask":
    def ask():
        try: return exchange(connected(words[0], words[1], 10))
        except OSError as error: return type(error).__name__
    answers = collections.Counter(ask() for _ in range(int(words[2])))
    print(", ".join(f"{count} {text}" for text, count in sorted(answers.items())))
else:
    print("connecting", flush=True)
    client, last = connected(words[0], words[1], 60 if words[0] == "tcp" else 1), None
    while True:
        text = exchange(client)
        if text != last: print(text, flush=True)
        last = text
        time.sleep(0.05)
`;

const lab = containerLab({ hosts: 2, containers: 0 });
const sh = (script: string) => lab.sh("h1", script);
const decided = decisionsOf(lab, "h1");
let python: string;
/** The replicas on h2. */
let a: Box;
let b: Box;
/** The service address of `web` on h1. */
let web: string;
/** The Docker container `client` on h1: the command that enters its network namespace, and its address. */
let client: { readonly enter: string; readonly address: string };

async function replica(host: string, name: string, flags = "--service web"): Promise<Box> {
  const box = await lab.attach(host, flags);
  await lab.start(box, "python3", python, "serve", name, "80").printed("listening");
  return box;
}

async function runClient(name: string, flags: string, command = "") {
  await sh(`docker run -d --name ${name} ${flags} busybox ${command}`);
  const pid = await sh(`docker inspect -f '{{.State.Pid}}' ${name}`);
  const address = await sh(`docker inspect -f '{{.NetworkSettings.Networks.weave.IPAddress}}' ${name}`);
  return { enter: `nsenter -t ${pid} -n`, address };
}

const ask = (enter: string, words: string) => sh(`${enter} python3 ${python} ask ${words}`);
const keep = (words: string) => lab.start("h1", "sh", "-c", `exec ${client.enter} python3 ${python} keep ${words}`);
const dig = (enter: string, words: string, server = "127.0.0.11") => sh(`${enter} dig +short @${server} ${words}`);
const enterBox = ({ path }: Box) => `nsenter --net=${path}`;
const digIn = (box: Box, words: string) => dig(enterBox(box), words, "169.254.67.83");

beforeAll(async () => {
  python = await lab.file("services.py", program);
  await lab.startDocker("h1");
  [a, b] = await Promise.all([replica("h2", "a"), replica("h2", "b")]);
  await lab.settled("h1", "h2");
}, 180_000);

test("a container's first instruction reaches a service, whose replicas share the connections and see the client", async () => {
  client = await runClient("client", "--network weave", "sh -c 'ping -c1 web; exec sleep infinity'");
  await soon(() => sh("docker logs client")).toMatch(/packets transmitted/);
  web = await dig(client.enter, "web");
  expect(web).toMatch(/^247\.67\.\d+\.\d+$/);
  expect(await sh("docker logs client")).toContain(`bytes from ${web}`);
  for (const protocol of ["tcp", "udp"])
    expect(await ask(client.enter, `${protocol} ${web} 6`)).toBe(`3 a ${client.address}, 3 b ${client.address}`);
  expect(await dig(client.enter, `web.weave -x ${web}`)).toBe(`${web}\nweb.weave.internal.`);
  const replicas = [a, b].map(({ address }) => `${client.address} > ${address}:80`);
  expect(await decided(container(client.address), web)).toBe(replicas.toSorted().join("\n"));
  // Hosts choose the same address, and a replica reaches itself.
  expect(await lab.sh(a, `python3 ${python} ask tcp ${web} 2`)).toBe(`1 a ${a.address}, 1 b ${a.address}`);
});

test("the host's programs and a DNS server in a container get the replicas' own addresses", async () => {
  const real = [a.address, b.address].sort();
  expect((await dig("", "web", "169.254.67.83")).split("\n").sort()).toEqual(real);
  const forwarder = await lab.attach("h1");
  await lab.start(forwarder, "python3", python, "serve", "dns", "53").printed("listening");
  expect((await digIn(forwarder, "web")).split("\n").sort()).toEqual(real);
});

test("a replica with its stop signal gets no connections, stays in tasks.NAME, and is shown as stopping", async () => {
  // As the first process of its container, sleep ignores the signal.
  const { address } = await runClient("job", "--network weave -l weave.service=worker");
  await sh("docker kill -s TERM job");
  await soon(() => lab.sh("h2", "weave service show worker")).toMatch(
    new RegExp(`^job +h1 +${address} +stopping$`, "m"),
  );
  await lab.settled("h1");
  expect(await lab.pings(a, await digIn(a, "worker"))).toBe(false);
  expect(await decided(container(a.address), await digIn(a, "worker"))).toMatch(/^no_gateway.*no ready replica/);
  expect(await dig(client.enter, "tasks.worker")).toBe(address);
  expect(await sh("weave service ls")).toMatch(new RegExp(`^web +weave +${web} +2/2 +h2 +ok$`, "m"));
  expect(await lab.says("h1", "weave dns lookup web")).toContain(`containers resolve it to ${web}`);
  const { features } = (await lab.client("h1").call("GET /v1/status")).router;
  expect(features["Services"]).toBe("1 of 2 ok; no ready replica: worker");
  await sh("docker rm -f job");
});

test("a network without services gets no rules, and a client on two networks uses its address on each", async () => {
  await sh("weave network add back");
  const quiet = await lab.attach("h1", "--network back");
  await lab.settled("h1", "h2");
  expect(await lab.sh(quiet, "nft list tables; ip route show 247.67.0.0/16")).toBe("");
  const onWeave = await lab.attach("h1", "", quiet);
  await replica("h1", "db", "--network back --service db");
  const db = await digIn(quiet, "db");
  expect(await ask(enterBox(quiet), `tcp ${db} 1`)).toBe(`1 db ${quiet.address}`);
  await lab.settled("h1", "h2");
  expect(await ask(enterBox(quiet), `tcp ${web} 2`)).toBe(`1 a ${onWeave.address}, 1 b ${onWeave.address}`);
  // The other network's service is neither resolved nor translated.
  expect(await dig(client.enter, "db.weave.internal")).toBe("");
  expect(await ask(client.enter, `tcp ${db} 1`)).toBe("1 ConnectionRefusedError");
  expect(await decided(container(client.address), db)).toMatch(/^no_gateway.*is on network back/);
});

test("a container that flushes its rules gets them back", async () => {
  const box = await lab.attach("h1");
  await lab.settled("h1");
  await lab.sh(box, "nft delete table ip weave_services");
  await soon(() => lab.sh(box, "nft list tables")).toContain("weave_services");
  expect(await ask(enterBox(box), `udp ${web} 2`)).toBe(`1 a ${box.address}, 1 b ${box.address}`);
  // An ordinary container cannot flush its rules, so the router looks for them only when it asks for a service.
  await sh(`${client.enter} nft flush table ip weave_services`);
  await soon(async () => {
    await dig(client.enter, "web");
    return sh(`${client.enter} nft list table ip weave_services`);
  }).toContain("dnat");
  expect(await ask(client.enter, `tcp ${web} 2`)).toBe(`1 a ${client.address}, 1 b ${client.address}`);
});

test("a container whose kernel refuses the rules gets the replicas' own addresses, and the status says so", async () => {
  const pod = await lab.newPod();
  // No other program can change a table while its owner runs.
  const input = `${lab.directory}/nft-input`;
  const command = "add table ip weave_services { flags owner; }";
  const owner = lab.start(pod, "sh", "-c", `mkfifo ${input}; exec 0<>${input}; echo '${command}' >&0; exec nft -i`);
  await soon(() => lab.sh(pod, "nft list tables")).toContain("weave_services");
  const box = await lab.attach("h1", "", pod);
  expect((await digIn(box, "web")).split("\n").sort()).toEqual([a.address, b.address].sort());
  expect(await lab.warnings("h1")).toContain("service addresses do not work in container");
  await sh(`weave detach ${box.path}`);
  await owner.stop();
});

test("connections are balanced while the client's router is down, and flows survive its start", async () => {
  const flows = [keep(`udp ${web}`), keep(`tcp ${web}`)];
  for (const flow of flows) await flow.printed(client.address);
  await lab.lab("kill", "h1");
  expect(await ask(client.enter, `tcp ${web} 2`)).toBe(`1 a ${client.address}, 1 b ${client.address}`);
  await labStart(lab.name, "h1");
  await lab.settled("h1", "h2");
  await soon(() => dig(client.enter, "web")).toBe(web);
  for (const flow of flows) {
    await flow.stop();
    expect(flow.stdout()).toMatch(/^connecting\n[ab] [\d.]+\n$/);
  }
});

test("a UDP flow and an unanswered SYN leave a replica that has gone, and an open connection stays", async () => {
  await lab.sh("h2", `weave detach ${b.path}`);
  await lab.settled("h1", "h2");
  const [udp, open] = [keep(`udp ${web}`), keep(`tcp ${web}`)];
  for (const flow of [udp, open]) await flow.printed(`a ${client.address}`);
  await lab.sh(
    a,
    "nft 'add table ip deaf; add chain ip deaf in { type filter hook input priority 0; }; add rule ip deaf in tcp flags syn counter drop'",
  );
  const waiting = keep(`tcp ${web}`);
  await soon(() => lab.sh(a, "nft list table ip deaf")).toMatch(/packets [1-9]/);
  b = await replica("h2", "c");
  // The container keeps its interface, and only loses the name.
  await lab.sh("h2", `weave attach --service other ${a.path}`);
  for (const flow of [udp, waiting]) await flow.printed(`c ${client.address}`);
  for (const flow of [udp, waiting, open]) await flow.stop();
  expect(open.stdout()).toBe(`connecting\na ${client.address}\n`);
});

test("without replicas the name keeps its address, and connections are rejected at once", async () => {
  await lab.sh("h2", `weave detach ${b.path}`);
  await lab.settled("h1", "h2");
  expect(await dig(client.enter, "web web.weave")).toBe(`${web}\n${web}`);
  expect(await ask(client.enter, `tcp ${web} 1`)).toBe("1 ConnectionRefusedError");
  expect(await ask(client.enter, `udp ${web} 1`)).toBe("1 PermissionError");
  // The name returns on another host without the label. It is ordinary again, but the old address still leads to it.
  const plain = await replica("h1", "plain", "--name web");
  await lab.settled("h1");
  expect(await dig(client.enter, "web")).toBe(plain.address);
  expect(await ask(client.enter, `tcp ${web} 1`)).toBe(`1 plain ${client.address}`);
  expect(await lab.warnings("h1")).not.toContain("service");
});
