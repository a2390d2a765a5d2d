package kinesis

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/aws/smithy-go/encoding/cbor"
	"github.com/cockroachdb/datadriven"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/apitest"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

const (
	jsonType = "application/x-amz-json-1.1"
	cborType = "application/x-amz-cbor-1.1"
)

var _ Broker = (*broker.Broker)(nil)

func call(h *awsapi.Handler, operation string, body []byte) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, request("/", operation, body))
	return w
}

func request(url, operation string, body []byte) *http.Request {
	r := httptest.NewRequest("POST", url, bytes.NewReader(body))
	r.Header.Set("Content-Type", jsonType)
	r.Header.Set("X-Amz-Target", "Kinesis_20131202."+operation)
	r.Header.Set("X-Amz-Date", "20261104T000000Z")
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=A/20261104/us-east-1/kinesis/aws4_request, SignedHeaders=host, Signature=0")
	return r
}

// send makes a call over a connection.
func send(t *testing.T, url, media, operation string, body []byte) (status int, answer []byte) {
	t.Helper()
	r := request(url, operation, body)
	r.Header.Set("Content-Type", media)
	r.RequestURI = "" // which only servers know
	res, err := http.DefaultClient.Do(r.WithContext(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	answer, err = io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, answer
}

func newHandler(b Broker) *awsapi.Handler {
	return awsapi.New(awsapi.Config{Services: []awsapi.Service{Service(b, Config{Fits: fits, MakeTable: makeTable, ChannelID: func() string { return "c1" }})}})
}

// TestMalformed sends everything that the descriptions forbid: each is refused in the
// words of the service, and nothing of it reaches the broker.
func TestMalformed(t *testing.T) {
	f := &fake{t: t, shut: true}
	server := httptest.NewServer(newHandler(f))
	defer server.Close()
	total := 0
	for _, op := range Service(f, Config{}).Operations {
		t.Run(op.Name, func(t *testing.T) {
			f.t = t
			for _, c := range apitest.Cases(op) {
				total++
				refused(t, server.URL, &c)
			}
		})
	}
	t.Logf("%d cases", total)
	if total < 2000 {
		t.Errorf("only %d cases", total)
	}
}

// refused sends a case in both encodings and holds the answers against what they must be.
func refused(t *testing.T, url string, c *apitest.Case) {
	t.Helper()
	var inJSON map[string]string
	status, answer := send(t, url, jsonType, c.Operation, c.Body)
	if err := json.Unmarshal(answer, &inJSON); err != nil {
		t.Errorf("%s: %v: %.200s", c.Name, err, answer)
		return
	}
	if status != 400 || inJSON["__type"] != c.Code || inJSON[c.Member] != c.Message {
		t.Errorf("%s: %.300s\n got %d %.300s %.600s\nwant %s %.600s", c.Name, c.Body, status, inJSON["__type"], inJSON[c.Member], c.Code, c.Message)
	}
	status, answer = send(t, url, cborType, c.Operation, c.CBOR)
	decoded, err := cbor.Decode(answer)
	inCBOR, _ := decoded.(cbor.Map)
	want := cmp.Or(c.CBORMessage, c.Message)
	if err != nil || status != 400 || inCBOR["__type"] != cbor.String(c.Code) || inCBOR[c.Member] != cbor.String(want) {
		t.Errorf("%s in CBOR: %v\n got %d %.600v\nwant %s %.600s", c.Name, err, status, inCBOR, c.Code, want)
	}
}

// TestLimits sends every value that is just right: none is refused for its form.
func TestLimits(t *testing.T) {
	f := &fake{t: t, scatter: true}
	h := newHandler(f)
	for _, op := range Service(f, Config{}).Operations {
		for _, c := range apitest.Limits(op) {
			w := call(h, op.Name, c.Body)
			if strings.Contains(w.Body.String(), "validation error") || strings.Contains(w.Body.String(), awsapi.CodeSerialization) || w.Code >= 500 {
				t.Errorf("%s, %s: %d %.500s", op.Name, c.Name, w.Code, w.Body)
			}
		}
	}
}

// TestTooManyRecords checks the limit of the list itself, whose message prints objects.
func TestTooManyRecords(t *testing.T) {
	body := []byte(`{"StreamName":"orders","Records":[` + strings.Repeat(`{"Data":"","PartitionKey":"k"},`, 500) + `{"Data":"","PartitionKey":"k"}]}`)
	w := call(newHandler(&fake{t: t, shut: true}), "PutRecords", body)
	const prefix = `{"__type":"ValidationException","message":"1 validation error detected: Value '[com.amazonaws.kinesis.v20131202.PutRecordsRequestEntry@`
	const suffix = `]' at 'records' failed to satisfy constraint: Member must have length less than or equal to 500"}`
	if got := w.Body.String(); !strings.HasPrefix(got, prefix) || !strings.HasSuffix(got, suffix) || strings.Count(got, "PutRecordsRequestEntry@") != 501 {
		t.Errorf("%.300s", got)
	}
}

// TestOperations runs the files in testdata/operations: each call, what the broker was asked, and the answer.
func TestOperations(t *testing.T) {
	datadriven.Walk(t, "testdata/operations", func(t *testing.T, path string) { datadriven.RunTest(t, path, runOperation) })
}

func runOperation(t *testing.T, d *datadriven.TestData) string {
	f := &fake{t: t}
	var body bytes.Buffer
	if err := json.Compact(&body, []byte(d.Input)); err != nil {
		d.Fatalf(t, "%v", err)
	}
	w := call(newHandler(f), d.Cmd, body.Bytes())
	var out strings.Builder
	for _, c := range f.calls {
		fmt.Fprintln(&out, "->", c)
	}
	fmt.Fprintln(&out, w.Code)
	if w.Body.Len() > 0 {
		var pretty bytes.Buffer
		if err := json.Indent(&pretty, w.Body.Bytes(), "", " "); err != nil {
			d.Fatalf(t, "%v: %s", err, w.Body)
		}
		fmt.Fprintln(&out, pretty.String())
	}
	return out.String()
}

func blob(n int) string { return base64.StdEncoding.EncodeToString(make([]byte, n)) }

func TestRecordSizes(t *testing.T) {
	const most = stream.DefaultMaxRecordBytes
	h := newHandler(&fake{t: t})
	cases := []struct {
		op, body, want string
	}{
		{"PutRecord", `{"StreamName":"orders","PartitionKey":"k","Data":"` + blob(most-1) + `"}`, `"ShardId"`},
		{
			"PutRecord", `{"StreamName":"orders","PartitionKey":"k","Data":"` + blob(most) + `"}`,
			`{"__type":"ValidationException","message":"1 validation error detected: Value 'java.nio.HeapByteBuffer[pos=0 lim=1048576 cap=1048576]' at 'data' ` +
				`failed to satisfy constraint: Member must have length less than or equal to 1048576"}`,
		},
		{
			"PutRecords", `{"StreamName":"orders","Records":[{"PartitionKey":"k","Data":""},{"PartitionKey":"k","Data":"` + blob(most) + `"}]}`,
			`at 'records.2.member.data' failed to satisfy constraint: Member must have length less than or equal to 1048576"}`,
		},
		{"PutRecord", `{"StreamName":"missing","PartitionKey":"k","Data":"` + blob(most) + `"}`, `"ResourceNotFoundException"`},
		{
			"PutRecords", `{"StreamName":"orders","Records":[` + strings.Repeat(`{"PartitionKey":"k","Data":"`+blob(most-1)+`"},`, 10) + `{"PartitionKey":"k","Data":""}]}`,
			`{"__type":"InvalidArgumentException","message":"Records size exceeds 10 MB limit"}`,
		},
	}
	for _, c := range cases {
		if w := call(h, c.op, []byte(c.body)); !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s %.80s...: %.300s", c.op, c.body, w.Body)
		}
	}
}

// TestEveryOperation checks that the operations are those of the service's model, and that
// each can say what it is about.
func TestEveryOperation(t *testing.T) {
	names := strings.Fields(`AddTagsToStream CreateChannel CreateStream DecreaseStreamRetentionPeriod DeleteChannel DeleteResourcePolicy
		DeleteStream DeregisterStreamConsumer DescribeAccountSettings DescribeChannel DescribeLimits DescribeStream DescribeStreamConsumer
		DescribeStreamSummary DisableEnhancedMonitoring EnableEnhancedMonitoring GetRecords GetResourcePolicy GetShardIterator
		IncreaseStreamRetentionPeriod ListChannels ListShards ListStreamConsumers ListStreams ListTagsForResource ListTagsForStream
		MergeShards PutRecord PutRecords PutResourcePolicy RegisterStreamConsumer RemoveTagsFromStream SplitShard StartStreamEncryption
		StopStreamEncryption SubscribeToShard TagResource UntagResource UpdateAccountSettings UpdateChannel UpdateMaxRecordSize
		UpdateShardCount UpdateStreamMode UpdateStreamRecordDistributionStrategy UpdateStreamWarmThroughput`)
	var got []string
	for _, op := range Service(&fake{t: t}, Config{}).Operations {
		got = append(got, op.Name)
		if op.Resource == nil || (op.Handle == nil) == (op.Stream == nil) || op.Doc == "" {
			t.Errorf("%s lacks something", op.Name)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, names) {
		t.Errorf("operations are %v", got)
	}
}

// TestARNStandsForName gives every operation that takes a stream's name its ARN instead, and a StreamId, which
// is ignored.
func TestARNStandsForName(t *testing.T) {
	f := &fake{t: t, scatter: true}
	h := newHandler(f)
	tried := 0
	for _, op := range Service(f, Config{}).Operations {
		if op.Input.Index([]byte("StreamARN")) < 0 || op.Input.Index([]byte("StreamName")) < 0 {
			continue
		}
		tried++
		var input map[string]any
		if err := json.Unmarshal(apitest.Valid(op), &input); err != nil {
			t.Fatal(err)
		}
		input["StreamARN"], input["StreamId"] = "arn:aws:kinesis:us-east-1:000000000000:stream/orders", "abcdefghij0123456789-abc"
		if input["EncryptionType"] != nil {
			input["EncryptionType"] = "KMS"
		}
		body, err := json.Marshal(input)
		if err != nil {
			t.Fatal(err)
		}
		f.calls = nil
		if w := call(h, op.Name, body); w.Code != 200 || !strings.Contains(fmt.Sprint(f.calls), "orders") {
			t.Errorf("%s: %d %s after %v", op.Name, w.Code, w.Body, f.calls)
		}
	}
	if tried < 20 {
		t.Errorf("only %d operations", tried)
	}
}

// TestMatchersAgree holds the hand-written matchers to the patterns they stand for.
func TestMatchersAgree(t *testing.T) {
	texts := []string{
		"", "0", "00", "01", "1", "10", "a", "a b", "\u00e9", "-1", "x.y_z-0", "1\n", strings.Repeat("9", 39), strings.Repeat("9", 40),
		strings.Repeat("1", 129), strings.Repeat("1", 130),
	}
	for _, p := range []*shape.Pattern{namePattern, hashKey.Pattern, sequenceNumber.Pattern} {
		plain := shape.Regexp(p.Text, p.Good, p.Bad)
		for _, text := range append(texts, p.Good, p.Bad) {
			if p.Match([]byte(text)) != plain.Match([]byte(text)) {
				t.Errorf("%s and its matcher disagree about %q", p.Text, text)
			}
		}
	}
}

// TestDocument checks that docs/reference/api/kinesis.md is what the descriptions say.
func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "Kinesis operations", Service(&fake{t: t}, Config{})); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../../docs/reference/api/kinesis.md", page.String())
}

func FuzzRequests(f *testing.F) {
	broker := &fake{t: new(testing.T)}
	ops := Service(broker, Config{}).Operations
	for i, op := range ops {
		f.Add(uint8(i), apitest.Valid(op))
	}
	h := newHandler(broker)
	f.Fuzz(func(t *testing.T, which uint8, body []byte) {
		broker.calls = nil
		w := call(h, ops[int(which)%len(ops)].Name, body)
		if w.Code >= 500 || w.Body.Len() > 0 && !json.Valid(w.Body.Bytes()) && len(body) > 0 {
			t.Fatalf("%d %q", w.Code, w.Body)
		}
	})
}

func TestChannelIsNoResourceForTagsOrPolicies(t *testing.T) {
	h := awsapi.New(awsapi.Config{Services: []awsapi.Service{Service(&fake{t: t}, Config{})}})
	for _, op := range []string{"ListTagsForResource", "GetResourcePolicy"} {
		w := call(h, op, []byte(`{"ResourceARN":"arn:aws:kinesis:us-east-1:000000000000:channel/lake"}`))
		if !strings.Contains(w.Body.String(), `"ValidationException"`) {
			t.Errorf("%s: got %s", op, w.Body)
		}
	}
}
