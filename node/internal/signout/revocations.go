package signout

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// documentPrefix is followed by an access key's ID. A name with so few segments counts against no
	// account's limit, so a full catalog does not prevent signing out.
	documentPrefix = "console/signed-out/"
	// maxPerKey bounds a document to about 10 KiB.
	maxPerKey = 250
	// clockSkew is how long a revocation outlives its token, for nodes whose clocks are behind.
	clockSkew     = time.Hour
	sweepInterval = time.Hour
)

func documentName(keyID string) string { return documentPrefix + keyID }

// revocations are the revoked sessions of one access key. Times are in seconds since 1970.
type revocations struct {
	Sessions map[string]int64 `json:"sessions,omitempty"` // the expiry, by nameOf
	Through  int64            `json:"through,omitempty"`  // all sessions that expire up to this time
}

func decode(doc *broker.Document) (list revocations, err error) {
	if doc != nil {
		err = json.Unmarshal(doc.Value, &list)
	}
	return list, err
}

func (l *revocations) encode() []byte {
	value, _ := json.Marshal(l) // strings and integers always encode
	return value
}

func (l *revocations) has(name string, expires int64) bool {
	_, listed := l.Sessions[name]
	return listed || expires <= l.Through
}

// add revokes a session. A full list replaces its oldest entries with Through. That also ends the
// key's other sessions of that age, but never brings a revoked one back.
func (l *revocations) add(name string, expires int64) {
	if l.Sessions == nil {
		l.Sessions = map[string]int64{}
	}
	if l.Sessions[name] = expires; len(l.Sessions) > maxPerKey {
		l.Through = max(l.Through, slices.Min(slices.Collect(maps.Values(l.Sessions))))
		l.dropThrough(l.Through)
	}
}

func (l *revocations) dropThrough(limit int64) {
	maps.DeleteFunc(l.Sessions, func(_ string, expires int64) bool { return expires <= limit })
}

func (l *revocations) dropExpired(now time.Time) {
	limit := now.Add(-clockSkew).Unix()
	if l.dropThrough(limit); l.Through <= limit {
		l.Through = 0
	}
}

// Run removes expired revocations from time to time, until stop is closed. Every node may run it.
func (s *Sessions) Run(stop <-chan struct{}, log *slog.Logger) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-stop
		cancel()
	}()
	for retry.Sleep(ctx, sweepInterval) {
		if err := s.sweep(ctx); err != nil && ctx.Err() == nil {
			log.Warn("cannot remove expired revocations of console sessions", "error", err)
		}
	}
}

func (s *Sessions) sweep(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	docs, err := s.meta.Documents(ctx, documentPrefix)
	errs := []error{err}
	for _, doc := range docs {
		list, err := decode(doc)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		list.dropExpired(s.auth.Now())
		value := list.encode()
		// An empty document stays while its key exists. Deleting it would reset its version, and a
		// slow node's conditional write could then overwrite a new revocation.
		keyID := strings.TrimPrefix(doc.Name, documentPrefix)
		if _, exists := s.auth.Keys.Key(keyID); !exists {
			value = nil
		}
		if slices.Equal(value, doc.Value) {
			continue
		}
		if err := s.meta.SetDocument(ctx, documentName(keyID), doc.Version, value); stream.CodeOf(err) != stream.CodeFenced {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
