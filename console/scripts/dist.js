// Copies build/, gzipped, to the directory that the node embeds, and enforces the script budget.
// With --check it writes nothing, and fails if that directory is out of date.
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { gunzipSync, gzipSync } from "node:zlib";

const { check } = parseArgs({ options: { check: { type: "boolean" } } }).values;
const dist = "../api/console/assets/dist";
const budgetBytes = 300_000;
const editorPages = /^src\/pages\/(sql|query)\//;

const list = (directory) =>
  readdirSync(directory, { recursive: true }).filter((name) => statSync(`${directory}/${name}`).isFile());

function compress(file) {
  const compressed = gzipSync(readFileSync(file), { level: 9 });
  compressed[9] = 255; // The header's operating system: "unknown", wherever the build runs.
  return compressed;
}

/** Returns the compressed size of all scripts except the editor's, which count too if a page without an editor imports them. */
function scriptBytes() {
  const { outputs } = JSON.parse(readFileSync("build/meta.json", "utf8"));
  const scripts = Object.keys(outputs).filter((file) => file.endsWith(".js"));
  const counted = new Set(
    scripts.filter((file) => outputs[file].entryPoint && !editorPages.test(outputs[file].entryPoint)),
  );
  for (const file of counted) {
    for (const { kind, path } of outputs[file].imports) if (kind === "import-statement") counted.add(path);
  }
  const isEditor = (file) => Object.keys(outputs[file].inputs).some((input) => input.includes("/@codemirror/"));
  return scripts.reduce((sum, file) => sum + (counted.has(file) || !isEditor(file) ? compress(file).length : 0), 0);
}

function fail(message) {
  console.error(message);
  process.exit(1);
}

const bytes = scriptBytes();
console.log(`scripts of all pages, without the editor: ${bytes} bytes compressed`);
if (bytes > budgetBytes)
  fail(`that exceeds the budget of ${budgetBytes} bytes; build/meta.json lists what they contain`);

// Contents are compared uncompressed, because zlib's output depends on its version and on the processor.
mkdirSync(dist, { recursive: true });
const present = list(dist);
const built = list("build").filter((name) => name !== "meta.json");
const isCurrent = (name) =>
  present.includes(`${name}.gz`) &&
  gunzipSync(readFileSync(`${dist}/${name}.gz`)).equals(readFileSync(`build/${name}`));
const changed = built.filter((name) => !isCurrent(name));
const obsolete = present.filter((file) => !built.some((name) => file === `${name}.gz`));

if (check && changed.length + obsolete.length > 0) {
  fail(`${dist} is out of date (${[...changed, ...obsolete].join(", ")}).\nRun "make console" and commit the result.`);
}
for (const file of obsolete) rmSync(`${dist}/${file}`);
for (const name of changed) {
  mkdirSync(dirname(`${dist}/${name}`), { recursive: true });
  writeFileSync(`${dist}/${name}.gz`, compress(`build/${name}`));
}
