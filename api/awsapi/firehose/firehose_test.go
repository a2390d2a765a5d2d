package firehose

import (
	"bytes"
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/apitest"
	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

var (
	home = stream.Realm{Account: "000000000000", Region: "us-east-1"}

	config = Config{Home: home, Fits: func(_ string, d *definition.Definition) error {
		if d.S3 != nil && d.S3.Bucket == "elsewhere" {
			return stream.Errorf(stream.CodeInvalidArgument, "there is no such place")
		}
		return nil
	}}

	_ Broker = (*broker.Broker)(nil)
)

type client struct {
	t *testing.T
	h *awsapi.Handler
	f *fake
}

func newClient(t *testing.T) *client {
	f := &fake{t: t, streams: map[string]*broker.Delivery{}}
	return &client{t, awsapi.New(awsapi.Config{Services: []awsapi.Service{Service(f, config)}}), f}
}

func (c *client) send(operation string, body []byte) (status int, answer map[string]any) {
	c.t.Helper()
	r := httptest.NewRequest("POST", "/", bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", "Firehose_20150804."+operation)
	r.Header.Set("X-Amz-Date", "20261104T000000Z")
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=A/20261104/us-east-1/firehose/aws4_request, SignedHeaders=host, Signature=0")
	w := httptest.NewRecorder()
	c.h.ServeHTTP(w, r)
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		c.t.Fatalf("%s answered %d %q: %v", operation, w.Code, w.Body, err)
	}
	return w.Code, answer
}

// do makes a call that must succeed.
func (c *client) do(operation, body string) map[string]any {
	c.t.Helper()
	status, answer := c.send(operation, []byte(body))
	if status != 200 {
		c.t.Fatalf("%s %s: %d %v", operation, body, status, answer)
	}
	return answer
}

// refused makes a call that must fail with a code, and words.
func (c *client) refused(operation, body, code, words string) {
	c.t.Helper()
	status, answer := c.send(operation, []byte(body))
	message, _ := answer["message"].(string)
	if status == 200 || answer["__type"] != code || !strings.Contains(message, words) {
		c.t.Errorf("%s %s: %d %v, want %s with %q", operation, body, status, answer, code, words)
	}
}

const bucket = `"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b"`

func TestMalformed(t *testing.T) {
	c := newClient(t)
	c.f.shut = true
	total := 0
	for _, op := range Service(c.f, config).Operations {
		for _, one := range apitest.Cases(op) {
			total++
			if status, answer := c.send(op.Name, one.Body); status != 400 || answer["__type"] != one.Code || answer[one.Member] != one.Message {
				t.Errorf("%s: %.300s\n got %d %v\nwant %s %s", one.Name, one.Body, status, answer, one.Code, one.Message)
			}
		}
	}
	if total < 500 {
		t.Errorf("only %d cases", total)
	}
}

func TestLifeOfADeliveryStream(t *testing.T) {
	c := newClient(t)
	created := c.do("CreateDeliveryStream", `{"DeliveryStreamName": "a", "Tags": [{"Key": "k", "Value": "v"}], "ExtendedS3DestinationConfiguration": {`+bucket+`,
		"Prefix": "in/", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 60}, "CompressionFormat": "GZIP", "CustomTimeZone": "Asia/Tokyo"}}`)
	if created["DeliveryStreamARN"] != "arn:aws:firehose:us-east-1:000000000000:deliverystream/a" {
		t.Errorf("created %v", created)
	}
	c.refused("CreateDeliveryStream", `{"DeliveryStreamName": "a", "S3DestinationConfiguration": {`+bucket+`}}`, "ResourceInUseException", "a")
	c.refused("UpdateDestination", `{"DeliveryStreamName": "a", "CurrentDeliveryStreamVersionId": "7", "DestinationId": "destinationId-000000000001",
		"ExtendedS3DestinationUpdate": {"Prefix": "out/"}}`, "ConcurrentModificationException", "")
	c.do("UpdateDestination", `{"DeliveryStreamName": "a", "CurrentDeliveryStreamVersionId": "1", "DestinationId": "destinationId-000000000001",
		"ExtendedS3DestinationUpdate": {"Prefix": "out/"}}`)
	c.refused("UpdateDestination", `{"DeliveryStreamName": "a", "CurrentDeliveryStreamVersionId": "2", "DestinationId": "destinationId-000000000001",
		"ExtendedS3DestinationUpdate": {"Prefix": "../"}}`, "InvalidArgumentException", "Prefix")
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	if d["DeliveryStreamStatus"] != "ACTIVE" || d["DeliveryStreamType"] != "DirectPut" || d["VersionId"] != "2" || d["HasMoreDestinations"] != false {
		t.Errorf("description %v", d)
	}
	to := d["Destinations"].([]any)[0].(map[string]any)
	want := `{"BucketARN":"arn:aws:s3:::b","BufferingHints":{"IntervalInSeconds":60,"SizeInMBs":1},"CloudWatchLoggingOptions":{"Enabled":false},` +
		`"CompressionFormat":"GZIP","CustomTimeZone":"Asia/Tokyo","EncryptionConfiguration":{"NoEncryptionConfig":"NoEncryption"},"Prefix":"out/",` +
		`"RoleARN":"arn:aws:iam::000000000000:role/r","S3BackupMode":"Disabled"}`
	if got, err := json.Marshal(to["ExtendedS3DestinationDescription"]); err != nil || string(got) != want || to["S3DestinationDescription"] == nil {
		t.Errorf("destination %s\nwant %s", got, want)
	}
	if tags := c.do("ListTagsForDeliveryStream", `{"DeliveryStreamName": "a"}`); len(tags["Tags"].([]any)) != 1 || tags["HasMoreTags"] != false {
		t.Errorf("tags %v", tags)
	}
	c.do("StartDeliveryStreamEncryption", `{"DeliveryStreamName": "a"}`)
	d = c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	if e := d["DeliveryStreamEncryptionConfiguration"].(map[string]any); e["Status"] != "ENABLED" || e["KeyType"] != "AWS_OWNED_CMK" {
		t.Errorf("encryption %v", e)
	}
	c.do("StopDeliveryStreamEncryption", `{"DeliveryStreamName": "a"}`)
	c.do("DeleteDeliveryStream", `{"DeliveryStreamName": "a"}`)
	c.refused("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`, "ResourceNotFoundException", "Firehose a under account 000000000000 not found.")
}

func TestPuts(t *testing.T) {
	c := newClient(t)
	c.do("CreateDeliveryStream", `{"DeliveryStreamName": "a", "S3DestinationConfiguration": {`+bucket+`}}`)
	if one := c.do("PutRecord", `{"DeliveryStreamName": "a", "Record": {"Data": "aGk="}}`); one["RecordId"] == "" || one["Encrypted"] != false {
		t.Errorf("put: %v", one)
	}
	c.f.refuse = func(i int) error {
		return []error{nil, stream.Errorf(stream.CodeOverloaded, "full"), stream.Errorf(stream.CodeUnknownOutcome, "lost")}[i]
	}
	batch := c.do("PutRecordBatch", `{"DeliveryStreamName": "a", "Records": [{"Data": "MQ=="}, {"Data": "Mg=="}, {"Data": "Mw=="}]}`)
	got, err := json.Marshal(batch["RequestResponses"])
	if err != nil || batch["FailedPutCount"] != 2.0 || !strings.Contains(string(got), `{"ErrorCode":"ServiceUnavailableException","ErrorMessage":"full"},{"ErrorCode":"InternalFailure","ErrorMessage":"lost"}`) {
		t.Errorf("batch: %v", batch)
	}
	if strings.Join(c.f.put, ",") != "hi,1" {
		t.Errorf("put were %q", c.f.put)
	}
	c.refused("PutRecord", `{"DeliveryStreamName": "a", "Record": {"Data": "`+strings.Repeat("AAAA", 400_000)+`"}}`, "ValidationException", "1024000")
	large := strings.Repeat(`{"Data": "`+strings.Repeat("AAAA", 300_000)+`"},`, 5)
	c.refused("PutRecordBatch", `{"DeliveryStreamName": "a", "Records": [`+strings.TrimSuffix(large, ",")+`]}`, "InvalidArgumentException", "4 MB")
}

// What is not built is refused by name, and what contradicts itself, too.
func TestRefusedConfigurations(t *testing.T) {
	c := newClient(t)
	create := func(rest, words string) {
		t.Helper()
		c.refused("CreateDeliveryStream", `{"DeliveryStreamName": "a", `+rest+`}`, "InvalidArgumentException", words)
	}
	for _, name := range missingKinds {
		create(`"`+name+`DestinationConfiguration": {"RoleARN": "x"}`, name+"DestinationConfiguration is not available")
	}
	extended := func(rest, words string) {
		t.Helper()
		create(`"ExtendedS3DestinationConfiguration": {`+bucket+`, `+rest+`}`, words)
	}
	extended(`"ProcessingConfiguration": {"Enabled": true, "Processors": [{"Type": "AppendDelimiterToRecord"}, {"Type": "AppendDelimiterToRecord", "Parameters": [{"ParameterName": "Delimiter", "ParameterValue": "|"}]}]}`, "one processor")
	extended(`"S3BackupMode": "Enabled"`, "the backup bucket")
	extended(`"Prefix": "!{timestamp:yyyy}/"`, "ErrorOutputPrefix cannot be null or empty when Prefix contains expressions")
	extended(`"CloudWatchLoggingOptions": {"Enabled": true}`, "LogGroupName")
	plain := `"S3DestinationConfiguration": {` + bucket + `}`
	create(`"DeliveryStreamType": "DirectPut"`, "Exactly one destination")
	create(plain+`, "ExtendedS3DestinationConfiguration": {`+bucket+`}`, "Exactly one destination")
	create(`"S3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::.."}`, "bucket")
	create(strings.Replace(plain, ":::b", ":::elsewhere", 1), "no such place")
	create(plain+`, "DeliveryStreamType": "MSKAsSource"`, "MSKAsSource is not available")
	create(plain+`, "DatabaseSourceConfiguration": {"Port": 1}`, "DatabaseSourceConfiguration is not available")
	create(plain+`, "DeliveryStreamEncryptionConfigurationInput": {"KeyType": "CUSTOMER_MANAGED_CMK"}`, "KeyARN is required")
	source := func(name string) string {
		return plain + `, "KinesisStreamSourceConfiguration": {"KinesisStreamARN": "arn:aws:kinesis:` + name + `", "RoleARN": "arn:aws:iam::000000000000:role/r"}`
	}
	create(source("us-east-1:000000000000:stream/s"), "only applicable")
	create(source("us-east-1:000000000000:stream/gone")+`, "DeliveryStreamType": "KinesisStreamAsSource"`, "gone")
	create(source("eu-west-1:000000000000:stream/s")+`, "DeliveryStreamType": "KinesisStreamAsSource"`, "another account or region")
	create(plain+`, "DeliveryStreamType": "KinesisStreamAsSource"`, "must be provided")
	create(source("us-east-1:000000000000:stream/s")+`, "DeliveryStreamType": "KinesisStreamAsSource", "DeliveryStreamEncryptionConfigurationInput": {"KeyType": "AWS_OWNED_CMK"}`, "only applicable")

	c.do("CreateDeliveryStream", `{"DeliveryStreamName": "a", `+source("us-east-1:000000000000:stream/s")+`, "DeliveryStreamType": "KinesisStreamAsSource"}`)
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	if from := d["Source"].(map[string]any)["KinesisStreamSourceDescription"].(map[string]any); d["DeliveryStreamType"] != "KinesisStreamAsSource" || from["DeliveryStartTimestamp"] != 2.0 {
		t.Errorf("description %v", d)
	}
	c.refused("StartDeliveryStreamEncryption", `{"DeliveryStreamName": "a"}`, "InvalidArgumentException", "not permitted")
}

func TestPages(t *testing.T) {
	c := newClient(t)
	for _, name := range []string{"a", "b", "c"} {
		c.do("CreateDeliveryStream", `{"DeliveryStreamName": "`+name+`", "S3DestinationConfiguration": {`+bucket+`}}`)
	}
	first := c.do("ListDeliveryStreams", `{"Limit": 2}`)
	if got, _ := json.Marshal(first["DeliveryStreamNames"]); string(got) != `["a","b"]` || first["HasMoreDeliveryStreams"] != true {
		t.Errorf("first page %v", first)
	}
	rest := c.do("ListDeliveryStreams", `{"ExclusiveStartDeliveryStreamName": "b"}`)
	if got, _ := json.Marshal(rest["DeliveryStreamNames"]); string(got) != `["c"]` || rest["HasMoreDeliveryStreams"] != false {
		t.Errorf("the rest %v", rest)
	}
}

// TestDocument keeps docs/reference/api/firehose.md as the descriptions are.
func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "Firehose operations", Service(&fake{t: t}, config)); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../../docs/reference/api/firehose.md", page.String())
}

