// Fails if the modules in src/ import each other in a cycle. Imports of types and lazy imports count too, so the check
// reads the sources: esbuild drops the former before it reports a module's imports.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import ts from "typescript";

const modules = new Set(
  readdirSync("src", { recursive: true })
    .filter((name) => /\.tsx?$/.test(name) && !name.startsWith("gen/"))
    .map((name) => join("src", name)),
);

function importsOf(file) {
  return ts
    .preProcessFile(readFileSync(file, "utf8"))
    .importedFiles.filter(({ fileName }) => fileName.startsWith("."))
    .flatMap(({ fileName }) =>
      ["", ".ts", ".tsx", "/index.ts", "/index.tsx"].map((suffix) => join(dirname(file), fileName + suffix)),
    )
    .filter((candidate) => modules.has(candidate));
}

const visited = new Set();

/** Visits a module and all that it imports. `importers` is the chain of imports that led to it. */
function visit(file, importers) {
  if (importers.includes(file)) {
    console.error(`import cycle: ${[...importers.slice(importers.indexOf(file)), file].join(" -> ")}`);
    process.exitCode = 1;
  } else if (!visited.has(file)) {
    visited.add(file);
    for (const imported of importsOf(file)) visit(imported, [...importers, file]);
  }
}

for (const file of modules) visit(file, []);
