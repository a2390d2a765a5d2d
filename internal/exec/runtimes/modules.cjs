// Loads a handler's file. As on Lambda, `import` then finds what `require` finds through NODE_PATH, although
// Node.js itself ignores that variable for ES modules.
"use strict";

const fs = require("node:fs");
const Module = require("node:module");
const path = require("node:path");
const { pathToFileURL } = require("node:url");

// redirect returns the arguments with which Node.js's own resolver finds a package.
function redirect(specifier, context) {
  const name = /^(@[^/]+\/[^/]+|[^./#][^/:]*)(\/|$)/.exec(specifier)?.[1];
  if (!name || !context.parentURL?.startsWith("file:") || ![...context.conditions].includes("import")) return null;
  const { resolve } = Module.createRequire(context.parentURL);
  for (const dir of resolve.paths(specifier) ?? []) {
    if (path.basename(dir) === "node_modules") {
      if (!fs.existsSync(path.join(dir, name))) continue;
      if (context.parentURL.startsWith(pathToFileURL(path.join(dir, "../")).href)) return null;
      // Resolving as if from within the directory keeps the package's "exports" for ES modules. From beside it,
      // Node.js would first read the package.json there, which the sandbox may deny.
      return [specifier, { ...context, parentURL: pathToFileURL(path.join(dir, "/")).href }];
    }
    try {
      return [pathToFileURL(resolve(path.join(dir, specifier))).href, context];
    } catch {
      // The next directory may have it.
    }
  }
  return null;
}

// Node.js takes the exports named resolve, load and initialize as hooks.
exports.resolve = (specifier, context, next) => next(...(redirect(specifier, context) ?? [specifier, context]));

function installHook(neededNow) {
  if (Module.registerHooks) return void Module.registerHooks({ resolve: exports.resolve });
  // Before Node.js 22.15 a hook needs a thread, so it waits for the first code that may import.
  let registered = false;
  const registerIf = (needed) => {
    if (!needed || registered) return;
    registered = true;
    Module.register?.(pathToFileURL(__filename));
  };
  registerIf(neededNow);
  const compile = Module.prototype._compile;
  Module.prototype._compile = function (text, ...rest) {
    registerIf(!registered && /\bimport\s*\(/.test(text));
    return compile.call(this, text, ...rest);
  };
}

function inModulePackage(dir) {
  try {
    return JSON.parse(fs.readFileSync(path.join(dir, "package.json"), "utf8")).type === "module";
  } catch {
    return dir !== "/" && path.basename(dir) !== "node_modules" && inModulePackage(path.dirname(dir));
  }
}

// Importing a CommonJS file would work too, but scanning a large bundle for exports takes hundreds of megabytes.
exports.loadFile = (file) => {
  const isModule = file.endsWith(".mjs") || (file.endsWith(".js") && inModulePackage(path.dirname(file)));
  installHook(isModule);
  if (isModule) return import(pathToFileURL(file));
  try {
    return require(file);
  } catch (error) {
    // Node.js also recognizes an ES module by its syntax, but cannot require one with a top-level await.
    if (error?.code !== "ERR_REQUIRE_ASYNC_MODULE") throw error;
    return import(pathToFileURL(file));
  }
};
