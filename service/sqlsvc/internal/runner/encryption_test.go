package runner

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

// ring is a key ring whose keys a test can disable while others use it.
type ring struct {
	keyring.Ring
	disabled atomic.Bool
}

func (r *ring) Decrypt(ctx context.Context, wrapped []byte, purpose string) (keyring.Secret, error) {
	if r.disabled.Load() {
		return keyring.Secret{}, stream.Errorf(stream.CodeKeyDisabled, "The key is disabled.")
	}
	return r.Ring.Decrypt(ctx, wrapped, purpose)
}

func (w *world) encryptSource() {
	_, err := w.ring.Create(keyring.DefaultAlias, time.Now())
	w.Must(err)
	w.Must(w.Broker.StartEncryption(w.t.Context(), "in", keyring.DefaultAlias))
}

// stored reports whether a row of an application's checkpoint has text in the clear.
func (w *world) stored(name, text string) bool {
	time.Sleep(2 * commitDelay)
	page, err := w.KV.Scan(w.t.Context(), checkpoint.Partition(w.get(name).ID), kv.Query{MaxBytes: kv.MaxPageBytes})
	w.Must(err)
	return slices.ContainsFunc(page.Items, func(item kv.Item) bool { return bytes.Contains(item.Value, []byte(text)) })
}

// countTexts makes an application count each text, which keeps the texts in its state.
func countTexts(a *app.Application) {
	a.Input.Schema.Columns = []format.Column{{Name: "K", Type: "VARCHAR(2000)"}}
	a.Code = `CREATE STREAM o (k VARCHAR(2000), n INTEGER);
		CREATE PUMP p AS INSERT INTO o SELECT STREAM k, COUNT(*) OVER (PARTITION BY k RANGE INTERVAL '1' HOUR PRECEDING) FROM s_001;`
}

// Encryption begins while the application runs, and the state grows beyond one transaction.
func TestEncryptedStateSurvivesCrashes(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", "", countTexts)
		rng, counts := rand.New(rand.NewPCG(1, 1)), map[string]int{}
		var want []string
		for round := range 30 {
			if round == 5 {
				if !w.stored("a", "secret") {
					t.Fatal("the state of an unencrypted source was not found")
				}
				w.encryptSource()
			}
			if round == 25 {
				w.Must(w.Broker.StopEncryption(t.Context(), "in", keyring.DefaultAlias))
			}
			var rows []string
			for range 100 {
				k := fmt.Sprint("secret", strings.Repeat("-", 1500), rng.IntN(3000))
				counts[k]++
				rows, want = append(rows, k), append(want, fmt.Sprint(k, ",", counts[k]))
			}
			if w.Put("in", rows...); rng.IntN(3) == 0 {
				w.crash("a")
			}
			time.Sleep(time.Duration(rng.IntN(400)) * time.Millisecond)
			if round >= 5 && round%5 == 0 && w.stored("a", "secret") {
				t.Fatalf("the checkpoint has clear text in round %d", round)
			}
		}
		w.want("out", want...)
	})
}

func TestOutputWaitsForItsKey(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		var accept atomic.Bool
		var received sync.Map
		w.handler.respond = func(r source.EventRecord) (result, data string) {
			if !accept.Load() {
				return "DeliveryFailed", ""
			}
			received.Store(string(r.Data), true)
			return "Ok", ""
		}
		w.encryptSource()
		w.start("function", "", countTexts, writeTo(app.Function, "f"))
		w.start("stream", "", countTexts, writeTo(app.Stream, "late"))
		w.Put("in", "secret")
		w.wantProblem("function", "DeliveryFailed")
		if w.stored("function", "secret") {
			t.Error("the function's queue has clear text")
		}

		w.ring.disabled.Store(true)
		time.Sleep(30 * time.Second)
		w.Create("late", 1)
		w.crash("function")
		w.crash("stream")
		w.wantProblem("function", "The key is disabled")
		w.wantProblem("stream", "The key is disabled")
		w.want("late")

		w.ring.disabled.Store(false)
		accept.Store(true)
		time.Sleep(2 * time.Second)
		w.Put("in", "secret")
		w.want("late", "secret,1", "secret,2")
		for _, line := range []string{"secret,1\n", "secret,2\n"} {
			w.until("the call with "+line, func() bool { _, ok := received.Load(line); return ok })
		}
	})
}

