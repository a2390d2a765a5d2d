package kinesisapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/smithy-go/encoding/cbor"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/apitest"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
)

func (a api) handler() http.Handler {
	return awsapi.New(awsapi.Config{Services: []awsapi.Service{a.service()}, Guard: auth.New(auth.Config{Mode: auth.Off})})
}

func post(ctx context.Context, h http.Handler, encoding, operation string, body []byte) []byte {
	r, w := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/x-amz-"+encoding+"-1.1")
	r.Header.Set("X-Amz-Target", "Kinesis_20131202."+operation)
	h.ServeHTTP(w, r)
	return w.Body.Bytes()
}

func postCBOR(ctx context.Context, h http.Handler, operation string, body []byte) cbor.Map {
	decoded, _ := cbor.Decode(post(ctx, h, "cbor", operation, body))
	response, _ := decoded.(cbor.Map)
	return response
}

func TestMalformedRequests(t *testing.T) {
	h := api{}.handler()
	for _, op := range (api{}).service().Operations {
		for _, c := range apitest.Cases(op) {
			var got map[string]string
			if err := json.Unmarshal(post(t.Context(), h, "json", op.Name, c.Body), &got); err != nil || got["__type"] != c.Code || got[c.Member] != c.Message {
				t.Errorf("%s, %s: got %.300s, want %.300s", op.Name, c.Name, got, c.Message)
			}
			if got := postCBOR(t.Context(), h, op.Name, c.CBOR); got[c.Member] != cbor.String(cmp.Or(c.CBORMessage, c.Message)) {
				t.Errorf("%s in CBOR, %s: got %.300v", op.Name, c.Name, got)
			}
		}
	}
}

// fixture serves the queue "q" on the stream "s" in CBOR, which boto3's tests do not cover.
type fixture struct {
	*testbroker.Node
	api
	t *testing.T
}

const testBudgetBytes = 2 * smallResponseBytes

func simulate(t *testing.T, test func(*testing.T, fixture)) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Must(n.Broker.CreateStream(t.Context(), broker.StreamSpec{Name: "s", OnDemand: true}))
		queues := control.New(dispatch.Config{Broker: n.Broker, KV: n.KV})
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- queues.Run(ctx) }()
		defer func() { stop(); n.Must(<-done) }()
		f := fixture{n, api{queues, n.Broker, testbroker.Home, memory.NewShare(testBudgetBytes)}, t}
		f.call(ctx, "CreateQueue", cbor.Map{
			"QueueName": cbor.String("q"), "StreamConfigurationList": cbor.List{cbor.Map{"StreamARN": cbor.String(f.home.ARN("s"))}},
		})
		test(t, f)
	})
}

func (f fixture) call(ctx context.Context, operation string, input cbor.Map) cbor.Map {
	input["QueueARN"] = cbor.String(control.Ref{Realm: f.home, Name: "q"}.ARN())
	return postCBOR(ctx, f.handler(), operation, cbor.Encode(input))
}

// receiveFirst expects the first delivery of a record, and returns its receipt handle.
func (f fixture) receiveFirst(data string) cbor.Value {
	f.t.Helper()
	response := f.call(f.t.Context(), "ReceiveQueueRecords", cbor.Map{})
	if records, _ := response["QueueRecords"].(cbor.List); len(records) == 1 {
		if r := records[0].(cbor.Map); string(r["Data"].(cbor.Slice)) == data && r["ReceiveCount"] == cbor.Uint(1) {
			return r["ReceiptHandle"]
		}
	}
	f.t.Fatalf("want the first delivery of %.20q, got %.200s", data, response)
	return nil
}

func TestLongPolling(t *testing.T) {
	simulate(t, func(t *testing.T, f fixture) {
		time.AfterFunc(3*time.Second, func() { f.Put("s", "a") })
		began := time.Now()
		handle := f.receiveFirst("a")
		if waited := time.Since(began); waited.Round(time.Second) != 3*time.Second {
			t.Errorf("a record that was put after 3s arrived after %v", waited)
		}
		response := f.call(t.Context(), "AcknowledgeQueueRecords", cbor.Map{"Entries": cbor.List{cbor.Map{"ReceiptHandle": handle}}})
		if done, _ := response["Successful"].(cbor.List); len(done) != 1 {
			t.Errorf("acknowledging: %v", response)
		}
		began = time.Now()
		records, ok := f.call(t.Context(), "ReceiveQueueRecords", cbor.Map{})["QueueRecords"].(cbor.List)
		if waited := time.Since(began); !ok || len(records) > 0 || waited.Round(time.Second) != 9*time.Second {
			t.Errorf("an empty queue returned %v after %v", records, waited)
		}
	})
}

func TestAbandonedPollTakesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, f fixture) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		f.call(ctx, "ReceiveQueueRecords", cbor.Map{})
		f.Put("s", "a")
		f.receiveFirst("a")
	})
}

func TestResponseBudget(t *testing.T) {
	simulate(t, func(t *testing.T, f fixture) {
		f.Must(f.responses.Acquire(t.Context(), testBudgetBytes))
		f.Put("s", "small")
		f.receiveFirst("small")
		large := strings.Repeat("x", testBudgetBytes)
		f.Put("s", large)
		if code := f.call(t.Context(), "ReceiveQueueRecords", cbor.Map{})["__type"]; code != cbor.String(awsapi.CodeThrottling) {
			t.Errorf("with an exhausted budget: %v", code)
		}
		f.responses.Release(testBudgetBytes)
		f.receiveFirst(large)
		if !f.responses.TryAcquire(testBudgetBytes) {
			t.Error("a response that was sent still holds its budget")
		}
	})
}

func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "Kinesis queue operations", api{}.service()); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../../../docs/reference/api/queues.md", page.String())
}
