// Reads KCL applications from their lease tables.

import { account, client, fullName, isDenied, isNotFound, plainName, region } from "../../api";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { TableService } from "../../gen/runnel/v1/table_pb";
import { listStreams, traffic } from "../streams/data";
import { type Lease, mapLimited } from "./leases";

const tables = client(TableService);

/** The attribute names of the KCL for Java, which the other official languages share, and of vmware-go-kcl. */
const layouts = [
  { key: "leaseKey", owner: "leaseOwner", checkpoint: "checkpoint", renewal: "leaseCounter" },
  { key: "ShardID", owner: "AssignedTo", checkpoint: "Checkpoint", renewal: "LeaseTimeout" },
];

/** A lease key is a shard ID, or in multi-stream mode account:stream:creation time:shard ID. */
const leaseKey = /^(?:(\d{12}):([\w.-]+):\d+:)?(shardId-\d+)$/;
const isSequenceNumber = (checkpoint: string) => /^\d+$/.test(checkpoint);

export const maxItems = 30_000;
const checkpointsPerCall = 1000;
const checkpointsToVerify = 3;
const maxCandidates = 50;
/** Six times the KCL's default failover time. */
const notRenewedMs = 60_000;

type Item = Record<string, { S?: string; N?: string } | undefined>;

interface KclLease extends Lease {
  /** The stream's full name; empty if unknown. */
  stream: string;
  /** Changes whenever the owner renews the lease. */
  renewal: string;
}

function parseLease(item: Item): KclLease[] {
  const layout = layouts.find(({ key }) => item[key]);
  if (!layout) return [];
  const text = (name: string) => item[name]?.S ?? item[name]?.N ?? "";
  const [key, streamAccount, name, shard] = leaseKey.exec(text(layout.key)) ?? [];
  if (!key || !shard) return []; // KCL 3 also keeps its leader lock and worker metrics in the table
  const [owner, checkpoint] = [text(layout.owner), text(layout.checkpoint)];
  const held = owner ? "Leased" : "Unassigned";
  const stream = name ? streamIn(streamAccount, name) : "";
  return [
    {
      key,
      shard,
      stream,
      owner,
      checkpoint,
      renewal: text(layout.renewal),
      state: checkpoint === "SHARD_END" ? "Finished" : held,
    },
  ];
}

function streamIn(owner: string | undefined, name: string): string {
  return owner === account() ? fullName(name) : `${owner}/${region()}/${name}`;
}

/** Turns the error for a resource that is gone or off limits into undefined. */
export function skipInaccessible(error: unknown): undefined {
  if (!isDenied(error) && !isNotFound(error)) throw error;
}

async function scanLeases(table: string, signal: AbortSignal) {
  const leases: KclLease[] = [];
  const decoder = new TextDecoder();
  let after: Uint8Array = new Uint8Array();
  let scanned = 0;
  do {
    const page = await tables.scanTable({ table, after }, { signal });
    const found = page.items.flatMap((item) => parseLease(JSON.parse(decoder.decode(item)) as Item));
    leases.push(...found);
    scanned += page.items.length;
    after = page.next;
  } while (after.length && scanned < maxItems && leases.length);
  return { leases: leases.sort((a, b) => (a.key < b.key ? -1 : 1)), truncated: after.length > 0 };
}

const toCheckpoint = ({ shard, checkpoint }: Lease) => ({
  shard,
  sequenceNumber: isSequenceNumber(checkpoint) ? checkpoint : "",
});

/** Sets the lag of leases of one stream, or the reason why it is unknown. */
async function measure(stream: string, leases: Lease[], signal: AbortSignal) {
  for (let i = 0; i < leases.length; i += checkpointsPerCall) {
    const batch = leases.slice(i, i + checkpointsPerCall);
    const response = await traffic
      .getLag({ stream, checkpoints: batch.map(toCheckpoint) }, { signal })
      .catch(skipInaccessible);
    batch.forEach((lease, j) => {
      const lag = response?.lags[j];
      lease.problem = lag
        ? lag.problem
        : `stream ${plainName(stream)} does not exist, or you lack runnel:DescribeGroup on it`;
      if (lag && !lag.problem) lease.lag = { records: Number(lag.records), ms: Number(lag.ageMs) };
    });
  }
}

/**
 * Finds the stream that checkpoints came from, because a single-stream lease table does not name it.
 * A sequence number holds its shard's creation second. If several streams have such a shard, the one
 * that has the checkpointed records is taken. Returns "" if no single stream fits.
 */
