package store

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// withEmptyTable calls f with a node that has a key ring and the unencrypted table "things". Each
// Store that f creates from cfg has a cache of its own, like that of another node.
func withEmptyTable(t *testing.T, f func(t *testing.T, n *testbroker.Node, cfg Config)) {
	synctest.Test(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		_, err := ring.Create(keyring.DefaultAlias, time.Now())
		n := testbroker.StartWithKeys(t, ring)
		n.Must(err)
		cfg := Config{KV: n.KV, Keys: n.Keys, Home: testbroker.Home, Now: time.Now, RequireVersion: n.Broker.Cluster().RequireVersion}
		n.Must(New(cfg).Session(cfg.Home).Create(t.Context(), &Table{Name: "things", Key: Schema{Hash: Attribute{"id", "S"}}}))
		f(t, n, cfg)
	})
}

func encryptThings(ctx context.Context, s *Session) error {
	_, err := s.Alter(ctx, "things", func(t *Table) error { return s.Encrypt(ctx, t, DefaultKey) })
	return err
}

var thing = attr.Item{}.With("id", attr.String("a"))

func putThing(ctx context.Context, s *Session, token Token) (w *Write, err error) {
	err = s.Do(ctx, func() error {
		t, err := s.Table(ctx, "things")
		if err != nil {
			return err
		}
		w = &Write{Action: Put, Table: t, Item: thing}
		return s.Write(ctx, token, w)
	})
	return w, err
}

func TestAScanNoticesThatAnotherNodeBeganEncryption(t *testing.T) {
	withEmptyTable(t, func(t *testing.T, n *testbroker.Node, cfg Config) {
		ctx, reader, writer := t.Context(), New(cfg).Session(cfg.Home), New(cfg).Session(cfg.Home)
		_, err := reader.Describe(ctx, "things")
		n.Must(err)
		n.Must(encryptThings(ctx, writer))
		_, err = putThing(ctx, writer, Token{})
		n.Must(err)

		var page Page
		n.Must(reader.Do(ctx, func() error {
			table, err := reader.Table(ctx, "things")
			if err == nil {
				page, err = reader.Read(ctx, Query{Table: table})
			}
			return err
		}))
		if len(page.Items) != 1 || !page.Items[0].Equal(thing) {
			t.Errorf("the scan returned %v", page.Items)
		}
	})
}

// Anyone with a backup could test guesses of an item against a plain digest.
func TestTheDigestOfAnEncryptedTransactionIsKeyed(t *testing.T) {
	withEmptyTable(t, func(t *testing.T, n *testbroker.Node, cfg Config) {
		ctx, s := t.Context(), New(cfg).Session(cfg.Home)
		token := Token{ID: "once", Digest: []byte("digest of the request")}
		n.Must(encryptThings(ctx, s))
		_, err := putThing(ctx, s, token)
		n.Must(err)
		if row, err := n.KV.Get(ctx, s.partition, tokenKey(token.ID)); err != nil || row.Revision == 0 || bytes.Contains(row.Value, token.Digest) {
			t.Errorf("the token's row is %q, with error %v", row.Value, err)
		}

		n.Must(encryptThings(ctx, s)) // replaces the data key
		if w, err := putThing(ctx, s, token); err != nil || !w.Replayed {
			t.Errorf("the same request was not recognized; error %v", err)
		}
		if _, err := putThing(ctx, s, Token{ID: token.ID, Digest: []byte("another")}); !errors.Is(err, ErrTokenReused) {
			t.Errorf("another request with the token got error %v", err)
		}
	})
}

// A single node cannot be rolled back once its format version has been raised.
func TestRejectedEncryptionKeepsTheFormatVersion(t *testing.T) {
	withEmptyTable(t, func(t *testing.T, n *testbroker.Node, cfg Config) {
		raised := false
		cfg.RequireVersion = func(context.Context, uint32, string) error { raised = true; return nil }
		ctx, s := t.Context(), New(cfg).Session(cfg.Home)
		_, err := putThing(ctx, s, Token{})
		n.Must(err)
		if err := encryptThings(ctx, s); err == nil || raised {
			t.Fatalf("a table with items: error %v, version raised: %t", err, raised)
		}
		table := &Table{Name: "things", Key: Schema{Hash: Attribute{"id", "S"}}}
		n.Must(s.Encrypt(ctx, table, DefaultKey))
		if err := s.Create(ctx, table); err == nil || raised {
			t.Fatalf("a name in use: error %v, version raised: %t", err, raised)
		}
		table.Name = "others"
		if err := s.Create(ctx, table); err != nil || !raised {
			t.Errorf("a new table: error %v, version raised: %t", err, raised)
		}
	})
}
