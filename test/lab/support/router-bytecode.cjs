/**
 * Loads the labs' bundled router from V8's bytecode. The labs start hundreds of routers, and parsing and compiling
 * would take a quarter of the CPU time of each start. Node's own compile cache does not help: it lacks every function
 * that V8 compiles on its first call, and a router that is killed never writes it.
 *
 * `bundle.sh` copies this file into the bundle, and replaces `router/main.js` by a call of `start`. Run as a program,
 * with the router's flags, this file writes the bytecode. V8 ignores bytecode that was made with other flags.
 *
 * A test that limits the growth of a router's memory must set WEAVE_TEST_NO_BYTECODE. The bytecode takes about 4 MB,
 * which V8 may free during the test, and that would hide as much growth.
 */
const { readdirSync, readFileSync, writeFileSync } = require("node:fs");
const path = require("node:path");
const { Script } = require("node:vm");

const router = path.join(__dirname, "router/main.js");
const bytecodeOf = (file) => (process.env.WEAVE_TEST_NO_BYTECODE ? undefined : readFileSync(`${file}.bytecode`));

/** Stack traces keep the file's name and positions, to which the source maps refer. */
function compile(file, cachedData) {
  const source = readFileSync(file === router ? `${file}.source` : file, "utf8");
  const wrapped = `(function (exports, require, module, __filename, __dirname) {\n${source}\n})`;
  return new Script(wrapped, { filename: file, lineOffset: -1, cachedData });
}

/** Loads the router into `main`, the module of `router/main.js`. */
exports.start = (main) => {
  const load = (loaded, file) => {
    const body = compile(file, bytecodeOf(file)).runInThisContext();
    const requireThere = Object.assign((name) => loaded.require(name), { main: require.main });
    body.call(loaded.exports, loaded.exports, requireThere, loaded, file, path.dirname(file));
  };
  require.extensions[".js"] = load;
  load(main, router);
};

function writeBytecode() {
  const { setFlagsFromString } = require("node:v8");
  const shared = path.join(__dirname, "shared");
  const chunks = readdirSync(shared).flatMap((name) => (name.endsWith(".js") ? path.join(shared, name) : []));
  for (const file of [router, ...chunks]) {
    setFlagsFromString("--no-lazy");
    const script = compile(file);
    // The bytecode records the flags that are set when it is serialized.
    setFlagsFromString("--lazy");
    writeFileSync(`${file}.bytecode`, script.createCachedData());
  }
}

if (require.main === module) writeBytecode();
