// Generates src/gen from the public .proto files, unless it is current.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";

process.chdir(`${import.meta.dirname}/../..`);
const source = "proto/runnel/v1";
const out = "console/src/gen";
const bin = "console/node_modules/.bin";

const hash = createHash("sha256").update(readFileSync("console/package-lock.json"));
for (const name of readdirSync(source).sort()) {
  if (name.endsWith(".proto")) hash.update(name).update(readFileSync(`${source}/${name}`));
}
const digest = hash.digest("hex");
const stamp = `${out}/.digest`;

if (!existsSync(stamp) || readFileSync(stamp, "utf8") !== digest) {
  const template = { version: "v2", clean: true, plugins: [{ local: `${bin}/protoc-gen-es`, out, opt: "target=ts" }] };
  execFileSync(`${bin}/buf`, ["generate", "--template", JSON.stringify(template), "--path", source], {
    stdio: "inherit",
  });
  writeFileSync(stamp, digest);
}
