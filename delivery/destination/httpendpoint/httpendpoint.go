// Package httpendpoint delivers to servers that take what Amazon Data Firehose delivers by
// HTTP, by version 1.0 of its specification: many vendors of logs and metrics have one.
package httpendpoint

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/delivery/secrets"
)

// Limits of the specification.
const (
	maxRecords     = 10_000
	maxBodyBytes   = 64 << 20 // before compression
	maxAnswerBytes = 1 << 20
	// Patience is how long a server may think.
	Patience = 3 * time.Minute
)

// maxQuotedBytes is how much of a response goes into an error message, which the error output
// repeats for every record of the request.
const maxQuotedBytes = 2 << 10

// Kind is the category of records that a server does not take.
const Kind = "http-endpoint-failed"

// Codes of errors.
const (
	codeTimeout   = "HttpEndpoint.RequestTimeout"
	codeAnswer    = "HttpEndpoint.InvalidResponseFromDestination"
	codeRefused   = "HttpEndpoint.DestinationException"
	codeConnect   = "HttpEndpoint.ConnectionFailed"
	codeTooLarge  = "HttpEndpoint.ResponseTooLarge"
	answerMessage = "Received the following response from the endpoint destination. "
)

// Destination is a destination.Destination.
type Destination struct {
	to         *definition.HTTP
	source     string // ARN of the delivery stream
	attributes string
	client     *http.Client
	secrets    *secrets.Directory
	now        func() time.Time
}

var _ destination.Destination = (*Destination)(nil)

// New makes a Destination.
func New(to *definition.HTTP, source string, client *http.Client, kept *secrets.Directory) (*Destination, error) {
	d := &Destination{to: to, source: source, client: client, secrets: kept, now: time.Now}
	if len(to.Attributes) > 0 {
		all := map[string]string{}
		for _, a := range to.Attributes {
			all[a.Name] = a.Value
		}
		b, err := json.Marshal(map[string]any{"commonAttributes": all})
		if err != nil {
			return nil, err
		}
		d.attributes = string(b)
	}
	return d, nil
}

// Deliver implements destination.Destination. An endpoint accepts all records of a request or
// none. After a request fails with an error that is retried, the rest waits for the next attempt.
func (d *Destination) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	// The lengths of the JSON that body writes around all records, and around each.
	const (
		envelopeBytes = len(`{"requestId":"00000000-0000-0000-0000-000000000000","timestamp":1700000000000,"records":[]}`)
		recordBytes   = len(`{"data":""},`)
	)
	limit := min(cmp.Or(d.to.BufferMiB<<20, maxBodyBytes), maxBodyBytes)
	a := attempt{Destination: d, batch: b}
	var group []destination.Record
	size := envelopeBytes
	for r, err := range b.Records {
		if err != nil {
			return nil, err
		}
		encoded := recordBytes + base64.StdEncoding.EncodedLen(len(r.Data))
		if len(group) == maxRecords || size+encoded > limit {
			a.deliver(ctx, group)
			group, size = nil, envelopeBytes
		}
		group, size = append(group, r), size+encoded
	}
	a.deliver(ctx, group)
	return a.failed, nil
}

// attempt is one call of Deliver.
type attempt struct {
	*Destination

	batch  *destination.Batch
	failed []destination.Failure
	down   *failure // why no more requests are sent
}

// deliver sends records in one request, or in halves if the endpoint finds that too large.
func (a *attempt) deliver(ctx context.Context, group []destination.Record) {
	if len(group) == 0 {
		return
	}
	f := a.down
	if f == nil {
		f = a.send(ctx, a.batch, group)
	}
	switch {
	case f == nil:
	case f.tooLarge && len(group) > 1:
		a.deliver(ctx, group[:len(group)/2])
		a.deliver(ctx, group[len(group)/2:])
	default:
		if !f.tooLarge {
			a.down = f
		}
		a.failed = append(a.failed, f.of(group)...)
	}
}

// failure is why a request came to nothing.
type failure struct {
	tooLarge bool // status 413, the only failure that is not retried
	refused  bool // surely nothing is stored
	code     string
	message  string
}

