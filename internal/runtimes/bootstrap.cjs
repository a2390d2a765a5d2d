// Runs a Node.js handler against the Lambda Runtime API, with only built-in modules.
"use strict";

const fs = require("node:fs");
const { Agent, request } = require("node:http");
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { inspect, types } = require("node:util");

const env = { ...process.env };
const [host, port] = env.AWS_LAMBDA_RUNTIME_API.split(":");
const agent = new Agent({ keepAlive: true, noDelay: true });

// Where an uncaught error is reported; null between invocations.
let errorRoute = "init/error";
let crashing = false;

function call(method, route, body) {
  return new Promise((resolve) => {
    request({ host, port, agent, method, path: `/2018-06-01/runtime/${route}` }, (response) => {
      const chunks = [];
      response.on("data", (chunk) => chunks.push(chunk));
      response.on("end", () => resolve({ headers: response.headers, body: Buffer.concat(chunks).toString() }));
    })
      .on("error", () => process.exit(1))
      .end(body);
  });
}

function fault(kind, message) {
  const name = `Runtime.${kind}`;
  return Object.assign(new Error(String(message)), { name, stack: `${name}: ${message?.stack ?? message}` });
}

// report prints an error, and returns it in Lambda's format.
function report(error) {
  console.error("[ERROR]", error);
  if (error instanceof Error || types.isNativeError(error)) {
    return JSON.stringify({ errorType: error.name, errorMessage: error.message, trace: String(error.stack).split("\n") });
  }
  return JSON.stringify({ errorType: typeof error, errorMessage: typeof error === "string" ? error : inspect(error), trace: [] });
}

async function crash(error) {
  if (crashing) return;
  crashing = true;
  const body = report(error);
  if (errorRoute) await call("POST", errorRoute, body);
  process.exit(1);
}

async function loadHandler(name) {
  const [stem, ...members] = path.basename(name).split(".");
  if (!stem || members.length === 0) throw fault("MalformedHandlerName", `Bad handler '${name}': expected FILE.FUNCTION`);
  const base = path.join(env.LAMBDA_TASK_ROOT, path.dirname(name), stem);
  const file = [".js", ".mjs", ".cjs", "/index.js"].map((suffix) => base + suffix).find(fs.existsSync);
  if (!file) throw fault("ImportModuleError", `Error: Cannot find module '${stem}'`);
  let loaded;
  try {
    loaded = await import(pathToFileURL(file));
  } catch (error) {
    if (error instanceof SyntaxError) throw fault("UserCodeSyntaxError", error);
    if (String(error?.code).endsWith("MODULE_NOT_FOUND")) throw fault("ImportModuleError", error);
    throw error;
  }
  // The exports of a CommonJS module are its default export.
  const handler = [loaded, loaded.default]
    .map((exported) => members.reduce((value, member) => value?.[member], exported))
    .find((value) => typeof value === "function");
  if (!handler) throw fault("HandlerNotFound", `${name} is undefined or not exported`);
  return handler;
}

function newContext(headers) {
  const clientContext = headers["lambda-runtime-client-context"];
  return {
    callbackWaitsForEmptyEventLoop: true,
    awsRequestId: headers["lambda-runtime-aws-request-id"],
    invokedFunctionArn: headers["lambda-runtime-invoked-function-arn"],
    functionName: env.AWS_LAMBDA_FUNCTION_NAME,
    functionVersion: env.AWS_LAMBDA_FUNCTION_VERSION,
    memoryLimitInMB: env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    logGroupName: env.AWS_LAMBDA_LOG_GROUP_NAME,
    logStreamName: env.AWS_LAMBDA_LOG_STREAM_NAME,
    clientContext: clientContext && JSON.parse(Buffer.from(clientContext, "latin1").toString()),
    getRemainingTimeInMillis: () => Math.max(0, Number(headers["lambda-runtime-deadline-ms"]) - Date.now()),
  };
}

// A handler that returns no promise is finished when it has nothing left to wait for.
function invoke(handler, event, context) {
  let onEmptyLoop;
  return new Promise((resolve, reject) => {
    let result, returned;
    let called = false;
    const done = (error, value) => (error == null ? resolve(value) : reject(error));
    const callback = (error, value) => {
      if (called) return;
      [called, result] = [true, value];
      if (error != null || !context.callbackWaitsForEmptyEventLoop) done(error, value);
    };
    onEmptyLoop = () =>
      setImmediate(() => {
        if (called) resolve(result);
        else if (returned?.then) reject(fault("NodeJsExit", "the handler returned a promise that can never settle"));
        else resolve(handler.length < 3 ? returned : null);
      });
    process.once("beforeExit", onEmptyLoop);
    returned = handler(event, Object.assign(context, { done, succeed: resolve, fail: reject }), callback);
    if (typeof returned?.then === "function") returned.then((value) => resolve(called ? result : value), reject);
  }).finally(() => process.off("beforeExit", onEmptyLoop));
}

// process.memoryUsage reads /proc, which a confined function cannot open.
function replaceMemoryUsage() {
  const rss = () => process.resourceUsage().maxRSS * 1024;
  const usage = () => {
    const heap = require("node:v8").getHeapStatistics();
    return { rss: rss(), heapTotal: heap.total_heap_size, heapUsed: heap.used_heap_size, external: heap.external_memory, arrayBuffers: 0 };
  };
  try {
    process.memoryUsage();
  } catch {
    process.memoryUsage = Object.assign(usage, { rss });
  }
}

async function main() {
  // Output must reach the node before the response does.
  for (const stream of [process.stdout, process.stderr]) stream._handle?.setBlocking?.(true);
  replaceMemoryUsage();
  process.on("uncaughtException", crash);
  process.on("unhandledRejection", (reason) => crash(fault("UnhandledPromiseRejection", reason)));
  const handler = await loadHandler(env._HANDLER);
  errorRoute = null;
  while (!crashing) {
    const { headers, body } = await call("GET", "invocation/next");
    const invocation = `invocation/${headers["lambda-runtime-aws-request-id"]}`;
    errorRoute = `${invocation}/error`;
    let route = `${invocation}/response`;
    let response;
    try {
      response = JSON.stringify(await invoke(handler, JSON.parse(body), newContext(headers))) ?? "null";
    } catch (error) {
      [route, response] = [errorRoute, report(error)];
    }
    await new Promise(setImmediate); // lets a rejection that the handler left unhandled fail this invocation
    if (crashing) return;
    errorRoute = null;
    await call("POST", route, response);
  }
}

main().catch(crash);
