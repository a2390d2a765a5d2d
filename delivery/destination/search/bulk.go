package search

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
)

// maxReasonBytes is how much of a server's error is kept for each document.
const maxReasonBytes = 4 << 10

// createOnly is part of the error for any action but create on a data stream.
const createOnly = "only write ops with an op_type of create are allowed"

// send stores documents with one request. It returns a result for each document, nil if it is
// stored, or else why the whole request failed.
func (d *Destination) send(ctx context.Context, documents []document, create bool) ([]*refusal, *refusal) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	body, err := d.body(documents, create)
	if err != nil {
		return nil, &refusal{reason: err.Error()}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, d.url, bytes.NewReader(body))
	if err != nil {
		return nil, &refusal{reason: err.Error()}
	}
	r.Header.Set("Content-Type", "application/x-ndjson")
	if d.to.User != "" {
		r.SetBasicAuth(d.to.User, string(d.to.Password))
	}
	if err := d.signer.sign(r, body); err != nil {
		return nil, &refusal{reason: err.Error()}
	}
	answer, err := d.client.Do(r)
	if err != nil {
		return nil, &refusal{reason: destination.Cause(err).Error(), unsent: reach.Unsent(err)}
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, maxReasonBytes)) // the status is enough
		return nil, &refusal{
			status: answer.StatusCode, reason: fmt.Sprintf("the server returned %.100s: %s", answer.Status, text),
			needsCreate: answer.StatusCode == http.StatusBadRequest && bytes.Contains(text, []byte(createOnly)),
		}
	}
	results, err := readResults(io.LimitReader(answer.Body, maxAnswerBytes), len(documents), create)
	if err != nil {
		return nil, &refusal{reason: fmt.Sprintf("cannot read the response: %.1000s", err)}
	}
	return results, nil
}

// readResults reads the items of a response to n documents.
func readResults(r io.Reader, n int, create bool) ([]*refusal, error) {
	// The items are decoded one by one, because a slice of millions of empty items would take many
	// times the size of the response.
	var response struct {
		Items json.RawMessage `json:"items"`
	}
	if err := json.NewDecoder(r).Decode(&response); err != nil {
		return nil, err
	}
	items := json.NewDecoder(bytes.NewReader(response.Items))
	if first, _ := items.Token(); first != json.Delim('[') {
		return nil, errors.New("the list of items is missing")
	}
	results := make([]*refusal, 0, n)
	for items.More() && len(results) < n {
		var item struct{ Index, Create *outcome }
		if err := items.Decode(&item); err != nil {
			return nil, err
		}
		results = append(results, cmp.Or(item.Index, item.Create).refusal(create))
	}
	if items.More() || len(results) < n {
		return nil, fmt.Errorf("expected one item for each of the %d documents", n)
	}
	return results, nil
}

func (d *Destination) body(documents []document, create bool) ([]byte, error) {
	action := "index"
	if create {
		action = "create"
	}
	type target struct {
		Index string `json:"_index"`
		Type  string `json:"_type,omitempty"`
		ID    string `json:"_id,omitempty"`
	}
	var b bytes.Buffer
	actions := json.NewEncoder(&b)
	for i := range documents {
		one := &documents[i]
		if err := actions.Encode(map[string]target{action: {one.index, d.to.Type, one.id}}); err != nil {
			return nil, err
		}
		b.Write(one.line)
		b.WriteByte('\n')
	}
	return b.Bytes(), nil
}

// outcome is what a server reports about one document.
type outcome struct {
	Status int             `json:"status"`
	Error  json.RawMessage `json:"error"` // an object, before Elasticsearch 2 a text
}

// refusal returns nil for a document that is stored.
func (o *outcome) refusal(create bool) *refusal {
	switch {
	case o == nil || o.Status == 0:
		return &refusal{again: true, reason: "the response has no status for the document"}
	case o.Status/100 == 2, create && o.Status == http.StatusConflict: // an earlier attempt has stored it
		return nil
	}
	var cause struct{ Type, Reason string }
	_ = json.Unmarshal(o.Error, &cause) // a text has no type
	return &refusal{
		status:      o.Status,
		reason:      cmp.Or(string(o.Error[:min(len(o.Error), maxReasonBytes)]), fmt.Sprintf("the document has status %d", o.Status)),
		again:       o.Status == http.StatusTooManyRequests || o.Status >= http.StatusInternalServerError || correctable(cause.Type, cause.Reason),
		needsCreate: strings.HasPrefix(cause.Reason, createOnly),
	}
}

// correctable reports whether an error is about the cluster or the index rather than the
// document, so that a retry succeeds once an operator has corrected it.
func correctable(kind, reason string) bool {
	switch kind {
	case "cluster_block_exception", "index_create_block_exception", "security_exception", "index_not_found_exception", "index_closed_exception":
		return true
	case "illegal_argument_exception", "illegal_state_exception", "validation_exception":
		// Other kinds of error quote the document, which may contain any of these texts.
		for _, text := range []string{
			"no write index is defined for alias", "has more than one index associated with it", "has more than one indices associated with it",
			"pipeline with id [", "non-existent pipeline", "no ingest nodes in this cluster", "shards open",
		} {
			if strings.Contains(reason, text) {
				return true
			}
		}
	}
	return false
}
