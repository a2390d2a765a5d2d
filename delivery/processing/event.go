package processing

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/jq"
	"github.com/runnel-io/runnel/stream"
)

// event is what Firehose sends to a function.
type event struct {
	InvocationID string        `json:"invocationId"`
	Delivery     string        `json:"deliveryStreamArn"`
	Region       string        `json:"region"`
	Source       string        `json:"sourceKinesisStreamArn,omitempty"`
	Records      []eventRecord `json:"records"`
}

type eventRecord struct {
	ID        string           `json:"recordId"`
	ArrivedMs int64            `json:"approximateArrivalTimestamp"`
	Data      []byte           `json:"data"`
	Kinesis   *kinesisMetadata `json:"kinesisRecordMetadata,omitempty"`
}

type kinesisMetadata struct {
	Sequence     string `json:"sequenceNumber"`
	Sub          int    `json:"subsequenceNumber"`
	PartitionKey string `json:"partitionKey"`
	Shard        string `json:"shardId"`
	ArrivedMs    int64  `json:"approximateArrivalTimestamp"`
}

// answer is what a function returns.
type answer struct {
	Records []answerRecord `json:"records"`
}

type answerRecord struct {
	ID       string  `json:"recordId"`
	Result   string  `json:"result"`
	Data     *string `json:"data"`
	Metadata struct {
		Keys  map[string]json.RawMessage `json:"partitionKeys"`
		Table *struct {
			Database  string `json:"destinationDatabaseName"`
			Name      string `json:"destinationTableName"`
			Operation string `json:"operation"`
		} `json:"otfMetadata"`
	} `json:"metadata"`
}

// idOf is what a function knows a record by: sequence number and place, in digits.
func idOf(id destination.ID) string {
	text := fmt.Sprintf("%s%06d", id.Sequence, id.Sub)
	if id.Part > 0 {
		text += fmt.Sprintf("%06d", id.Part)
	}
	return text
}

func (t *transformer) event(records []destination.Record) ([]byte, error) {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
	e := event{
		InvocationID: fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]),
		Delivery:     t.Delivery, Region: t.Region, Source: t.Source, Records: make([]eventRecord, len(records)),
	}
	for i := range records {
		r := &records[i]
		e.Records[i] = eventRecord{ID: idOf(r.ID), ArrivedMs: r.ArrivedMs, Data: r.Data}
		if r.Data == nil {
			e.Records[i].Data = []byte{} // "" and not null
		}
		if t.Source != "" {
			e.Records[i].Kinesis = &kinesisMetadata{
				Sequence: r.Sequence.String(), Sub: r.Sub, PartitionKey: r.PartitionKey, Shard: stream.ShardName(r.Sequence.Shard), ArrivedMs: r.ArrivedMs,
			}
		}
	}
	return json.Marshal(&e)
}

func decode(body []byte, a *answer) error {
	if err := checkValues(body, maxResponseValues); err != nil {
		return err
	}
	return json.Unmarshal(body, a)
}

// keyText returns the text of a partition key. An integer keeps all its digits.
func keyText(raw json.RawMessage) (text string, ok bool) {
	if len(bytes.TrimLeft(raw, "-0123456789")) == 0 {
		return string(raw), true
	}
	var v any
	if json.Unmarshal(raw, &v) != nil {
		return "", false
	}
	return jq.Text(v)
}

// read finds out from the answer of a function what has become of the records.
func (t *transformer) read(records []destination.Record, body []byte, attempts int) (o outcome) {
	var a answer
	if err := decode(body, &a); err != nil {
		return t.failAll(records, &FunctionError{codeUnreadable, fmt.Errorf("cannot decode the function's response: %w", err)}, attempts)
	}
	found := make(map[string]*answerRecord, len(a.Records))
	twice := map[string]bool{}
	for i := range a.Records {
		r := &a.Records[i]
		twice[r.ID] = twice[r.ID] || found[r.ID] != nil
		found[r.ID] = r
	}
	for _, r := range records {
		id := idOf(r.ID)
		passes, err := found[id].apply(&r)
		if twice[id] {
			passes, err = false, &FunctionError{codeDuplicated, errors.New("the function returned the record ID more than once")}
		}
		if fault := new(FunctionError); errors.As(err, &fault) {
			o.failed = append(o.failed, t.failure(r.ID, fault.Code, fault.Error(), attempts))
		} else if passes {
			o.records = append(o.records, r)
		}
	}
	return o
}

// apply changes a record to what the function has made of it, and tells whether it goes on.
func (a *answerRecord) apply(r *destination.Record) (passes bool, err error) {
	if a == nil {
		return false, &FunctionError{codeMissing, errors.New("the function did not return the record ID")}
	}
	switch a.Result {
	case "Dropped":
		return false, nil
	case "ProcessingFailed":
		return false, &FunctionError{codeRefused, errors.New("ProcessingFailed status set for record")}
	case "Ok":
	default:
		return false, &FunctionError{codeWrongResult, fmt.Errorf("a record's result must be Ok, Dropped or ProcessingFailed, not %.50q", a.Result)}
	}
	if a.Data == nil {
		return false, &FunctionError{codeWrongResult, errors.New("the function returned the result Ok without data")}
	}
	if r.Data, err = base64.StdEncoding.DecodeString(*a.Data); err != nil {
		return false, &FunctionError{codeWrongResult, fmt.Errorf("the record's data is not valid base64: %w", err)}
	}
	keys := make(map[string]string, len(a.Metadata.Keys))
	for name, v := range a.Metadata.Keys {
		if text, ok := keyText(v); ok {
			keys[name] = text
		}
	}
	addKeys(r, fromLambda, keys)
	if to := a.Metadata.Table; to != nil {
		r.Table = &destination.Table{Database: to.Database, Name: to.Name, Operation: to.Operation}
	}
	return true, nil
}