// TestReadingTheSource checks what right a caller needs who has a stream delivered: no other spelling of
// its ARN escapes a policy that denies it.
func TestReadingTheSource(t *testing.T) {
	op := service{home: home}.create()
	for _, partition := range []string{"aws", "aws-cn", "any"} {
		body := `{"DeliveryStreamName":"d","KinesisStreamSourceConfiguration":{"KinesisStreamARN":"arn:` + partition + `:kinesis:us-east-1:000000000000:stream/orders","RoleARN":"r"}}`
		v, mismatch, err := json11.Decode([]byte(body), op.Input, new(shape.Arena))
		if err != nil || mismatch != "" {
			t.Fatal(mismatch, err)
		}
		want := []awsapi.Right{{Action: "kinesis:GetRecords", Resource: "arn:aws:kinesis:us-east-1:000000000000:stream/orders"}}
		if got := op.Also(&awsapi.Request{Struct: shape.StructOf(op.Input, v)}); !slices.Equal(got, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}

// TestReadingTheSchema checks what right a caller needs who has records converted by a table.
func TestReadingTheSchema(t *testing.T) {
	const table = "arn:aws:glue:us-east-1:000000000000:table/web/clicks"
	for said, want := range map[string]awsapi.Right{
		`"SchemaConfiguration": {"DatabaseName": "Web", "TableName": "clicks"}`:                        {Action: "glue:GetTable", Resource: table},
		`"SchemaConfiguration": {"DatabaseName": "web", "TableName": "clicks", "VersionId": "LATEST"}`: {Action: "glue:GetTable", Resource: table},
		`"SchemaConfiguration": {"DatabaseName": "web", "TableName": "clicks", "VersionId": "3"}`:      {Action: "glue:GetTableVersions", Resource: table},
		`"Enabled": false, "SchemaConfiguration": {"DatabaseName": "web", "TableName": "clicks"}`:      {},
		`"Enabled": true`: {},
	} {
		for _, op := range []awsapi.Operation{service{home: home}.create(), service{home: home}.update()} {
			member := map[string]string{"CreateDeliveryStream": "ExtendedS3DestinationConfiguration", "UpdateDestination": "ExtendedS3DestinationUpdate"}[op.Name]
			document := []byte(`{"` + member + `": {"DataFormatConversionConfiguration": {` + said + `}}}`)
			v, mismatch, err := json11.Decode(document, op.Input, new(shape.Arena))
			if err != nil || mismatch != "" {
				t.Fatal(mismatch, err)
			}
			got := awsapi.Right{}
			for _, right := range op.Also(&awsapi.Request{Struct: shape.StructOf(op.Input, v), Caller: auth.Caller{Realm: home}}) {
				got = right
			}
			if got != want {
				t.Errorf("%s, %s: %+v, want %+v", op.Name, said, got, want)
			}
		}
	}
}
