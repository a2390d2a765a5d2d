package processing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
)

const theFunction = "arn:aws:lambda:eu-west-1:000000000000:function:upper:live"

// functions is a function in this process.
type functions func(f Function, event []byte) ([]byte, error)

func (functions) Has(f Function) bool { return f.Name == "upper" }
func (functions) Close() error        { return nil }
func (f functions) Invoke(_ context.Context, to Function, event []byte) ([]byte, error) {
	return f(to, event)
}

// upper is a function that does what the first word of a record says.
func upper(_ Function, body []byte) ([]byte, error) {
	var e event
	if err := json.Unmarshal(body, &e); err != nil {
		return nil, err
	}
	var all []map[string]any
	for _, r := range e.Records {
		one := map[string]any{"recordId": r.ID, "result": "Ok", "data": []byte(strings.ToUpper(string(r.Data)))}
		switch string(r.Data) {
		case "drop":
			one = map[string]any{"recordId": r.ID, "result": "Dropped"}
		case "fail":
			one["result"] = "ProcessingFailed"
		case "odd":
			one["result"] = "ok"
		case "no data":
			delete(one, "data")
		case "no base64":
			one["data"] = "!"
		case "lose":
			continue
		case "twice":
			all = append(all, one)
		case "key":
			one["metadata"] = map[string]any{"partitionKeys": map[string]any{"k": "v", "n": 7}, "otfMetadata": map[string]any{"destinationTableName": "t", "destinationDatabaseName": "d"}}
		}
		all = append(all, one)
	}
	slices.Reverse(all) // any order will do
	return json.Marshal(map[string]any{"records": all})
}

func TestContractOfLambda(t *testing.T) {
	all := []Config{of("Lambda", "LambdaArn", theFunction)}
	s := &Surroundings{Functions: functions(upper)}
	got, failed := runIn(t, all, s, "a", "drop", "b", "fail", "odd", "no data", "no base64", "lose", "twice", "key")
	if texts := textsOf(got); !slices.Equal(texts, []string{"A", "B", "KEY"}) {
		t.Errorf("got %q", texts)
	}
	key := got[len(got)-1]
	if key.Keys[fromLambda+"k"] != "v" || key.Keys[fromLambda+"n"] != "7" || key.Table == nil || *key.Table != (destination.Table{Database: "d", Name: "t"}) {
		t.Errorf("metadata of %+v", key)
	}
	var codes []string
	for _, f := range failed {
		codes = append(codes, f.Code)
		if f.Details["lambdaArn"] != theFunction || f.Details["attemptsMade"] != 1 || f.Kind != destination.KindProcessing {
			t.Errorf("failure %+v", f)
		}
	}
	if want := []string{codeRefused, codeWrongResult, codeWrongResult, codeWrongResult, codeMissing, codeDuplicated}; !slices.Equal(codes, want) {
		t.Errorf("codes %q, want %q", codes, want)
	}
}

// The event is the one that functions written for Firehose expect.
func TestEventOfLambda(t *testing.T) {
	var seen map[string]any
	f := functions(func(to Function, event []byte) ([]byte, error) {
		if to != (Function{theFunction, "upper", "live"}) {
			t.Errorf("function %+v", to)
		}
		if err := json.Unmarshal(event, &seen); err != nil {
			t.Error(err)
		}
		return upper(to, event)
	})
	runIn(t, []Config{of("Lambda", "LambdaArn", theFunction)}, &Surroundings{Functions: f, Delivery: "arn:d", Source: "arn:s", Region: "eu-west-1"}, "a")
	id, _ := seen["invocationId"].(string)
	delete(seen, "invocationId")
	text, err := json.Marshal(seen)
	const number = "00000000000000000000000000000000000000000000000000000000"
	record := seen["records"].([]any)[0].(map[string]any)
	sequence := record["kinesisRecordMetadata"].(map[string]any)["sequenceNumber"].(string)
	want := `{"deliveryStreamArn":"arn:d","records":[{"approximateArrivalTimestamp":0,"data":"YQ==","kinesisRecordMetadata":{"approximateArrivalTimestamp":0,` +
		`"partitionKey":"","sequenceNumber":"` + sequence + `","shardId":"shardId-000000000000","subsequenceNumber":0},"recordId":"` + sequence + `000000"}],` +
		`"region":"eu-west-1","sourceKinesisStreamArn":"arn:s"}`
	if err != nil || string(text) != want || len(id) != 36 || len(sequence) != len(number) {
		t.Errorf("event %s\nwant  %s, %v", text, want, err)
	}
}

// A function that fails is called again, a while later, and the records are set aside if that
// does not help.
func TestRetriesOfLambda(t *testing.T) {
	for calls, want := range map[int32]int{3: 1, 4: 0} { // that fail: records that pass
		synctest.Test(t, func(t *testing.T) {
			var called atomic.Int32
			f := functions(func(to Function, event []byte) ([]byte, error) {
				if called.Add(1) <= calls {
					return nil, &FunctionError{CodeThrottled, errors.New("busy")}
				}
				return upper(to, event)
			})
			began := time.Now()
			got, failed := runIn(t, []Config{of("Lambda", "LambdaArn", theFunction)}, &Surroundings{Functions: f}, "a")
			if len(got) != want || len(failed) != 1-want || time.Since(began) != 7*time.Second {
				t.Errorf("%d failures: %v, failed %+v after %v", calls, got, failed, time.Since(began))
			}
			if len(failed) == 1 && (failed[0].Code != CodeThrottled || failed[0].Details["attemptsMade"] != 4) {
				t.Errorf("failure %+v", failed[0])
			}
		})
	}
}

// No event is larger than a function takes, and the records stay in order.
func TestEventsAreBounded(t *testing.T) {
	var events atomic.Int32
	f := functions(func(to Function, event []byte) ([]byte, error) {
		events.Add(1)
		if len(event) > MostBytes {
			t.Errorf("an event of %d bytes", len(event))
		}
		return upper(to, event)
	})
	var data, want []string
	for i := range 9 {
		text := fmt.Sprint(i, strings.Repeat("x", 1<<20-10))
		data, want = append(data, text), append(want, strings.ToUpper(text))
	}
	data = append(data, strings.Repeat("x", 5<<20))
	got, failed := runIn(t, []Config{of("Lambda", "LambdaArn", theFunction, "BufferSizeInMBs", "3")}, &Surroundings{Functions: f}, data...)
	if !slices.Equal(textsOf(got), want) || len(failed) != 1 || events.Load() != 3 {
		t.Errorf("%d records, %d failed, %d events", len(got), len(failed), events.Load())
	}
}

// Records of an attempt that is over are not set aside.
func TestLambdaEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	f := functions(func(Function, []byte) ([]byte, error) {
		cancel()
		return nil, errors.New("cut off")
	})
	stages, err := New([]Config{of("Lambda", "LambdaArn", theFunction)}, &Surroundings{Functions: f})
	if err != nil {
		t.Fatal(err)
	}
	for r, err := range stages[0](ctx, source("a"), func(f destination.Failure) { t.Errorf("set aside: %+v", f) }) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%+v, %v", r, err)
		}
	}
}

func TestUnknownFunction(t *testing.T) {
	c := of("Lambda", "LambdaArn", "arn:aws:lambda:eu-west-1:000000000000:function:other")
	if _, err := New([]Config{c}, &Surroundings{Functions: functions(upper)}); err == nil {
		t.Error("it is taken")
	}
}