func (f *failure) of(group []destination.Record) []destination.Failure {
	failed := make([]destination.Failure, len(group))
	for i := range group {
		failed[i] = destination.Failure{
			Record: group[i].ID, Again: !f.tooLarge, Refused: f.refused, Code: f.code, Message: f.message,
			Details: map[string]any{"dataId": group[i].ID.String(), "subsequenceNumber": group[i].Sub},
		}
	}
	return failed
}

func (d *Destination) send(ctx context.Context, b *destination.Batch, group []destination.Record) *failure {
	// The same records have the same id, whatever arrived before them.
	sum := sha256.Sum256(fmt.Appendf(b.ID[:], "%s %d", group[0].ID, len(group)))
	id := fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	r, err := d.request(ctx, id, group)
	if err != nil {
		return &failure{refused: true, code: codeConnect, message: destination.Cause(err).Error()}
	}
	answer, err := d.client.Do(r)
	if err != nil {
		code := codeConnect
		if errors.Is(err, context.DeadlineExceeded) {
			code = codeTimeout
		}
		return &failure{refused: reach.Unsent(err), code: code, message: destination.Cause(err).Error()}
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswerBytes+1))
	switch {
	case answer.StatusCode != http.StatusOK:
		return &failure{
			tooLarge: answer.StatusCode == http.StatusRequestEntityTooLarge, refused: answer.StatusCode/100 == 4, code: codeRefused,
			message: answerMessage + strconv.Itoa(answer.StatusCode) + ": " + string(text[:min(len(text), maxQuotedBytes)]),
		}
	case err != nil:
		return &failure{code: codeConnect, message: err.Error()}
	case len(text) > maxAnswerBytes:
		return &failure{code: codeTooLarge, message: "the response is larger than 1 MiB"}
	}
	return judge(answer, text, id)
}

// judge returns nil if a response with status 200 confirms the request.
func judge(answer *http.Response, text []byte, id string) *failure {
	var said struct {
		RequestID string `json:"requestId"`
		Timestamp int64  `json:"timestamp"`
	}
	media, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	err := json.Unmarshal(text, &said)
	switch {
	case media != "application/json":
		err = fmt.Errorf("the response has content type %.100q, not application/json", media)
	case err == nil && said.RequestID != id:
		err = fmt.Errorf("the response is for request %.100q, not %q", said.RequestID, id)
	case err == nil && said.Timestamp == 0:
		err = errors.New("the response has no timestamp")
	}
	if err != nil {
		return &failure{code: codeAnswer, message: fmt.Sprintf("%.*s", maxQuotedBytes, err)}
	}
	return nil
}

func (d *Destination) request(ctx context.Context, id string, group []destination.Record) (*http.Request, error) {
	body, err := d.body(id, group)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, d.to.URL, body)
	if err != nil {
		return nil, err
	}
	key := string(d.to.AccessKey)
	if d.to.Kept.Enabled {
		said, err := d.secrets.Read(d.to.Kept.ARN, "api_key")
		if err != nil {
			return nil, err
		}
		key = said[0]
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "Amazon Kinesis Data Firehose Agent/1.0") // some servers look for it
	for name, value := range map[string]string{
		"Protocol-Version": "1.0", "Request-Id": id, "Source-Arn": d.source, "Access-Key": key, "Common-Attributes": d.attributes,
	} {
		if value != "" {
			r.Header.Set("X-Amz-Firehose-"+name, value)
		}
	}
	if d.to.Gzip {
		r.Header.Set("Content-Encoding", "gzip")
	}
	return r, nil
}

func (d *Destination) body(id string, group []destination.Record) (*bytes.Buffer, error) {
	var b bytes.Buffer
	var w io.Writer = &b
	end := func() error { return nil }
	if d.to.Gzip {
		z, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
		if err != nil {
			return nil, err
		}
		w, end = z, z.Close
	}
	text := fmt.Appendf(nil, `{"requestId":"%s","timestamp":%d,"records":[`, id, d.now().UnixMilli())
	for i := range group {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, `{"data":"`...)
		text = base64.StdEncoding.AppendEncode(text, group[i].Data)
		text = append(text, `"}`...)
		if _, err := w.Write(text); err != nil {
			return nil, err
		}
		text = text[:0]
	}
	if _, err := w.Write([]byte("]}")); err != nil {
		return nil, err
	}
	return &b, end()
}
