package restore_test

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage/key"
)

func verify(t *testing.T, from backup.Place, m *backup.Manifest) (restore.Result, error) {
	t.Helper()
	return restore.Verify(t.Context(), restore.Config{From: from, Manifest: m, Random: rand.Reader, Now: time.Now})
}

// piece writes a file with one row and a valid checksum.
func piece(t *testing.T, to backup.Place, k, v []byte) backup.Piece {
	t.Helper()
	file := backup.AppendRow([]byte("RNLB\x01"), k, v)
	p := backup.Piece{SHA256: fmt.Sprintf("%x", sha256.Sum256(file)), Bytes: int64(len(file)), Rows: 1}
	if err := to.Put(t.Context(), "data/"+p.SHA256[:2]+"/"+p.SHA256, file); err != nil {
		t.Fatal(err)
	}
	return p
}

// Every file of these backups passes its checksum, so only the checks of a
// restore can find the fault.
func TestVerifyRejectsWhatRestoreRejects(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		_, l, dir, good := small(t)
		from := backup.Dir(dir)
		if res, err := verify(t, from, good); err != nil || res.Streams != 1 || res.Records != uint64(len(l.seen)) {
			t.Fatalf("an intact backup: %+v, %v", res, err)
		}
		full := slices.IndexFunc(good.Groups, func(g backup.Group) bool { return len(g.Segments) > 0 })
		appendMetadata := func(k []byte) func(*backup.Manifest) {
			return func(m *backup.Manifest) {
				m.Groups[0].State = append(m.Groups[0].State, piece(t, from, k, []byte("?")))
			}
		}
		for _, c := range []struct {
			want   string
			change func(*backup.Manifest)
		}{
			{"bad-row", appendMetadata([]byte("\x09z"))},
			{"bad-state", appendMetadata(key.MetaStream(1 << 40))},
			{"does not belong to the group", appendMetadata(key.Log(1, 1))},
			{"missing-records", func(m *backup.Manifest) { m.Groups[full].Segments = nil }},
			{"out of order", func(m *backup.Manifest) {
				m.Groups[full].Segments = slices.Repeat(m.Groups[full].Segments, 2)
			}},
			{"lists group 1 where group 0 is expected", func(m *backup.Manifest) { m.Groups = m.Groups[1:] }},
		} {
			m, err := backup.Load(t.Context(), from, good.ID)
			if err != nil {
				t.Fatal(err)
			}
			c.change(m)
			if err := backup.Verify(t.Context(), from, m, nil); err != nil {
				t.Fatalf("%s: a checksum fails: %v", c.want, err)
			}
			_, verifyErr := verify(t, from, m)
			for name, err := range map[string]error{"verify": verifyErr, "restore": run(t.Context(), from, m, t.TempDir())} {
				if !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), c.want) {
					t.Errorf("%s returned %v, want %q", name, err, c.want)
				}
			}
		}
	})
}

func TestVerifyNamesEveryCorruptFile(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		_, _, dir, m := small(t)
		files, err := filepath.Glob(filepath.Join(dir, "data/*/*"))
		if err != nil || len(files) < 2 {
			t.Fatalf("%v, %v", files, err)
		}
		for _, file := range files {
			if err := os.WriteFile(file, []byte("corrupt"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, err = verify(t, backup.Dir(dir), m)
		for _, file := range files {
			if !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(file)) {
				t.Errorf("%s is not named in %v", file, err)
			}
		}
	})
}

// A segment that was open during one backup has two increments in the next. The second one precedes the
// records of the following segment.
func TestVerifyAcceptsIncrementsOfAnEarlierSegment(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var ahead atomic.Int64
		c := start(t, 1, "", func(cfg *node.Config) {
			began := time.Now()
			elapsed := func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) }
			cfg.Broker = cfg.Broker.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed)
		})
		l, to := newLedger(), backup.Dir(t.TempDir())
		c.create(t, "s", 2)
		check(t, c.put(t.Context(), l, "s", "first", 100, 10<<10))
		c.backup(t, to)
		check(t, c.put(t.Context(), l, "s", "second", 10, 100))
		ahead.Store(int64(3 * time.Hour))
		check(t, c.put(t.Context(), l, "s", "third", 10, 100))
		m := c.backup(t, to)
		if segments := m.Groups[1].Segments; len(segments) != 2 || len(segments[0].Increments()) != 2 {
			t.Fatalf("want two segments, the first with two increments; got %+v", segments)
		}

		res, err := verify(t, to, m)
		if err != nil || res.Records != 120 {
			t.Errorf("verified %d of 120 records: %v", res.Records, err)
		}
	})
}
