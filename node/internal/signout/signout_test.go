package signout

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
)

// world is the metadata, the keys and the clock. The tests of package node use a real cluster.
type world struct {
	*Sessions
	t       *testing.T
	version uint32
	docs    map[string]*broker.Document
	keys    map[string]auth.Key
	now     time.Time
}

func newWorld(t *testing.T) *world {
	w := &world{
		t: t, version: metadata.VersionRepair, docs: map[string]*broker.Document{},
		keys: map[string]auth.Key{"ANN": {Secret: "secret"}}, now: time.Unix(1_800_000_000, 0),
	}
	w.Sessions = New(w, auth.Config{Keys: w, Now: func() time.Time { return w.now }})
	return w
}

func (w *world) Key(id string) (auth.Key, bool)             { k, ok := w.keys[id]; return k, ok }
func (w *world) KnownFor() time.Duration                    { return 0 }
func (w *world) ResourcePolicy(string) string               { return "" }
func (w *world) Topology() *metadata.Topology               { return &metadata.Topology{Version: w.version} }
func (w *world) LocalDocument(name string) *broker.Document { return w.docs[name] }

func (w *world) Document(_ context.Context, name string) (*broker.Document, error) {
	return w.docs[name], nil
}

func (w *world) Documents(context.Context, string) ([]*broker.Document, error) {
	return slices.Collect(maps.Values(w.docs)), nil
}

func (w *world) SetDocument(_ context.Context, name string, version uint32, value []byte) error {
	if w.docs[name] = (&broker.Document{Name: name, Version: version + 1, Value: value}); value == nil {
		delete(w.docs, name)
	}
	return nil
}

func (w *world) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) signIn() string {
	token, err := w.Begin(w.t.Context(), &auth.Caller{AccessKeyID: "ANN"})
	w.must(err)
	return token
}

func (w *world) signOut(token string) error {
	_, err := w.End(httptest.NewRequest(http.MethodDelete, "/", nil), token)
	return err
}

func (w *world) valid(token string) bool {
	_, err := w.Resume(httptest.NewRequest(http.MethodGet, "/", nil), token, "")
	return err == nil
}

func (w *world) stored() string { return string(w.docs[documentPrefix+"ANN"].Value) }

// golden was computed with Python's hmac module, following docs/internals/formats/sessions.md.
const golden = "ABC~1.QU5O.1800043200.UWjgSr2ixrl9LfgsELZ80e0VvOxudbr5dzPCJnbmYzc"

func TestFormats(t *testing.T) {
	w := newWorld(t)
	if !w.valid(golden) {
		t.Fatal("the documented token is rejected")
	}
	w.must(w.signOut(golden))
	if want := `{"sessions":{"ABC":1800043200}}`; w.stored() != want || w.valid(golden) {
		t.Errorf("stored %s, want %s and a rejected token", w.stored(), want)
	}
}

func TestSessionOfDisabledKeyStaysRevoked(t *testing.T) {
	w := newWorld(t)
	gone, kept := w.signIn(), w.signIn()
	w.keys["ANN"] = auth.Key{Secret: "secret", Disabled: true}
	if w.must(w.signOut(gone)); w.valid(kept) {
		t.Error("a session of a disabled key is valid")
	}
	if w.keys["ANN"] = (auth.Key{Secret: "secret"}); w.valid(gone) || !w.valid(kept) {
		t.Errorf("after enabling the key: revoked session valid %v, other session valid %v", w.valid(gone), w.valid(kept))
	}
}

func TestReleasedNodesSeeOnlyReleasedFormats(t *testing.T) {
	w := newWorld(t)
	w.version = metadata.VersionJournal
	token := w.signIn()
	_, err := auth.New(w.auth).Session(httptest.NewRequest(http.MethodGet, "/", nil), token, "")
	w.must(err)
	if err := w.signOut(token); !errors.Is(err, errOldFormat) || len(w.docs) > 0 {
		t.Fatalf("signing out returned %v and stored %d documents", err, len(w.docs))
	}
	if w.version = metadata.VersionRepair; !w.valid(token) {
		t.Error("the upgrade has ended a session")
	}
	if w.must(w.signOut(token)); w.valid(token) || w.valid(separator+token) {
		t.Error("a session from before the upgrade is not revoked")
	}
}

func TestRevocationsAreBoundedAndExpire(t *testing.T) {
	w := newWorld(t)
	var revoked []string
	var kept string
	for i := range maxPerKey + 20 {
		if w.now = w.now.Add(time.Second); i == 20 {
			kept = w.signIn()
		}
		revoked = append(revoked, w.signIn())
		w.must(w.signOut(revoked[i]))
	}
	w.now = w.now.Add(11 * time.Hour)
	w.must(w.sweep(t.Context()))
	if n := strings.Count(w.stored(), ","); n != maxPerKey || slices.ContainsFunc(revoked, w.valid) || !w.valid(kept) {
		t.Errorf("%d entries; a revoked session is valid: %v; the open one: %v", n, slices.ContainsFunc(revoked, w.valid), w.valid(kept))
	}
	w.now = w.now.Add(time.Hour + clockSkew)
	if w.must(w.sweep(t.Context())); w.stored() != "{}" {
		t.Errorf("after every token has expired, %s is stored", w.stored())
	}
	delete(w.keys, "ANN")
	if w.must(w.sweep(t.Context())); len(w.docs) > 0 {
		t.Error("the document of a deleted key stays")
	}
}

func TestOneKeyCannotFloodTheMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.auth.Now, w.keys["BOB"] = time.Now, auth.Key{Secret: "other"}
		const count = 20
		begun := time.Now()
		for range count {
			token := w.signIn()
			if w.must(w.signOut(token)); w.valid(token) {
				t.Fatal("a sign-out that had to wait has not revoked its session")
			}
		}
		took := time.Since(begun)
		if took < (count-1)*writeInterval {
			t.Errorf("%d writes took only %s", count, took)
		}
		other, err := w.Begin(t.Context(), &auth.Caller{AccessKeyID: "BOB"})
		w.must(err)
		if w.must(w.signOut(other)); time.Since(begun) != took {
			t.Error("another key has had to wait")
		}
	})
}

// No change to a revoked token, such as another ID or none, makes it valid again.
func FuzzRevokedToken(f *testing.F) {
	_, signed := split(golden)
	for _, token := range []string{golden, signed, "~" + signed, "ABD~" + signed, "abc~" + signed, "X~" + golden, golden + "=", ""} {
		f.Add(token)
	}
	f.Fuzz(func(t *testing.T, token string) {
		w := newWorld(t)
		if w.must(w.signOut(golden)); w.valid(token) {
			t.Errorf("%q is valid", token)
		}
	})
}
