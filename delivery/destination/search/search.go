// Package search delivers records to indexes of OpenSearch and Elasticsearch: each is a
// document. By default its id follows from the record, so that one which comes again writes
// the same document.
package search

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
)

const (
	// Servers take 10 MiB at least, unless what is before them takes less.
	maxRecords     = 5000
	maxBytes       = 5 << 20
	maxAnswerBytes = 32 << 20
	// Patience is how long a server may think.
	Patience = 2 * time.Minute
)

// Kind is the category of records that a server does not take.
func Kind(to *definition.Search) string {
	if to.Service == definition.Elasticsearch {
		return "elasticsearch-failed"
	}
	return "AmazonOpenSearchService-failed"
}

// Destination is a destination.Destination.
type Destination struct {
	to     *definition.Search
	url    string
	source string // what ids of documents begin with
	client *http.Client
	signer *signer // nil for servers that are not of AWS
	// create is set once the server has reported that the target is a data stream, which accepts
	// only that action. It is not the default: behind an ingest pipeline that sets _id it would
	// drop updates, and old versions of Elasticsearch reject it without an id.
	create atomic.Bool
}

var _ destination.Destination = (*Destination)(nil)

// New makes a Destination of the delivery stream with the ARN source. The credentials are for
// servers of AWS.
func New(to *definition.Search, source string, client *http.Client, credentials aws.CredentialsProvider) (*Destination, error) {
	r, err := http.NewRequest(http.MethodPost, to.URL, nil)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(source))
	d := &Destination{to: to, url: r.URL.JoinPath("_bulk").String(), source: fmt.Sprintf("%x", sum[:8]), client: client}
	if to.User == "" {
		d.signer = signerFor(r.URL.Hostname(), credentials)
	}
	return d, nil
}

// Deliver implements destination.Destination. When a server takes no requests the records
// that are left wait for the next attempt.
func (d *Destination) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	a := attempt{Destination: d}
	for group, err := range destination.Groups(b.Records, maxRecords, maxBytes) {
		if err != nil {
			return nil, err
		}
		documents := make([]document, 0, len(group))
		for i := range group {
			one := d.document(&group[i])
			if one.line == nil {
				a.fail(&refusal{status: http.StatusBadRequest, reason: "the record is not one JSON object in UTF-8"}, one)
				continue
			}
			documents = append(documents, one)
		}
		a.index(ctx, documents)
	}
	return a.failed, nil
}

// attempt is one call of Deliver.
type attempt struct {
	*Destination

	failed []destination.Failure
	down   *refusal // why the server takes no more requests
}

func (a *attempt) index(ctx context.Context, documents []document) {
	if a.down != nil || len(documents) == 0 {
		a.fail(a.down, documents...)
		return
	}
	create := a.create.Load()
	results, fault := a.send(ctx, documents, create)
	switch {
	case fault == nil:
		var again []document
		for i, f := range results {
			if f != nil && f.needsCreate && !create {
				a.create.Store(true)
				again = append(again, documents[i])
			} else if f != nil {
				a.fail(f, documents[i])
			}
		}
		a.index(ctx, again)
	case fault.needsCreate && !create:
		a.create.Store(true)
		a.index(ctx, documents)
	case fault.status != http.StatusRequestEntityTooLarge:
		fault.again = true
		a.down = fault
		a.fail(fault, documents...)
	case len(documents) == 1:
		a.fail(fault, documents...)
	default:
		half := len(documents) / 2
		a.index(ctx, documents[:half])
		a.index(ctx, documents[half:])
	}
}

// refusal is why documents are not stored.
type refusal struct {
	again  bool
	unsent bool
	status int // 0 if there was no answer
	reason string

	needsCreate bool // the target is a data stream
}

func (a *attempt) fail(f *refusal, documents ...document) {
	for i := range documents {
		one := &documents[i]
		details := map[string]any{"esDocumentId": one.id, "esIndexName": one.index, "esTypeName": a.to.Type}
		if a.to.Service == definition.OpenSearchServerless {
			details = map[string]any{"osDocumentId": one.id, "osIndexName": one.index}
		}
		code := ""
		if f.status != 0 {
			code = strconv.Itoa(f.status)
		}
		a.failed = append(a.failed, destination.Failure{
			Record: one.record, Again: f.again, Refused: f.unsent || f.status/100 == 4, Code: code, Message: f.reason, Details: details,
		})
	}
}
