// Version 2 of the SDK, which never signs Content-Type. run.sh also runs this file against nodes with TLS and strict auth.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

process.env.AWS_SDK_JS_SUPPRESS_MAINTENANCE_MODE_MESSAGE = '1';
const { default: AWS } = await import('aws-sdk');

const endpoints = process.env.RUNNEL_ENDPOINTS.split(',');
const strict = process.env.AWS_ACCESS_KEY_ID !== 'AKIAEXAMPLE';
let turn = 0;
const client = (Service, options) => new Service({
  endpoint: endpoints[turn++ % endpoints.length], region: 'us-east-1', maxRetries: 0, s3ForcePathStyle: true,
  credentials: new AWS.Credentials(process.env.AWS_ACCESS_KEY_ID, process.env.AWS_SECRET_ACCESS_KEY), ...options,
});
// Each call goes to the next node.
const calls = (Service, options) => new Proxy({}, { get: (_, name) => (input) => client(Service, options)[name](input).promise() });

async function until(check) {
  for (const deadline = Date.now() + 30_000; !(await check());) {
    assert.ok(Date.now() < deadline, 'it did not happen in time');
    await sleep(100);
  }
}

test('Kinesis, in JSON 1.1', async () => {
  const kinesis = calls(AWS.Kinesis), StreamName = 'js-v2';
  await kinesis.createStream({ StreamName, ShardCount: 1 });
  await until(async () => (await kinesis.describeStream({ StreamName })).StreamDescription.StreamStatus === 'ACTIVE');
  await kinesis.putRecords({ StreamName, Records: ['größe', 'two'].map((Data) => ({ Data, PartitionKey: 'k' })) });
  const { ShardIterator } = await kinesis.getShardIterator({ StreamName, ShardId: 'shardId-000000000000', ShardIteratorType: 'TRIM_HORIZON' });
  assert.deepEqual((await kinesis.getRecords({ ShardIterator })).Records.map((r) => r.Data.toString()), ['größe', 'two']);
  await assert.rejects(kinesis.describeStream({ StreamName: 'missing' }), { code: 'ResourceNotFoundException' });
  await kinesis.deleteStream({ StreamName });
});

test('DynamoDB, in JSON 1.0', async () => {
  const tables = calls(AWS.DynamoDB), items = calls(AWS.DynamoDB.DocumentClient), TableName = 'js-v2';
  await tables.createTable({
    TableName, BillingMode: 'PAY_PER_REQUEST', KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  });
  await until(async () => (await tables.describeTable({ TableName })).Table.TableStatus === 'ACTIVE');
  await items.put({ TableName, Item: { id: 'a', n: 1 } });
  assert.deepEqual((await items.get({ TableName, Key: { id: 'a' }, ConsistentRead: true })).Item, { id: 'a', n: 1 });
});

test('CloudFormation, STS and CloudWatch, with forms', async () => {
  const stacks = calls(AWS.CloudFormation), StackName = 'js-v2', Value = 'a b&c=ü+';
  const Resources = { Note: { Type: 'AWS::SSM::Parameter', Properties: { Name: '/js-v2/note', Type: 'String', Value } } };
  await stacks.createStack({ StackName, TemplateBody: JSON.stringify({ Resources }) });
  await until(async () => (await stacks.describeStacks({ StackName })).Stacks[0].StackStatus === 'CREATE_COMPLETE');
  assert.equal((await calls(AWS.SSM).getParameter({ Name: '/js-v2/note' })).Parameter.Value, Value);
  assert.equal((await calls(AWS.STS).getCallerIdentity({})).Account, '000000000000');
  const metrics = calls(AWS.CloudWatch);
  await metrics.putMetricData({ Namespace: 'js-v2', MetricData: [{ MetricName: 'calls', Value: 1 }] });
  await until(async () => (await metrics.listMetrics({ Namespace: 'js-v2' })).Metrics.length === 1);
});

test('Kinesis Video and Lambda, in REST', async () => {
  const video = calls(AWS.KinesisVideo);
  const { StreamARN } = await video.createStream({ StreamName: 'js-v2' });
  assert.equal((await video.describeStream({ StreamARN })).StreamInfo.StreamName, 'js-v2');
  const FunctionName = 'arn:aws:lambda:us-east-1:000000000000:function:missing'; // escaped in the path
  await assert.rejects(calls(AWS.Lambda).invoke({ FunctionName, Payload: '{}' }), { code: 'ResourceNotFoundException' });
});

