// aws-sdk-js v3 as it comes: for Kinesis it speaks HTTP/2 with prior knowledge.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CreateStreamCommand, DeleteStreamCommand, DeregisterStreamConsumerCommand, DescribeStreamConsumerCommand, DescribeStreamSummaryCommand,
  GetRecordsCommand, GetShardIteratorCommand, KinesisClient, ListShardsCommand, PutRecordCommand, PutRecordsCommand,
  RegisterStreamConsumerCommand, ResourceNotFoundException, SplitShardCommand, SubscribeToShardCommand,
  paginateListStreamConsumers, paginateListStreams, waitUntilStreamExists, waitUntilStreamNotExists,
} from '@aws-sdk/client-kinesis';

const clients = process.env.RUNNEL_ENDPOINTS.split(',').map((endpoint) => new KinesisClient({
  endpoint, region: 'us-east-1', credentials: { accessKeyId: process.env.AWS_ACCESS_KEY_ID, secretAccessKey: process.env.AWS_SECRET_ACCESS_KEY },
}));
let turn = 0;
const next = () => clients[turn++ % clients.length];
const send = (command) => next().send(command);

const StreamName = 'js';
const first = 'shardId-000000000000';
const text = (data) => Buffer.from(data).toString();
const active = async () => waitUntilStreamExists({ client: next(), maxWaitTime: 30, minDelay: 1, maxDelay: 1 }, { StreamName });

async function read(ShardId, from = { ShardIteratorType: 'TRIM_HORIZON' }) {
  const records = [];
  let { ShardIterator } = await send(new GetShardIteratorCommand({ StreamName, ShardId, ...from }));
  for (;;) {
    const page = await send(new GetRecordsCommand({ ShardIterator }));
    records.push(...page.Records);
    if (!page.NextShardIterator || page.MillisBehindLatest === 0) return { records, page };
    ShardIterator = page.NextShardIterator;
  }
}

before(async () => {
  await send(new CreateStreamCommand({ StreamName, ShardCount: 2 }));
  await active();
});

after(async () => {
  await send(new DeleteStreamCommand({ StreamName, EnforceConsumerDeletion: true }));
  await waitUntilStreamNotExists({ client: next(), maxWaitTime: 30, minDelay: 1, maxDelay: 1 }, { StreamName });
  for (const client of clients) client.destroy();
});

test('speaks HTTP/2', () => {
  for (const client of clients) assert.equal(client.config.requestHandler.metadata.handlerProtocol, 'h2');
});

test('put and get', async () => {
  const data = new Uint8Array([0, 1, 254, 255]);
  const put = await send(new PutRecordCommand({ StreamName, Data: data, PartitionKey: 'käy', ExplicitHashKey: '0' }));
  assert.equal(put.ShardId, first);
  const batch = await send(new PutRecordsCommand({
    StreamName, Records: Array.from({ length: 500 }, (_, i) => ({ Data: Buffer.from(`${i}`), PartitionKey: 'k', ExplicitHashKey: '0' })),
  }));
  assert.equal(batch.FailedRecordCount, 0);
  const { records, page } = await read(first);
  assert.deepEqual(new Uint8Array(records[0].Data), data);
  assert.equal(records[0].PartitionKey, 'käy');
  assert.ok(Math.abs(records[0].ApproximateArrivalTimestamp - Date.now()) < 60_000);
  assert.deepEqual(records.slice(1).map((r) => text(r.Data)), Array.from({ length: 500 }, (_, i) => `${i}`));
  assert.deepEqual(records.slice(1).map((r) => r.SequenceNumber), batch.Records.map((r) => r.SequenceNumber));
  assert.ok(page.NextShardIterator);
  const later = await read(first, { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: records[0].ApproximateArrivalTimestamp });
  assert.equal(later.records.length, 501);
});

test('many calls on one connection', async () => {
  const answers = await Promise.all(Array.from({ length: 200 }, (_, i) => clients[0].send(
    new PutRecordCommand({ StreamName, Data: Buffer.from(`${i}`), PartitionKey: 'k', ExplicitHashKey: `${2n ** 127n}` }))));
  assert.equal(new Set(answers.map((a) => a.SequenceNumber)).size, 200);
});

test('errors', async () => {
  await assert.rejects(send(new DescribeStreamSummaryCommand({ StreamName: 'missing' })), (e) => {
    assert.ok(e instanceof ResourceNotFoundException);
    assert.match(e.message, /^Stream missing under account \d{12} not found\.$/);
    assert.equal(e.$metadata.httpStatusCode, 400);
    return true;
  });
});

test('pages', async () => {
  const names = [];
  for await (const page of paginateListStreams({ client: next() }, { Limit: 1 })) names.push(...page.StreamNames);
  assert.ok(names.includes(StreamName));
  const page = await send(new ListShardsCommand({ StreamName, MaxResults: 1 }));
  const rest = await send(new ListShardsCommand({ NextToken: page.NextToken }));
  assert.deepEqual([...page.Shards, ...rest.Shards].map((s) => s.ShardId), [first, 'shardId-000000000001']);
});

async function consumer(ConsumerName) {
  const { StreamDescriptionSummary: { StreamARN } } = await send(new DescribeStreamSummaryCommand({ StreamName }));
  const { Consumer: { ConsumerARN } } = await send(new RegisterStreamConsumerCommand({ StreamARN, ConsumerName }));
  for (;;) {
    const { ConsumerDescription } = await send(new DescribeStreamConsumerCommand({ ConsumerARN }));
    if (ConsumerDescription.ConsumerStatus === 'ACTIVE') return { StreamARN, ConsumerARN };
    await sleep(50);
  }
}

test('subscribe to a shard until it ends', async () => {
  const { StreamARN, ConsumerARN } = await consumer('js');
  const consumers = [];
  for await (const page of paginateListStreamConsumers({ client: next() }, { StreamARN, MaxResults: 1 })) {
    consumers.push(...page.Consumers.map((c) => c.ConsumerName));
  }
  assert.deepEqual(consumers, ['js']);

  const ShardId = 'shardId-000000000001';
  const { EventStream } = await send(new SubscribeToShardCommand({ ConsumerARN, ShardId, StartingPosition: { Type: 'LATEST' } }));
  const hash = `${2n ** 128n - 1n}`;
  const seen = [];
  let put = 0;
  let end;
  const live = () => send(new PutRecordCommand({ StreamName, Data: Buffer.from(`live ${put++}`), PartitionKey: 'k', ExplicitHashKey: hash }));
  await live();
  for await (const { SubscribeToShardEvent: event } of EventStream) {
    assert.ok(event, 'an event of another kind');
    seen.push(...event.Records.map((r) => text(r.Data)));
    end = event;
    if (put < 3 && seen.length === put) { // one at a time: each must come by itself
      await live();
    } else if (seen.length === 3 && put === 3) {
      put++;
      await send(new SplitShardCommand({ StreamName, ShardToSplit: ShardId, NewStartingHashKey: `${2n ** 127n + 2n ** 126n}` }));
    }
  }
  assert.deepEqual(seen, ['live 0', 'live 1', 'live 2']);
  assert.equal(end.ContinuationSequenceNumber, undefined);
  assert.deepEqual(end.ChildShards.map((s) => s.ParentShards), [[ShardId], [ShardId]]);
  await active();
  await send(new DeregisterStreamConsumerCommand({ ConsumerARN }));
});