async function identify(sample: Lease[], streams: Stream[], signal: AbortSignal): Promise<string> {
  const shardCreatedSec = BigInt.asUintN(36, BigInt(sample[0]?.checkpoint ?? 0) >> 148n);
  const candidates = streams
    .filter((s) => s.createdMs / 1000n <= shardCreatedSec)
    .sort((a, b) => Number(b.createdMs - a.createdMs))
    .slice(0, maxCandidates);
  const results = await mapLimited(candidates, async ({ name }) => {
    const response = await traffic
      .getLag({ stream: name, checkpoints: sample.map(toCheckpoint), verify: true }, { signal })
      .catch(skipInaccessible);
    const lags = response?.lags ?? [];
    return { name, valid: lags.some((lag) => !lag.foreign), records: lags.filter((lag) => lag.recordExists).length };
  });
  const [best, second] = results.filter((r) => r.valid).sort((a, b) => b.records - a.records);
  return best && best.records !== second?.records ? best.name : "";
}

/** Loads applications. It remembers what is costly to find out, so a view keeps one while it polls. */
export class KclReader {
  private readonly isLeaseTable = new Map<string, boolean>();
  private readonly sources = new Map<string, { stream: string; sample: string }>();
  private readonly renewals = new Map<string, { value: string; since: number }>();
  private streams?: { list: Promise<Stream[]>; signal: AbortSignal; at: number };

  /** Returns the full names of the region's tables that have the key of a lease table. */
  async leaseTables(signal: AbortSignal): Promise<string[]> {
    const names: string[] = [];
    let after = "";
    do {
      const page = await tables.listTables({ after }, { signal });
      names.push(...page.tables);
      after = page.next;
    } while (after);
    await mapLimited(
      names.filter((table) => !this.isLeaseTable.has(table)),
      async (table) => {
        const key = (await tables.describeTable({ table }, { signal }).catch(skipInaccessible))?.key;
        this.isLeaseTable.set(table, key?.length === 1 && layouts.some((layout) => layout.key === key[0]?.name));
      },
    );
    return names.filter((table) => this.isLeaseTable.get(table));
  }

  /** Loads an application's leases with their lag. chosen is its stream, if the user has named one. */
  async load(table: string, chosen: string, signal: AbortSignal) {
    const { leases, truncated } = await scanLeases(table, signal);
    const unnamed = leases.filter((lease) => !lease.stream);
    const source = chosen || (await this.source(table, unnamed, signal));
    for (const lease of unnamed) lease.stream = source;
    const streams = [...new Set(leases.map((lease) => lease.stream))].filter(Boolean);

    const measurable: KclLease[] = [];
    for (const lease of leases.filter(({ state }) => state !== "Finished")) {
      this.checkRenewal(table, lease);
      if (!lease.stream) lease.problem = "the stream is unknown";
      else if (isSequenceNumber(lease.checkpoint) || lease.checkpoint === "TRIM_HORIZON") measurable.push(lease);
      else lease.problem = "the application has not checkpointed a record there yet";
    }
    for (const stream of streams)
      await measure(
        stream,
        measurable.filter((lease) => lease.stream === stream),
        signal,
      );
    const workers = new Set(leases.filter(({ state }) => state === "Leased").map((lease) => lease.owner)).size;
    return { leases, streams, workers, truncated, multiStream: unnamed.length < leases.length };
  }

  private async source(table: string, leases: Lease[], signal: AbortSignal): Promise<string> {
    const newest = leases.filter((lease) => isSequenceNumber(lease.checkpoint)).slice(-checkpointsToVerify);
    const sample = newest.map((lease) => lease.checkpoint).join();
    const known = this.sources.get(table) ?? { stream: "", sample: "" };
    if (known.stream || known.sample === sample) return known.stream;
    // ListStreams has a quota of five calls a second, so the applications of one poll share a call.
    if (this.streams?.signal !== signal || Date.now() - this.streams.at > 2000) {
      this.streams = { list: listStreams(signal), signal, at: Date.now() };
    }
    const stream = await identify(newest, (await this.streams.list.catch(skipInaccessible)) ?? [], signal);
    this.sources.set(table, { stream, sample });
    return stream;
  }

  /** A worker that has died stays the owner until another takes over, so only renewals show that it is alive. */
  private checkRenewal(table: string, lease: KclLease) {
    const key = `${table} ${lease.key}`;
    const seen = this.renewals.get(key);
    if (seen?.value !== lease.renewal) this.renewals.set(key, { value: lease.renewal, since: Date.now() });
    else if (lease.owner && Date.now() - seen.since > notRenewedMs) lease.state = "Not renewed";
  }
}
