/**
 * Loads the labs' bundled programs from V8's bytecode. The labs start hundreds of routers and thousands of commands,
 * and parsing and compiling would take much of the CPU time of each start. Node's own compile cache does not help: it
 * lacks every function that V8 compiles on its first call, and a router that is killed never writes it.
 *
 * `bundle.sh` copies this file into the bundle, and replaces each program by a call of `start`. Run as a program,
 * without the router's flags, this file writes the bytecode. V8 ignores bytecode that was made with other flags.
 *
 * A test that limits the growth of a router's memory must set WEAVE_TEST_NO_BYTECODE. The bytecode takes about 4 MB,
 * which V8 may free during the test, and that would hide as much growth.
 */
const { existsSync, globSync, readFileSync, writeFileSync } = require("node:fs");
const path = require("node:path");
const { Script } = require("node:vm");

const hasBytecode = !process.env.WEAVE_TEST_NO_BYTECODE;

/** The router's flags (host/program.ts) that this process has, each with the flag that restores V8's default. */
const routerFlags = Object.entries({
  "--heap-growing-percent=100": "--heap-growing-percent=0",
  "--expose-gc": "--no-expose-gc",
  "--no-sparkplug": "--sparkplug",
  "--no-memory-reducer": "--memory-reducer",
}).filter(([flag]) => hasBytecode && process.execArgv.includes(flag));

/**
 * Calls `load` with V8's default flags, so that V8 accepts our bytecode and that of Node's built-in modules.
 * The router's flags are in force again before its first task runs.
 */
let isLoading = false;
function withDefaultFlags(load) {
  if (isLoading || routerFlags.length === 0) return load();
  const { setFlagsFromString } = require("node:v8");
  isLoading = true;
  for (const [, opposite] of routerFlags) setFlagsFromString(opposite);
  try {
    return load();
  } finally {
    for (const [flag] of routerFlags) setFlagsFromString(flag);
    isLoading = false;
  }
}

/** Stack traces keep the file's name and positions, to which the source maps refer. */
function compile(file, cachedData) {
  const source = readFileSync(existsSync(`${file}.source`) ? `${file}.source` : file, "utf8");
  const wrapped = `(function (exports, require, module, __filename, __dirname) {\n${source}\n})`;
  return new Script(wrapped, { filename: file, lineOffset: -1, cachedData });
}

function load(loaded, file) {
  withDefaultFlags(() => {
    const body = compile(file, hasBytecode ? readFileSync(`${file}.bytecode`) : undefined).runInThisContext();
    const requireThere = Object.assign((name) => loaded.require(name), { main: require.main });
    body.call(loaded.exports, loaded.exports, requireThere, loaded, file, path.dirname(file));
  });
}

/** Loads a program into `main`, the module of the file that stands in for it. */
exports.start = (main) => {
  require.extensions[".js"] = load;
  load(main, main.filename);
};

function writeBytecode() {
  const { setFlagsFromString } = require("node:v8");
  for (const name of globSync("{router,shared,weave-cli}/**/*.js", { cwd: __dirname })) {
    const file = path.join(__dirname, name);
    setFlagsFromString("--no-lazy");
    const script = compile(file);
    // The bytecode records the flags that are set when it is serialized.
    setFlagsFromString("--lazy");
    writeFileSync(`${file}.bytecode`, script.createCachedData());
  }
}

if (require.main === module) writeBytecode();
