"""Drives each protocol of the AWS port through the services in testservices_test.go."""

import os

import boto3
from botocore.exceptions import ClientError

STRICT = os.environ["STRICT"] == "true"


def client(name, **options):
    return boto3.client(name, endpoint_url=os.environ["ENDPOINT"], **options)


def fails(status, code, words, call, **arguments):
    try:
        call(**arguments)
    except ClientError as e:
        error = e.response["Error"]
        got = (e.response["ResponseMetadata"]["HTTPStatusCode"], error["Code"])
        assert got == (status, code) and words in error["Message"], (got, error)
        assert e.response["ResponseMetadata"]["RequestId"]
        return e
    raise AssertionError(f"{call.__name__} succeeded, want {code}")


def nested(levels, leaf):
    value = {"S": leaf}
    for i in range(levels):
        value = {"L": [value]} if i % 2 else {"M": {"k": value}}
    return value


def json10():
    tables, streams = client("dynamodb"), client("dynamodbstreams")
    item = {'quote " and \\ é': {"S": "x"}, "deep": nested(32, "y")}
    assert tables.put_item(TableName="open", Item=item)["Attributes"] == item
    assert streams.list_streams(TableName="open")["Streams"] == [{"TableName": "open"}]
    assert client("kinesis").list_streams()["StreamNames"] == []
    fails(400, "SerializationException", "128 levels", tables.put_item, TableName="open", Item={"a": nested(70, "y")})
    fails(400, "ValidationException", "'item.a.member.m.k.member.s'", tables.put_item, TableName="open", Item={"a": nested(1, "far too long")})
    e = fails(400, "ResourceNotFoundException", "no such table", tables.put_item, TableName="open-missing", Item={})
    assert isinstance(e, tables.exceptions.ResourceNotFoundException)
    assert e.response["ResponseMetadata"]["HTTPHeaders"]["content-type"] == "application/x-amz-json-1.0"
    fails(400, "UnknownOperationException", "", tables.list_tables)
    if STRICT:
        fails(400, "AccessDeniedException", "dynamodb:PutItem", tables.put_item, TableName="closed", Item={})
        fails(400, "AccessDeniedException", "dynamodb:ListStreams", streams.list_streams, TableName="closed")
        forger = client("dynamodb", aws_access_key_id=os.environ["AWS_ACCESS_KEY_ID"], aws_secret_access_key="x")
        fails(400, "InvalidSignatureException", "", forger.put_item, TableName="open", Item={})


def query():
    sns = client("sns")
    attributes = {"a <&> b": "1 + 1 = 2 & é", "empty": ""}
    tags = [{"Key": f"k{i}", "Value": str(i)} for i in range(12)]
    assert sns.create_topic(Name="open", Attributes=attributes, Tags=tags)["TopicArn"] == "open"
    want = attributes | {f"tag {i}": f"k{i}={i}" for i in range(12)}
    assert sns.get_topic_attributes(TopicArn="open")["Attributes"] == want
    sns.create_topic(Name="open-bare", Tags=[])
    assert sns.get_topic_attributes(TopicArn="open-bare")["Attributes"] == {}
    e = fails(404, "NotFound", "no <such> topic", sns.get_topic_attributes, TopicArn="open-missing")
    assert isinstance(e, sns.exceptions.NotFoundException)
    fails(400, "ValidationError", "tags.1.member.key", sns.create_topic, Name="open", Tags=[{"Key": "far too long", "Value": ""}])
    fails(400, "InvalidAction", "ListTopics", sns.list_topics)
    if STRICT:
        fails(403, "AccessDenied", "sns:CreateTopic", sns.create_topic, Name="closed")


def rest_json():
    functions = client("lambda")
    arn = "arn:aws:lambda:us-east-1:000000000000:function:open"
    assert functions.invoke(FunctionName=arn, Payload=b"{}")["Payload"].read().decode() == arn + "({})"
    assert functions.update_function_configuration(FunctionName="open", Timeout=7)["Timeout"] == 7
    assert functions.update_function_configuration(FunctionName="open")["Timeout"] == 3
    fails(400, "ValidationException", "timeout", functions.update_function_configuration, FunctionName="open", Timeout=901)
    fails(404, "ResourceNotFoundException", "no such function", functions.delete_function, FunctionName="open")
    fails(404, "UnknownOperationException", "/2015-03-31/functions", functions.list_functions)
    if STRICT:
        fails(403, "AccessDeniedException", "lambda:InvokeFunction", functions.invoke, FunctionName="closed")


def rest_xml():
    s3 = client("s3")
    assert s3.put_object(Bucket="open", Key="hello", Body=b"hello")["ETag"] == "trailer NhCmhg=="
    for key, content in {"a//../b c+d=é": os.urandom(3 << 20), "empty": b""}.items():
        s3.put_object(Bucket="open", Key=key, Body=content)
        assert s3.get_object(Bucket="open", Key=key)["Body"].read() == content
    fails(404, "NoSuchKey", "no <such> key", s3.get_object, Bucket="open", Key="missing")
    if STRICT:
        fails(403, "AccessDenied", "s3:PutObject", s3.put_object, Bucket="closed", Key="k", Body=os.urandom(3 << 20))


json10()
query()
rest_json()
rest_xml()
