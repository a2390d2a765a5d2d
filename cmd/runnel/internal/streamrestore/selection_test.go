package streamrestore

import (
	"bytes"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func TestRevivedRecordsAreCountedAndCanBeLeftOut(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := start(t, 1)
		testcluster.Create(t, w.client, "s", 1)
		w.put("s", 5, 10)
		w.consume("s", "early", 2)
		time.Sleep(time.Second)
		sinceMs := time.Now().UnixMilli()
		w.put("s", 7, 10)
		w.consume("s", "late", 8)
		w.backup()
		src := w.find("s")
		if res, err := src.DryRun(t.Context(), Options{Name: "s", ExpiredMs: sinceMs}); err != nil || res.Records != 12 || res.Revived != 5 {
			t.Errorf("got %+v, %v", res, err)
		}
		_, err := w.restoreThrough(src, "all", func(*writeRequest) error { return errInterrupted })
		w.wantError(err, "interrupted")

		src.Since(sinceMs)
		_, err = w.restore(src, "all")
		w.wantError(err, "another --since")
		res, err := w.restore(src, "recent")
		got := w.contents("recent")
		if err != nil || res.Records != 7 || got["early in 0"].(string)[0] != '0' || got["late in 0"].(string)[0] != '3' {
			t.Errorf("got %+v, %v, and %v", res, err, got)
		}
	})
}

func TestExpiredEncryptedCopiesStayExpired(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := withRing(t)
		var cfg node.Config
		ring(&cfg)
		w := start(t, 1, ring)
		c := testbroker.NewCopy(t, w.broker, "s", 1, false, func(s *mirror.Stream) { s.CreatedMs = 1 })
		w.must(w.broker.StartEncryption(t.Context(), "s", keyring.DefaultAlias))
		// The horizon falls within the second block.
		keptMs, position := time.Now().Add(-time.Hour).UnixMilli(), stream.Position(0)
		expiredMs := keptMs - (24 * time.Hour).Milliseconds()
		var last mirror.Place
		for _, times := range [][]int64{{expiredMs}, {expiredMs, keptMs}, {keptMs}} {
			a := mirror.Append{Shard: stream.ShardID{Stream: c.ID}, After: last}
			for _, ms := range times {
				position++
				a.Records = append(a.Records, mirror.Record{Record: stream.Record{PartitionKey: "k", Data: []byte("secret")}, Position: position, ArrivedMs: ms})
			}
			var err error
			last, err = w.broker.Mirrors().Append(t.Context(), a)
			w.must(err)
		}
		w.backup()
		src := w.find("s")
		w.wantError(src.Unlock(t.Context(), &keyring.Ring{}), "cannot decrypt data key")
		if !src.TimesAreEncrypted() {
			t.Error("no warning is due without the keys")
		}
		w.must(src.Unlock(t.Context(), cfg.Keys))
		res, err := w.restoreThrough(src, "restored", func(req *writeRequest) error {
			if bytes.Contains(bytes.Join(req.Parts[0].Blocks, nil), []byte("secret")) {
				t.Error("a record was sent unencrypted")
			}
			return w.write(req)
		})
		if err != nil || src.TimesAreEncrypted() || res.Records != 2 || res.Bytes != 14 || res.FirstArrivalMs != keptMs {
			t.Errorf("got %+v, %v", res, err)
		}
		w.wantContents("restored", w.contents("s"))
	})
}

func TestPredecessorIsFoundAcrossBackups(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := start(t, 1)
		testcluster.Create(t, w.client, "s", 1)
		w.backup()
		want := Predecessor{Backup: w.backup().ID, CreatedMs: w.stream("s").CreatedMs}
		if p, found := w.find("s").Predecessor(t.Context()); found {
			t.Errorf("the first stream has the predecessor %+v", p)
		}
		w.must(w.broker.DeleteStream(t.Context(), "s", true))
		w.backup()
		testcluster.Create(t, w.client, "s", 1)
		for range predecessorBackups + 1 {
			w.backup()
		}
		if got, _ := w.find("s").Predecessor(t.Context()); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
