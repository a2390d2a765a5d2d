package search

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
)

// send has documents stored by one request. What a server says of each comes in their order.
func (d *Destination) send(ctx context.Context, documents []document) ([]item, *refusal) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	body, err := d.body(documents)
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
		const longest = 4 << 10
		text, _ := io.ReadAll(io.LimitReader(answer.Body, longest)) // the status is enough
		return nil, &refusal{status: answer.StatusCode, reason: fmt.Sprintf("the server answers %s: %s", answer.Status, text)}
	}
	var said struct {
		Items []item `json:"items"`
	}
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxAnswerBytes)).Decode(&said); err != nil {
		return nil, &refusal{reason: fmt.Sprintf("the answer cannot be read: %v", err)}
	}
	if len(said.Items) != len(documents) {
		return nil, &refusal{reason: fmt.Sprintf("the answer tells of %d documents, not of %d", len(said.Items), len(documents))}
	}
	return said.Items, nil
}

func (d *Destination) body(documents []document) ([]byte, error) {
	type target struct {
		Index string `json:"_index"`
		Type  string `json:"_type,omitempty"`
		ID    string `json:"_id,omitempty"`
	}
	var b bytes.Buffer
	actions := json.NewEncoder(&b)
	for i := range documents {
		one := &documents[i]
		if err := actions.Encode(map[string]target{"index": {one.index, d.to.Type, one.id}}); err != nil {
			return nil, err
		}
		b.Write(one.line)
		b.WriteByte('\n')
	}
	return b.Bytes(), nil
}

// item is what a server says of a document, by the name of what it did.
type item map[string]struct {
	Status int             `json:"status"`
	Error  json.RawMessage `json:"error"` // an object, before Elasticsearch 2 a text
}

// about tells whether a server speaks of itself or of the index, and not of the document:
// somebody can correct that.
func about(kind, reason string) bool {
	switch kind {
	case "cluster_block_exception", "security_exception", "index_not_found_exception", "index_closed_exception":
		return true
	}
	return strings.Contains(reason, "maximum normal shards open") || strings.Contains(reason, "maximum shards open")
}

// refusal is nil for a document that is stored.
func (i item) refusal() *refusal {
	for _, done := range i {
		if done.Status == 0 {
			break
		}
		if done.Status/100 == 2 {
			return nil
		}
		var known struct {
			Type string `json:"type"`
		}
		_ = json.Unmarshal(done.Error, &known) // a text has no type
		f := &refusal{status: done.Status, reason: string(done.Error)}
		// A block is put on indexes when a disk is full, and taken off.
		f.again = done.Status == http.StatusTooManyRequests || done.Status >= http.StatusInternalServerError || about(known.Type, f.reason)
		if f.reason == "" {
			f.reason = fmt.Sprintf("the document has status %d", done.Status)
		}
		return f
	}
	return &refusal{again: true, reason: "the answer does not tell what became of the document"}
}
