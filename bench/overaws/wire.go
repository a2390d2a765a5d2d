package overaws

import (
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// writer appends a request body. Structures and lists are ended by who began them.
type writer interface {
	begin()
	end()
	beginList()
	endList()
	name(string)
	text(string)
	blob([]byte)
	number(int64)
	bytes() []byte
}

// reader goes through an answer's body, value by value. After the first fault everything is
// empty; fault tells of it.
type reader interface {
	// each calls member with the name of each member of a structure, whose value member reads or skips.
	// Those that are null are left out.
	each(member func(name string))
	// items calls item for each element of a list.
	items(item func())
	text() string
	// view is text without a copy. Like the name of a member, it is valid until the body is reused.
	view() string
	// blob lies in the body, or in memory of its own.
	blob() []byte
	number() float64
	skip()
	fault() error
}

// viewOf returns b as a string. Readers overwrite only the blobs of a body.
func viewOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// only reads an object: it calls read for the value of one member, and skips the others.
func only(r reader, member string, read func()) {
	r.each(func(name string) {
		if name != member {
			r.skip()
			return
		}
		read()
	})
}

// codec is an encoding of bodies.
type codec struct {
	media  string
	writer func(room []byte) writer // appends to room
	reader func(body []byte) reader
}

var codecs = map[string]codec{
	"json": {"application/x-amz-json-1.1", newJSONWriter, newJSONReader},
	"cbor": {"application/x-amz-cbor-1.1", newCBORWriter, newCBORReader},
}

var errMalformed = errors.New("malformed response")

func appendRecord(w writer, r *client.Record) {
	w.name("Data")
	w.blob(r.Data)
	w.name("PartitionKey")
	w.text(r.PartitionKey)
	if r.ExplicitHashKey != nil {
		w.name("ExplicitHashKey")
		w.text(r.ExplicitHashKey.String())
	}
}

// putBody is the request for records, in room if that is enough, and the operation that it is for.
func (c codec) putBody(room []byte, streamName string, records []client.Record, bytes int) (operation string, body []byte) {
	w := c.writer(slices.Grow(room[:0], bytes*4/3+100*len(records)+100))
	w.begin()
	w.name("StreamName")
	w.text(streamName)
	if len(records) == 1 {
		appendRecord(w, &records[0])
		w.end()
		return "PutRecord", w.bytes()
	}
	w.name("Records")
	w.beginList()
	for i := range records {
		w.begin()
		appendRecord(w, &records[i])
		w.end()
	}
	w.endList()
	w.end()
	return "PutRecords", w.bytes()
}

// putResults reads the answer to a request for so many records.
func (c codec) putResults(body []byte, records int) ([]client.PutResult, error) {
	results := make([]client.PutResult, 0, records)
	r := c.reader(body)
	next := putResultReader(r)
	if records == 1 {
		results = append(results, next())
	} else {
		only(r, "Records", func() { r.items(func() { results = append(results, next()) }) })
	}
	if err := r.fault(); err != nil {
		return nil, stream.Wrap(stream.CodeUnknownOutcome, err, "cannot decode the put response")
	}
	if len(results) != records {
		return nil, stream.Errorf(stream.CodeUnknownOutcome, "sent %d records, but the response has %d results", records, len(results))
	}
	return results, nil
}

// putResultReader returns a function that reads the next result from r. The results share one
// callback, which would otherwise be allocated for each of them, with its variables.
func putResultReader(r reader) func() client.PutResult {
	var sequence, code, message string
	member := func(name string) {
		switch name {
		case "SequenceNumber":
			sequence = r.view()
		case "ErrorCode":
			code = r.text()
		case "ErrorMessage":
			message = r.text()
		default:
			r.skip()
		}
	}
	return func() (res client.PutResult) {
		sequence, code, message = "", "", ""
		if r.each(member); code != "" {
			res.Err = errorOf(code, message)
			return res
		}
		res.Sequence, res.Err = parseSequence(sequence)
		return res
	}
}

// page is an answer to GetRecords, or an event of SubscribeToShard.
type page struct {
	records      []client.StoredRecord
	next         string // iterator
	continuation string
	behind       float64
	ended        bool // there are children
}

func (c codec) page(body []byte) (*page, error) {
	p := &page{}
	r := c.reader(body)
	r.each(func(name string) {
		switch name {
		case "Records":
			r.items(func() { p.records = append(p.records, storedRecord(r)) })
		case "NextShardIterator":
			p.next = r.text()
		case "ContinuationSequenceNumber":
			p.continuation = r.text()
		case "MillisBehindLatest":
			p.behind = r.number()
		case "ChildShards":
			p.ended = true
			r.skip()
		default:
			r.skip()
		}
	})
	if err := r.fault(); err != nil {
		return nil, stream.Wrap(stream.CodeUnavailable, err, "cannot decode the records in the response")
	}
	return p, nil
}

func storedRecord(r reader) (rec client.StoredRecord) {
	r.each(func(name string) {
		switch name {
		case "SequenceNumber":
			rec.Sequence, _ = parseSequence(r.view()) // one that is no number of ours is 0
		case "PartitionKey":
			rec.PartitionKey = r.text()
		case "Data":
			rec.Data = r.blob()
		default:
			r.skip()
		}
	})
	return rec
}

// errorCodes are the codes of errors in our own catalogue.
var errorCodes = map[string]stream.Code{
	"ProvisionedThroughputExceededException": stream.CodeThroughputExceeded,
	"LimitExceededException":                 stream.CodeLimitExceeded,
	"ThrottlingException":                    stream.CodeLimitExceeded,
	"ResourceNotFoundException":              stream.CodeNotFound,
	"ResourceInUseException":                 stream.CodeInUse,
	"ExpiredIteratorException":               stream.CodeExpiredIterator,
	"ValidationException":                    stream.CodeValidation,
	"InvalidArgumentException":               stream.CodeInvalidArgument,
	"AccessDeniedException":                  stream.CodeAccessDenied,
	"UnrecognizedClientException":            stream.CodeAccessDenied,
	"ServiceUnavailable":                     stream.CodeUnavailable,
	"ServiceUnavailableException":            stream.CodeUnavailable,
	"InternalFailure":                        stream.CodeUnknownOutcome,
	"InternalFailureException":               stream.CodeUnknownOutcome,
}

func errorOf(code, message string) error {
	if known, ok := errorCodes[code]; ok {
		return stream.Errorf(known, "%s: %s", code, message)
	}
	return &stream.Error{Code: stream.CodeInternal, Message: fmt.Sprintf("%s: %s", code, message)}
}

// parseSequence drops the digits that a stream puts in front of its numbers once it has replaced a foreign source.
func parseSequence(text string) (stream.Sequence, error) {
	const ownDigits = 56
	return stream.ParseSequence(text[max(0, len(text)-ownDigits):])
}