func TestALostKeyDoesNotBlockAFreshStartOrADeletion(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.encryptSource()
		w.Create("plain", 1)
		w.start("a", "", countTexts)
		w.start("b", "", countTexts, writeTo(app.Stream, "missing"))
		w.Put("in", "secret")
		w.want("out", "secret,1")
		w.ring.disabled.Store(true)
		time.Sleep(30 * time.Second)
		w.request("a", app.Stopping)
		w.request("a", app.Starting, from(app.TrimHorizon), readFrom(app.Stream, "plain"))
		w.Put("plain", "public")
		w.want("out", "secret,1", "public,1")
		w.request("b", app.Deleting)
	})
}

// Released nodes could not read an encrypted checkpoint.
func TestEncryptionWaitsForTheFormatVersion(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.version.Store(metadata.VersionRepair - 1)
		w.encryptSource()
		w.start("a", "", countTexts)
		w.Put("in", "secret")
		w.wantProblem("a", "runnel cluster finalize")
		if !w.stored("a", "secret") {
			t.Fatal("the checkpoint is encrypted before the format allows it")
		}
		w.version.Store(metadata.VersionRepair)
		w.Put("in", "other", "secret")
		w.want("out", "secret,1", "other,1", "secret,2")
		if problems := w.activity("a").Problems; w.stored("a", "secret") || len(problems) > 0 {
			t.Errorf("the checkpoint has clear text, or the application has problems: %v", problems)
		}
	})
}

// A stream keeps its last data key forever, but an application that reads only later records does not need it.
func TestPlainRecordsNeedNoRetiredKey(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.encryptSource()
		w.Put("in", "secret")
		w.Must(w.Broker.StopEncryption(t.Context(), "in", keyring.DefaultAlias))
		time.Sleep(30 * time.Second)
		w.start("old", "", countTexts)
		if w.want("out", "secret,1"); w.stored("old", "secret") {
			t.Error("a record from before the end of encryption is in clear text")
		}
		w.request("old", app.Stopping)

		w.ring.disabled.Store(true)
		time.Sleep(30 * time.Second)
		w.Create("later", 1)
		w.start("new", "", countTexts, from(app.Now), writeTo(app.Stream, "later"))
		w.Put("in", "public")
		w.want("later", "public,1")
	})
}

// The state outlives the records, so it must not keep the source's previous key in use.
func TestStateFollowsTheSourceToItsNextKey(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.encryptSource()
		_, err := w.ring.Create("alias/next", time.Now())
		w.Must(err)
		w.start("a", "", countTexts)
		var rows, want []string
		for i := range 100 { // enough that one more row causes no snapshot
			k := fmt.Sprint(strings.Repeat("-", 1500), i)
			rows, want = append(rows, k), append(want, k+",1")
		}
		w.Put("in", rows...)
		w.want("out", want...)
		w.request("a", app.Stopping)
		w.request("a", app.Starting, from(app.LastStoppedPoint))

		first := w.newestKey()
		w.Must(w.Broker.StartEncryption(t.Context(), "in", "alias/next"))
		w.until("the next key", func() bool { return !bytes.Equal(w.newestKey(), first) })
		w.Put("in", rows[0])
		if w.want("out", append(want, rows[0]+",2")...); w.stored("a", string(first)) {
			t.Error("the checkpoint still needs the first key")
		}
	})
}

// newestKey returns the source's wrapped data key, which is a part of each envelope that needs it.
func (w *world) newestKey() []byte {
	s, _ := w.Broker.Cluster().Metadata().StreamByID(w.Broker.Incarnation("in"))
	key, _ := s.Settings().NewestKey()
	return key.Wrapped
}

func TestEncryptionBeginsWithoutAnotherRecord(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.version.Store(metadata.VersionRepair - 1)
		w.encryptSource()
		w.start("a", "", countTexts)
		w.Put("in", "secret")
		w.want("out", "secret,1")
		w.crash("a") // as an upgrade does
		time.Sleep(time.Minute)
		w.version.Store(metadata.VersionRepair)
		time.Sleep(unencryptedStepInterval)
		if w.stored("a", "secret") {
			t.Error("the checkpoint has clear text")
		}
	})
}
