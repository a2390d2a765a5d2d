import { readdirSync, readFileSync } from "node:fs";

const allowed = new Set(["Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "OFL-1.1"]);
const read = (file) => readFileSync(file, "utf8").replaceAll("\r\n", "\n").trim();

/** Returns a package's licence files or, if it ships none, the copyright headers of its bundled sources. */
function noticesOf(directory, sources) {
  const files = readdirSync(directory).filter((name) => /^(licen[cs]e|notice)/i.test(name));
  if (files.length > 0) return files.sort().map((name) => read(`${directory}/${name}`));
  const headers = sources.flatMap((file) => /^\/\/ Copyright.*(?:\n\/\/.*)*/.exec(read(file)) ?? []);
  if (headers.length === 0) throw new Error(`${directory} has neither a licence file nor copyright headers`);
  return [...new Set(headers)].map((header) => header.replace(/^\/\/ ?/gm, ""));
}

/** Returns the notices of every package in an esbuild bundle. Minifying removes them from the code. */
export function notices(metafile) {
  const packages = new Map();
  for (const file of Object.keys(metafile.inputs).sort()) {
    const directory = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
    if (directory) packages.set(directory, [...(packages.get(directory) ?? []), file]);
  }
  const sections = [...packages].map(([directory, sources]) => {
    const { name, version, license = "unknown" } = JSON.parse(read(`${directory}/package.json`));
    const terms = license.replace(/[()]/g, "").split(" AND ");
    if (!terms.every((term) => allowed.has(term))) {
      throw new Error(`${name} has the licence ${license}, which scripts/notices.js does not allow`);
    }
    return [`${name} ${version}, ${license}`, ...noticesOf(directory, sources)].join("\n\n");
  });
  const title = "The Runnel console includes the following software. The Apache License 2.0 is at the end.";
  return [title, ...sections, read("../LICENSE")].join(`\n\n${"=".repeat(80)}\n\n`) + "\n";
}
