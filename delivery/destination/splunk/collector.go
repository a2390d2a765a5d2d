package splunk

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// Codes of errors, in the words of Firehose.
const (
	codeAckDisabled   = "Splunk.DisabledAck"
	codeAckTimeout    = "Splunk.AckTimeout"
	codeData          = "Splunk.InvalidDataFormat"
	codeIndex         = "Splunk.InvalidIndex"
	codeTokenDisabled = "Splunk.DisabledToken"
	codeToken         = "Splunk.InvalidToken"
	codeEndpoint      = "Splunk.InvalidEndpoint"
	codeServer        = "Splunk.ServerError"
	codeTimeout       = "Splunk.ConnectionTimeout"
	codeClosed        = "Splunk.ConnectionClosed"
	codeUnverified    = "Splunk.SSLUnverified"
	codeHandshake     = "Splunk.SSLHandshake"
)

// answer is what a collector says.
type answer struct {
	Text  string          `json:"text"`
	Code  int             `json:"code"`
	Event *int            `json:"invalid-event-number"`
	AckID *int64          `json:"ackId"`
	Acks  map[string]bool `json:"acks"`
}

// post has a server take records.
func (d *Destination) post(ctx context.Context, channel string, group []destination.Record) (*request, *fault) {
	taken := &request{records: ids(group), channel: channel, until: time.Now().Add(d.to.AckTimeout())}
	ctx, cancel := context.WithDeadline(ctx, taken.until)
	defer cancel()
	size := 0
	for i := range group {
		size += len(group[i].Data)
	}
	body := make([]byte, 0, size)
	for i := range group {
		body = append(body, group[i].Data...)
	}
	path := "/raw"
	if d.to.Events {
		path = "/event"
	}
	said, cookies, f := d.ask(ctx, path, taken, body)
	switch {
	case f != nil:
		return nil, f
	case said.AckID == nil:
		return nil, &fault{code: codeAckDisabled, message: "Splunk accepted the records, but indexer acknowledgement is disabled for the token; enable it"}
	}
	taken.number, taken.cookies = *said.AckID, cookies
	return taken, nil
}

// await returns nil when a request is indexed.
func (d *Destination) await(ctx context.Context, r *request) *fault {
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(r.until), d.lastAnswer))
	defer cancel()
	question := fmt.Appendf(nil, `{"acks":[%d]}`, r.number)
	last := "not indexed yet"
	for pause := d.firstPause; ; pause = min(2*pause, maxPause) {
		said, _, f := d.ask(ctx, "/ack", r, question)
		switch {
		case f == nil && said.Acks[strconv.FormatInt(r.number, 10)]:
			return nil
		case f != nil && ctx.Err() == nil: // the server may come back, and know of it
			last = f.message
		}
		if !retry.Sleep(ctx, pause) {
			return &fault{again: true, code: codeAckTimeout, message: "Splunk did not acknowledge the records in time: " + last}
		}
	}
}

// ask makes a request in the channel of r.
func (d *Destination) ask(ctx context.Context, path string, r *request, body []byte) (*answer, []*http.Cookie, *fault) {
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, d.collector+path+"?"+url.Values{"channel": {r.channel}}.Encode(), bytes.NewReader(body))
	if err != nil {
		return nil, nil, &fault{code: codeEndpoint, message: err.Error()}
	}
	token, err := d.token()
	if err != nil {
		return nil, nil, &fault{code: codeToken, message: err.Error(), refused: true}
	}
	q.Header.Set("Authorization", "Splunk "+token)
	q.Header.Set("X-Splunk-Request-Channel", r.channel)
	for _, c := range r.cookies {
		q.AddCookie(c)
	}
	a, err := d.client.Do(q)
	if err != nil {
		return nil, nil, &fault{code: codeOf(err), message: destination.Cause(err).Error(), refused: reach.Unsent(err)}
	}
	defer a.Body.Close()
	const longest = 64 << 10
	text, err := io.ReadAll(io.LimitReader(a.Body, longest))
	if err != nil {
		return nil, nil, &fault{code: codeOf(err), message: err.Error()}
	}
	var said answer
	err = json.Unmarshal(text, &said)
	if a.StatusCode != http.StatusOK {
		return nil, nil, d.refusal(a.StatusCode, &said, text)
	}
	if err != nil {
		return nil, nil, &fault{code: codeServer, message: fmt.Sprintf("cannot read the response: %v", err)}
	}
	return &said, a.Cookies(), nil
}

// refusal says why a server has not taken a request, by the codes of its documentation.
func (d *Destination) refusal(status int, said *answer, text []byte) *fault {
	f := &fault{code: codeServer, message: fmt.Sprintf("the server returned %d: %.1000s", status, text)}
	switch {
	case status == http.StatusRequestEntityTooLarge:
		f.code, f.data = codeData, true
	case status == http.StatusNotFound || status == http.StatusMethodNotAllowed:
		f.code = codeEndpoint
	case status == http.StatusBadRequest:
		d.badRequest(f, said)
	case said.Code == 1:
		f.code = codeTokenDisabled
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		f.code = codeToken
	}
	f.refused = status/100 == 4 && said.Event == nil // else what came before that event is stored
	return f
}

// badRequest fills in what a response with status 400 means. Splunk indexes the events of a
// request in order and stops at the first bad one.
func (d *Destination) badRequest(f *fault, said *answer) {
	number := -1
	if said.Event != nil {
		number = max(*said.Event, -1)
	}
	switch said.Code {
	case 6: // invalid data format
		f.code, f.data = codeData, true
		if number == 0 {
			// Splunk Cloud also rejects a request that is too large this way. Nothing is indexed,
			// so it is safe to split the request instead of blaming its first record.
			return
		}
	case 5, 12, 13, 15: // no data, no event, blank event, bad indexed fields
		f.code, f.data = codeData, true
	case 7: // incorrect index: the number is that of the event after the bad one
		f.code, f.data = codeIndex, true
		number--
	case 14:
		f.code = codeAckDisabled
	default:
		if number >= 0 && d.to.Events {
			// An unknown code may count either way, so the event before the named one is sent again.
			f.code, f.data, f.indexed = codeData, true, max(number-1, 0)
		}
		return
	}
	f.data = f.data && d.to.Events // raw data is as good as any other
	if f.data && number >= 0 {
		f.indexed, f.nextIsBad = number, true
	}
}

func codeOf(err error) string {
	var unverified *tls.CertificateVerificationError
	var alert tls.AlertError
	var record tls.RecordHeaderError
	var timeout net.Error
	switch {
	case errors.As(err, &unverified):
		return codeUnverified
	case errors.As(err, &alert), errors.As(err, &record):
		return codeHandshake
	case errors.As(err, &timeout) && timeout.Timeout():
		return codeTimeout
	}
	return codeClosed
}
