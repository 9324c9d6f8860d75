/** Real clients under the label weave.egress, against a name server that rotates addresses, uses CNAME chains and has a TTL of 1 s. */
import { beforeAll, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { egressLab, withPrograms } from "../support/policy/egress-lab.ts";
import { dockerClient } from "../support/runtimes/docker-host.ts";

const lab = egressLab();
const { sh, directory } = lab;
const mounts = `${withPrograms} -v ${directory}/clients:/clients:ro -v /etc/alternatives:/etc/alternatives:ro $(for java in /etc/java-*; do echo -v $java:$java:ro; done)`;
const common = `--network weave -e PATH=/usr/bin:/bin -e HOME=/tmp -w /tmp ${mounts}`;
const start = (name: string, flags: string) => sh("h1", `docker run -d --name ${name} ${common} ${flags} busybox`);

const goClient = `package main
import ("io"; "net/http"; "os")
func main() { response, err := http.Get(os.Args[1]); if err != nil { panic(err) }; io.Copy(os.Stdout, response.Body) }`;
/** The JVM keeps the first address for 30 seconds, long after its TTL. */
const javaClient = `public class Client { public static void main(String[] words) throws Exception {
  for (int round = 0; round < 2; round++) { System.out.write(new java.net.URL(words[0]).openStream().readAllBytes()); Thread.sleep(3000); } } }`;

/** Each look-up brings an address that the container has never had. */
const firstConnections = `
import socket
seen = set()
for _ in range(1000):
    with socket.create_connection(("api.example.com", 80), timeout=0.9) as connection: seen.add(connection.getpeername()[0])
print(len(seen))`;

const flood = `
import itertools, socket, time
sender = socket.socket(type=socket.SOCK_DGRAM)
for number in itertools.count():
    sender.sendto(b"\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\x09%09d\\7example\\3org\\0\\0\\1\\0\\1" % number, ("127.0.0.11", 53))
    if number % 10 == 0: time.sleep(0.01)
    if number == 4000: print("flooding", flush=True)`;

/** Prints the median of 200 look-ups, in milliseconds. */
const lookUps = `
import socket, statistics, sys, time
times = []
for _ in range(200):
    began = time.perf_counter(); socket.getaddrinfo(sys.argv[1], 80, socket.AF_INET); times.append(time.perf_counter() - began)
print(1000 * statistics.median(times))`;

/** Makes the image enough of a Debian system for the machine's apt and dpkg, and installs a package. */
const apt = `set -e
mkdir -p /etc/apt/apt.conf.d /etc/apt/preferences.d /var/lib/dpkg /var/lib/apt/lists/partial /var/cache/apt/archives/partial /var/log/apt
touch /var/lib/dpkg/status
# Without the port's name, apt asks for no SRV record.
echo 'http 80/tcp' >/etc/services
echo 'APT::Sandbox::User root; Acquire::Retries 0;' >/etc/apt/apt.conf.d/lab
echo 'deb [trusted=yes] http://deb.example.com/debian ./' >/etc/apt/sources.list
/usr/bin/apt-get update
/usr/bin/apt-get install -y demo
cat /opt/demo`;

beforeAll(async () => {
  await lab.file("clients/client.go", goClient);
  await lab.file("clients/Client.java", javaClient);
  await lab.file("clients/first.py", firstConnections);
  await lab.file("clients/flood.py", flood);
  await lab.file("clients/look-ups.py", lookUps);
  await lab.file("made/demo-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: demo\nVersion: 1.0\n");
  await lab.file("made/demo-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n");
  await lab.file("made/demo-1.0.dist-info/RECORD", "");
  await lab.file("made/package/package.json", JSON.stringify({ name: "demo", version: "1.0.0" }));
  // As with the real indexes, the files are on another host than the index.
  await lab.file("www/simple/demo/index.html", '<a href="http://files.example.org/demo-1.0-py3-none-any.whl">demo</a>');
  const version = { name: "demo", version: "1.0.0", dist: { tarball: "http://files.example.org/demo.tgz" } };
  await lab.file(
    "www/npm/demo",
    JSON.stringify({ name: "demo", "dist-tags": { latest: "1.0.0" }, versions: { "1.0.0": version } }),
  );
  const control =
    "Package: demo\nVersion: 1.0\nArchitecture: all\nMaintainer: test <test@example.org>\nDescription: demo\n";
  await lab.file("made/deb/DEBIAN/control", control);
  await lab.file("made/deb/opt/demo", "installed by apt\n");
  await lab.file("www/debian/Packages", `${control}Filename: ./demo.deb\n`);
  await lab.file("clients/apt.sh", apt);
  const script = `cd ${directory}/made
    python3 -m zipfile -c ../www/demo-1.0-py3-none-any.whl demo-1.0.dist-info
    dpkg-deb --build deb ../www/debian/demo.deb
    printf 'Size: %s\\nSHA256: %s\\n' $(stat -c %s ../www/debian/demo.deb) $(sha256sum <../www/debian/demo.deb | cut -c-64) >>../www/debian/Packages
    tar czf ../www/demo.tgz package
    git init -q .; git add package; git -c user.name=test -c user.email=test@example.org commit -qm first
    git clone -q --bare . ../www/demo.git; git -C ../www/demo.git update-server-info
    cd ../clients; CGO_ENABLED=0 go build -o go-client client.go`;
  await run("sh", ["-ec", script], { timeoutMs: 280_000 });
  await lab.startDocker("h1", { nameServer: "192.168.5.53" });
  await start("job", "-l 'weave.egress=api.example.com,*.example.org'");
  await start("narrow", "-l weave.egress=api.example.com");
}, 900_000);

const pip =
  "python3 -m pip install --no-cache-dir --retries 0 --disable-pip-version-check --target site --index-url http://api.example.com/simple --trusted-host api.example.com --trusted-host files.example.org demo";

const git = "git clone -q http://git.example.org/demo.git && cat demo/package/package.json";
const npm = "npm install --no-audit --no-update-notifier --fetch-retries 0 --registry http://api.example.com/npm demo";

test.each([
  ["curl", "curl -sS api.example.com", "hello"],
  ["git", git, '"demo"'],
  ["pip", pip, "Successfully installed demo"],
  ["npm", npm, "added 1 package"],
  ["Go", "/clients/go-client http://api.example.com", "hello"],
  ["Java", "java -Dhttp.keepAlive=false /clients/Client.java http://api.example.com", "hello\nhello"],
])("%s works", async (_, command, output) => {
  expect(await sh("h1", `docker exec job sh -c '${command}'`)).toContain(output);
});

test("pip fails at once without the host of its files, and weave flows names that host", async () => {
  expect(await lab.says("h1", `docker exec narrow ${pip}`)).toContain("Name or service not known");
  expect(await sh("h1", "weave flows narrow")).toMatch(/files\.example\.org .*denied by weave\.egress/);
});

test.each([
  ["apt", "sh /clients/apt.sh", "installed by apt", "mirror.example.org:80,_http._tcp.deb.example.com"],
  ["pip", pip, "Successfully installed demo", "api.example.com:80,files.example.org:80"],
  ["npm", npm, "added 1 package", "api.example.com:80,files.example.org:80"],
  ["git", git, '"demo"', "git.example.org:80"],
])("%s is recorded, and then works under the suggested list", async (tool, command, output, expected) => {
  // With these flags the resolver tries each name below two domains first, as in Kubernetes.
  const search = "--dns-search corp.test --dns-search lab.test --dns-option ndots:5";
  const job = (flags: string, script: string) =>
    lab.says("h1", `docker run --rm --name ${tool} ${common} ${search} ${flags} busybox sh -c '${script}'`);
  expect(await job("", command)).toContain(output);
  const list = await sh("h1", `weave egress suggest ${tool}`);
  expect(list).toBe(expected);

  const replay = await job(`-l weave.egress=${list}`, `${command}; curl -sS other.example.org`);
  expect(replay).toContain(output);
  expect(replay).toContain("Could not resolve host: other.example.org");
  const { flows } = await lab.client("h1").call("GET /v1/flows", { ends: [tool], denied: true });
  expect(flows.map(({ to }) => to.name)).toEqual(["other.example.org"]);
});

test("pip gets its list without ever running unrestricted", async () => {
  const job = (list: string) =>
    lab.says("h1", `docker run --rm --name wary ${common} -l weave.egress=${list} busybox ${pip}`);
  let list = "unused.example.org:443";
  // The first run cannot reach the index, and the second not the host of the files.
  for (const error of ["No matching distribution", "Name or service not known"]) {
    expect(await job(list)).toContain(error);
    list = await sh("h1", "weave egress suggest wary");
  }
  expect(list).toBe("unused.example.org:443,api.example.com,files.example.org");
  expect(await job(list)).toContain("Successfully installed demo");
});

test("1,000 of 1,000 first connections pass, each with its first SYN", async () => {
  expect(await sh("h1", "docker exec job python3 /clients/first.py")).toBe("1000");
});

test("a flood of queries under a wildcard does not keep other containers from their names, or from starting", async () => {
  await start("flood", "-l 'weave.egress=*.example.org'");
  const flooding = lab.start("h1", dockerClient, "exec", "flood", "python3", "/clients/flood.py");
  await flooding.printed("flooding");
  for (let round = 0; round < 20; round++)
    expect(await sh("h1", "docker exec job curl -sS -m 8 api.example.com")).toBe("hello");
  await sh("h1", "docker run --rm --network weave busybox true; docker rm -f flood");
});

test("the time of a look-up, with and without the label", async ({ annotate }) => {
  await start("free", "");
  for (const name of ["api.example.com", "to-203-0-113-1.example.org"]) {
    const rounds: number[][] = [];
    for (let round = 0; round < 7; round++) {
      const time = async (container: string) =>
        Number(await sh("h1", `docker exec ${container} python3 /clients/look-ups.py ${name}`));
      rounds.push([await time("free"), await time("job")]);
    }
    const [without, labelled] = [0, 1].map((at) =>
      rounds
        .map((round) => round[at] ?? 0)
        .sort((a, b) => a - b)[3]
        ?.toFixed(2),
    );
    await annotate(
      `${name.startsWith("to-") ? "a known" : "a new"} address: ${without} ms without the label, ${labelled} ms with it`,
    );
    expect(rounds.flat().every((ms) => ms > 0)).toBe(true);
  }
});
