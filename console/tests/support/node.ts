import { expect } from "@playwright/test";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { devNull, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

const binary = process.env.RUNNEL_BINARY ?? resolve(import.meta.dirname, "../../../bin/runnel");

// The developer's own Runnel settings and AWS credentials must not reach the programs under test.
const env = { PATH: process.env.PATH, RUNNEL_CONFIG: devNull, AWS_EC2_METADATA_DISABLED: "true" };

const targets = {
  kinesis: "Kinesis_20131202",
  firehose: "Firehose_20150804",
  dynamodb: "DynamoDB_20120810",
  kinesisanalytics: "KinesisAnalytics_20150814",
  athena: "AmazonAthena",
  glue: "AWSGlue",
  logs: "Logs_20140328",
  monitoring: "GraniteServiceVersion20100801",
};

export interface AccessKey {
  id: string;
  secret: string;
}

export interface TestRecord {
  key?: string;
  /** Text and bytes are stored as they are, and anything else as JSON. */
  data: unknown;
}

const ports = new Set<number>();

/** Returns a free address below the ephemeral ports, so that no connection takes it while a node is down. */
export async function freeAddress(): Promise<string> {
  for (;;) {
    const port = randomInt(10_100, 12_000);
    if (ports.has(port)) continue;
    const server = createServer().listen(port, "127.0.0.1");
    try {
      await once(server, "listening");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") continue;
      throw error;
    }
    await once(server.close(), "close");
    ports.add(port);
    return `127.0.0.1:${port}`;
  }
}

async function kill(child: ChildProcess | undefined, signal: NodeJS.Signals) {
  if (child?.kill(signal)) await once(child, "exit");
}

/** A runnel process. It keeps its addresses and its data when it is restarted. */
export class RunnelNode {
  readonly directory = mkdtempSync(join(tmpdir(), "runnel-console-"));
  readonly auditLog = join(this.directory, "audit.log");
  /** The end of the node's log. */
  log = "";
  private process?: ChildProcess;
  private readonly clients: ChildProcess[] = [];

  private constructor(
    private readonly args: string[],
    readonly url: string,
    readonly grpc: string,
    readonly admin: string,
  ) {}

  /** Returns a node that is not started yet. */
  static async create(...args: string[]): Promise<RunnelNode> {
    const [http, grpc, admin] = [await freeAddress(), await freeAddress(), await freeAddress()];
    args.push("--http", http, "--grpc", grpc, "--admin", admin);
    return new RunnelNode(args, `http://${http}`, grpc, `http://${admin}`);
  }

  /** Returns three nodes in three zones, which form a cluster once all are started. */
  static async createCluster(...flags: string[]): Promise<Cluster> {
    const peers = [await freeAddress(), await freeAddress(), await freeAddress()] as const;
    const common = ["server", "--join", peers.join(), "--bootstrap-expect", "3", ...flags];
    const member = (i: 0 | 1 | 2) => RunnelNode.create(...common, "--peer", peers[i], "--zone", `zone-${"abc"[i]}`);
    const nodes: Cluster = [await member(0), await member(1), await member(2)];
    for (const node of nodes) node.args.push("--delivery-to", join(nodes[0].directory, "buckets"));
    return nodes;
  }

  get pid(): number | undefined {
    return this.process?.pid;
  }

  /** Starts the process and waits until the node is ready. */
  async start(): Promise<void> {
    const files = ["--data-dir", join(this.directory, "data"), "--audit-log", this.auditLog];
    const child = (this.process = spawn(binary, [...this.args, ...files], { env }));
    child.stderr.on("data", (text) => (this.log = (this.log + text).slice(-100_000)));
    await new Promise<void>((ready, fail) => {
      createInterface(child.stdout).on("line", (line) => line.startsWith("ready") && ready());
      child.on("error", (cause) => fail(new Error(`cannot run ${binary}; run "make build"`, { cause })));
      child.on("close", (code) => fail(new Error(`the node exited with code ${code}:\n${this.log}`)));
    });
  }

  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    await kill(this.process, signal);
  }

  /** Kills the commands that `background` started. */
  async killClients(): Promise<void> {
    for (const client of this.clients.splice(0)) await kill(client, "SIGKILL");
  }

  /** Kills nodes and then deletes their data, part of which they may share. */
  static async dispose(...nodes: RunnelNode[]): Promise<void> {
    await Promise.all(nodes.flatMap((node) => [node.killClients(), node.kill()]));
    for (const node of nodes) rmSync(node.directory, { recursive: true, force: true });
  }

  private clientEnv(key?: AccessKey) {
    return { ...env, RUNNEL_ENDPOINT: this.grpc, AWS_ACCESS_KEY_ID: key?.id, AWS_SECRET_ACCESS_KEY: key?.secret };
  }

  /** Runs a client command against this node and returns its output. */
  async cli(args: string[], { input, key }: { input?: string; key?: AccessKey } = {}): Promise<string> {
    const run = promisify(execFile)(binary, args, { env: this.clientEnv(key), maxBuffer: 64 << 20 });
    // A command that exits without reading its input reports the reason itself.
    run.child.stdin?.on("error", () => {}).end(input);
    return (await run).stdout;
  }

  /** Starts a client command that runs until the test ends. */
  background(args: string[]): ChildProcess {
    const child = spawn(binary, args, { env: this.clientEnv(), stdio: "ignore" });
    this.clients.push(child);
    return child;
  }

  /** Creates an access key; without options it has full access to its account. */
  async createKey(options: { user?: string; operator?: boolean; account?: string; policy?: object } = {}) {
    const args = ["key", "create", "--output", "json"];
    if (options.user) args.push("--user", options.user);
    if (options.operator) args.push("--operator");
    if (options.account) args.push("--for-account", options.account);
    if (options.policy) {
      const file = join(this.directory, `${randomUUID()}.json`);
      writeFileSync(file, JSON.stringify(options.policy));
      args.push("--policy", file);
    }
    return JSON.parse(await this.cli(args)) as AccessKey;
  }

  /** Sends a request with a well-formed dummy signature, which a strict node rejects. */
  private async send(service: string, region: string, path: string, init: RequestInit): Promise<Response> {
    const date = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
    const credential = `test/${date.slice(0, 8)}/${region}/${service}/aws4_request`;
    const headers = {
      ...init.headers,
      "X-Amz-Date": date,
      Authorization: `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=host;x-amz-date, Signature=${"0".repeat(64)}`,
      Connection: "close", // A pooled connection would not survive a restart of the node.
    };
    const response = await fetch(this.url + path, { ...init, headers });
    if (!response.ok) throw new Error(`${service} returned ${response.status}: ${await response.text()}`);
    return response;
  }

  /** Calls an AWS JSON operation once. */
  async aws<T = Record<string, unknown>>(
    service: keyof typeof targets,
    operation: string,
    input: object = {},
    region = "us-east-1",
    extraHeaders: Record<string, string> = {},
  ): Promise<T> {
    const headers = {
      ...extraHeaders,
      "Content-Type": `application/x-amz-json-${["dynamodb", "monitoring"].includes(service) ? "1.0" : "1.1"}`,
      "X-Amz-Target": `${targets[service]}.${operation}`,
    };
    const response = await this.send(service, region, "/", { method: "POST", headers, body: JSON.stringify(input) });
    return JSON.parse((await response.text()) || "{}") as T;
  }

  /** Calls a CloudFormation operation and returns its XML. */
  async cloudFormation(Action: string, form: Record<string, string>): Promise<string> {
    const body = new URLSearchParams({ ...form, Action, Version: "2010-05-15" });
    return (await this.send("cloudformation", "us-east-1", "/", { method: "POST", body })).text();
  }

  /** Sends an S3 request for "bucket" or "bucket/key". */
  s3(method: string, path: string, body?: string | Uint8Array): Promise<Response> {
    return this.send("s3", "us-east-1", `/${path.split("/").map(encodeURIComponent).join("/")}`, {
      method,
      body: body === undefined ? undefined : Buffer.from(body),
      headers: { "X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD" },
    });
  }

  /** Creates a stream unless it exists, and waits until it is active. It retries through elections. */
  async createStream(name: string, shards = 1, region?: string): Promise<void> {
    await expect(async () => {
      await this.aws("kinesis", "CreateStream", { StreamName: name, ShardCount: shards }, region).catch((error) => {
        if (!String(error).includes("ResourceInUseException")) throw error;
      });
      expect(await this.aws("kinesis", "DescribeStreamSummary", { StreamName: name }, region)).toMatchObject({
        StreamDescriptionSummary: { StreamStatus: "ACTIVE" },
      });
    }).toPass({ timeout: 90_000 });
  }

  /** Puts records and retries those that fail. After an election, a cluster may hold a record twice. */
  async put(stream: string, records: TestRecord[], region?: string): Promise<void> {
    const entries = records.map(({ key, data }, i) => {
      const bytes = typeof data === "string" || data instanceof Uint8Array ? data : JSON.stringify(data);
      return { PartitionKey: key ?? `key-${i}`, Data: Buffer.from(bytes).toString("base64") };
    });
    while (entries.length > 0) {
      let batch = entries.splice(0, 500);
      await expect(async () => {
        const input = { StreamName: stream, Records: batch };
        const output = await this.aws<{ Records: { ErrorCode?: string }[] }>("kinesis", "PutRecords", input, region);
        batch = batch.filter((_, i) => output.Records[i]?.ErrorCode);
        expect(output.Records.find((result) => result.ErrorCode)).toBeUndefined();
      }).toPass({ timeout: 90_000 });
    }
  }
}

export type Cluster = [RunnelNode, RunnelNode, RunnelNode];
