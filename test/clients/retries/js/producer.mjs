// Makes the calls that ../driver.py asks for, with the AWS SDK for JavaScript v3.
import { createInterface } from 'node:readline';
import { Firehose } from '@aws-sdk/client-firehose';
import { Kinesis } from '@aws-sdk/client-kinesis';

const [endpoint, stream] = process.argv.slice(2);
const kinesis = new Kinesis({ endpoint });
const firehose = new Firehose({ endpoint });

const record = (name) => ({ Data: Buffer.from(`${name}\n`) });
const keyed = (name) => ({ ...record(name), PartitionKey: name });
const result = (r) => (r.ErrorCode ? `!${r.ErrorCode}` : r.RecordId ?? `${r.ShardId}/${r.SequenceNumber}`);

const operations = {
  'Kinesis.PutRecord': async ([name]) => [await kinesis.putRecord({ StreamName: stream, ...keyed(name) })],
  'Kinesis.PutRecords': async (names) => (await kinesis.putRecords({ StreamName: stream, Records: names.map(keyed) })).Records,
  'Firehose.PutRecord': async ([name]) => [await firehose.putRecord({ DeliveryStreamName: stream, Record: record(name) })],
  'Firehose.PutRecordBatch': async (names) =>
    (await firehose.putRecordBatch({ DeliveryStreamName: stream, Records: names.map(record) })).RequestResponses,
};

for await (const line of createInterface({ input: process.stdin })) {
  const [id, operation, ...names] = line.split(' ');
  operations[operation](names).then(
    (results) => console.log(id, results.map(result).join(' ')),
    (error) => console.log(id, 'error', `${error.code} ${error}`.replaceAll('\n', ' ')),
  );
}