test('Firehose, Glue, Athena and CloudWatch Logs', async () => {
  assert.deepEqual((await calls(AWS.Firehose).listDeliveryStreams({})).DeliveryStreamNames, []);
  await calls(AWS.Glue).createDatabase({ DatabaseInput: { Name: 'js_v2' } });
  assert.equal((await calls(AWS.Athena).getDatabase({ CatalogName: 'AwsDataCatalog', DatabaseName: 'js_v2' })).Database.Name, 'js_v2');
  const logs = calls(AWS.CloudWatchLogs);
  await logs.createLogGroup({ logGroupName: 'js-v2' });
  assert.equal((await logs.describeLogGroups({ logGroupNamePrefix: 'js-v2' })).logGroups.length, 1);
});

test('S3', async (t) => {
  const s3 = calls(AWS.S3), Bucket = 'js-v2', Key = "a b/ü+(1)*'!~.txt";
  const stored = async (Key) => {
    const { Body, ContentType } = await s3.getObject({ Bucket, Key });
    return [Body.toString(), ContentType];
  };
  await s3.createBucket({ Bucket });

  await t.test('put, copy, list and delete', async () => {
    await s3.putObject({ Bucket, Key, Body: 'hello', ContentType: 'text/plain', Metadata: { note: 'two  spaces' } });
    assert.deepEqual(await stored(Key), ['hello', 'text/plain']);
    await s3.copyObject({ Bucket, Key: 'copy', CopySource: encodeURIComponent(`${Bucket}/${Key}`) });
    await s3.putObjectTagging({ Bucket, Key, Tagging: { TagSet: [{ Key: 'k', Value: 'v' }] } });
    await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: 'copy' }] } });
    assert.deepEqual((await s3.listObjectsV2({ Bucket, Prefix: 'a b/' })).Contents.map((o) => o.Key), [Key]);
    await assert.rejects(s3.headObject({ Bucket, Key: 'copy' }), { code: 'NotFound' });
  });

  await t.test('a multipart upload of a stream, with Expect: 100-continue', async () => {
    const data = randomBytes(6 << 20);
    await s3.upload({ Bucket, Key: 'large', Body: Readable.from([data], { objectMode: false }), ContentType: 'video/mp4' });
    const { Body, ContentType, ETag } = await s3.getObject({ Bucket, Key: 'large' });
    assert.ok(Body.equals(data));
    assert.equal(ContentType, 'video/mp4');
    assert.match(ETag, /-2"$/);
  });

  for (const signatureVersion of [undefined, 'v4']) { // by default, URLs have Signature Version 2
    await t.test(`presigned URLs, signatureVersion: ${signatureVersion}`, async () => {
      const url = (operation, input) => client(AWS.S3, { signatureVersion }).getSignedUrl(operation, { Bucket, Key, ...input });
      const put = async (url, headers) => (await fetch(url, { method: 'PUT', body: Buffer.from('signed'), headers })).status;

      assert.equal(await put(url('putObject'), signatureVersion && { 'Content-Type': 'text/csv' }), 200);
      const typed = url('putObject', { ContentType: 'image/png', CacheControl: 'no-store', ACL: 'private', Metadata: { Note: 'n' } });
      const headers = { 'Content-Type': 'image/png' }; // the URL has the others
      assert.equal(await put(typed, headers), 200);
      const head = await s3.headObject({ Bucket, Key });
      assert.deepEqual([head.ContentType, head.CacheControl, head.Metadata], ['image/png', 'no-store', { note: 'n' }]);
      if (strict) { // the holder of the URL cannot choose another type
        assert.equal(await put(typed, { ...headers, 'Content-Type': 'text/html' }), signatureVersion ? 200 : 403);
        assert.deepEqual(await stored(Key), ['signed', 'image/png']);
      }

      const get = url('getObject', { ResponseContentDisposition: 'attachment; filename="a b.txt"' });
      const response = await fetch(get);
      assert.deepEqual([await response.text(), response.headers.get('Content-Disposition')], ['signed', 'attachment; filename="a b.txt"']);
      if (strict) assert.equal((await fetch(get.replace('.txt?', '.csv?'))).status, 403);
    });
  }
});

test('a wrong secret is rejected', { skip: !strict }, async () => {
  const wrong = { credentials: new AWS.Credentials(process.env.AWS_ACCESS_KEY_ID, 'mistyped') };
  await assert.rejects(calls(AWS.Kinesis, wrong).listStreams({}), { code: 'InvalidSignatureException' });
  await assert.rejects(calls(AWS.STS, wrong).getCallerIdentity({}), { code: 'SignatureDoesNotMatch' });
  await assert.rejects(calls(AWS.S3, wrong).listBuckets({}), { code: 'SignatureDoesNotMatch' });
});
