const AWS = require("aws-sdk");

const [s3, kinesis] = [new AWS.S3(), new AWS.Kinesis({ region: process.env.AWS_REGION })];

exports.handler = async (name) => {
  const object = { Bucket: name, Key: "a b" };
  await s3.createBucket({ Bucket: name }).promise();
  await s3.upload({ ...object, Body: "stored" }).promise();
  const request = kinesis.createStream({ StreamName: name, ShardCount: 1 });
  await request.promise();
  if (!request.httpRequest.headers.Authorization.includes("=content-type;")) throw new Error("strict auth would reject this signature");
  const missing = await new AWS.DynamoDB.DocumentClient().get({ TableName: name, Key: { id: 1 } }).promise().catch((error) => error.code);
  if (missing !== "ResourceNotFoundException") throw new Error(missing);
  const chosen = new AWS.SQS({ endpoint: "http://127.0.0.1:1" }).endpoint.href;
  if (chosen !== "http://127.0.0.1:1/") throw new Error(`the handler's endpoint became ${chosen}`);
  return (await fetch(s3.getSignedUrl("getObject", object))).text();
};
