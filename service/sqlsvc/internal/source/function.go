package source

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/google/uuid"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

// Result is what a pre-processor did with a record.
type Result uint8

// The results. A Failed record keeps its original data.
const (
	Ok Result = iota
	Dropped
	Failed
)

// maxFunctionRecordBytes is the largest record whose base64 form fits into an event.
const maxFunctionRecordBytes = processing.MostBytes/4*3 - 4096

// Event is the input of a pre-processor or of a function that is an output.
type Event struct {
	InvocationID   string        `json:"invocationId"`
	ApplicationARN string        `json:"applicationArn"`
	StreamARN      string        `json:"streamArn,omitempty"`
	Records        []EventRecord `json:"records"`
}

// EventRecord is a record of an Event. It has one kind of metadata.
type EventRecord struct {
	ID       string          `json:"recordId"`
	Stream   *sourceMetadata `json:"kinesisStreamRecordMetadata,omitempty"`
	Delivery *sourceMetadata `json:"kinesisFirehoseRecordMetadata,omitempty"`
	Output   *OutputMetadata `json:"lambdaDeliveryRecordMetadata,omitempty"`
	Data     []byte          `json:"data"`
}

type sourceMetadata struct {
	Shard        string `json:"shardId,omitempty"`
	PartitionKey string `json:"partitionKey,omitempty"`
	Sequence     string `json:"sequenceNumber,omitempty"`
	ArrivedMs    int64  `json:"approximateArrivalTimestamp"`
}

// OutputMetadata counts the failed deliveries of a record.
type OutputMetadata struct {
	RetryHint int `json:"retryHint"`
}

// Response is a function's response for one record.
type Response struct {
	ID     string          `json:"recordId"`
	Result string          `json:"result"`
	Data   json.RawMessage `json:"data"` // raw, because it is ignored unless a pre-processor says Ok
}

// Invoke calls a function once and returns its responses in the order of the event's records. Each
// record must have exactly one response, with one of the given results.
func (e Env) Invoke(ctx context.Context, f app.Resource, event Event, results ...string) ([]Response, error) {
	if e.FunctionsOf == nil {
		return nil, fmt.Errorf("cannot call %s: this server has no functions configured", f.ARN)
	}
	event.InvocationID = uuid.NewString()
	request, err := json.Marshal(event)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, processing.LongestCall)
	defer cancel()
	owner, err := arn.Parse(event.ApplicationARN)
	if err != nil {
		return nil, err
	}
	body, err := e.FunctionsOf(stream.Realm{Account: owner.AccountID, Region: owner.Region}).Invoke(ctx, f.Function(), request)
	if err != nil {
		return nil, fmt.Errorf("function %s failed: %w", f.ARN, err)
	}
	responses, err := matchResponses(body, event.Records, results)
	if err != nil {
		return nil, fmt.Errorf("function %s returned an invalid response: %w", f.ARN, err)
	}
	return responses, nil
}

func matchResponses(body []byte, records []EventRecord, results []string) ([]Response, error) {
	var parsed struct {
		Records []Response `json:"records"`
	}
	if err := json.Unmarshal(body, &parsed); err != nil {
		return nil, err
	}
	if len(parsed.Records) != len(records) {
		return nil, fmt.Errorf("it has %d records, but the event had %d", len(parsed.Records), len(records))
	}
	byID := make(map[string]Response, len(records))
	for _, r := range parsed.Records {
		byID[r.ID] = r
	}
	for i, record := range records {
		r, ok := byID[record.ID]
		if !ok {
			return nil, fmt.Errorf("recordId %s is missing", record.ID)
		}
		if !slices.Contains(results, r.Result) {
			return nil, fmt.Errorf("record %s has result %.40q instead of one of %q", r.ID, r.Result, results)
		}
		parsed.Records[i] = r
	}
	return parsed.Records, nil
}

// Preprocess passes records of the source from through the function f. It returns a copy of each
// record with its result and new data. A record that is too large for an event counts as Failed.
func (e Env) Preprocess(ctx context.Context, applicationARN string, from, f app.Resource, records []Record) ([]Record, error) {
	const metadataBytes, eventBytes = 256, 1 << 20
	records = slices.Clone(records)
	for next := 0; next < len(records); {
		event := Event{ApplicationARN: applicationARN, StreamARN: from.ARN}
		var sent []*Record
		for bytes := 0; next < len(records); next++ {
			r := &records[next]
			if len(r.Data) > maxFunctionRecordBytes {
				r.Result = Failed
				continue
			}
			// Small events leave room for a response that is larger.
			if bytes += r.Size() + metadataBytes; bytes > eventBytes && len(sent) > 0 {
				break
			}
			sent, event.Records = append(sent, r), append(event.Records, eventRecord(from.Kind, r, next))
		}
		if len(sent) == 0 {
			break
		}
		responses, err := e.Invoke(ctx, f, event, "Ok", "Dropped", "ProcessingFailed")
		if err != nil {
			return nil, err
		}
		for i, response := range responses {
			switch r := sent[i]; response.Result {
			case "Dropped":
				r.Result, r.Data = Dropped, nil
			case "ProcessingFailed":
				r.Result = Failed
			default:
				r.Data = nil // or Unmarshal might write into the shared block
				if json.Unmarshal(response.Data, &r.Data) != nil || r.Data == nil {
					return nil, fmt.Errorf("function %s returned an invalid response: record %s is Ok, but has no base64 data", f.ARN, response.ID)
				}
			}
		}
	}
	return records, nil
}

func eventRecord(kind app.Kind, r *Record, index int) EventRecord {
	record := EventRecord{ID: r.Sequence.String(), Data: r.Data}
	if r.Sequence == (stream.Sequence{}) { // a part of an object, sampled for discovery
		record.ID = fmt.Sprint(index)
	}
	if record.Data == nil {
		record.Data = []byte{} // "" instead of null
	}
	if kind == app.Delivery {
		record.Delivery = &sourceMetadata{ArrivedMs: r.ArrivedMs}
	} else {
		record.Stream = &sourceMetadata{stream.ShardName(r.Sequence.Shard), r.PartitionKey, record.ID, r.ArrivedMs}
	}
	return record
}
