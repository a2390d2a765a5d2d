package storage

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// holds reports whether any journal or value file contains the bytes.
func (v *valueStore) holds(value []byte) bool {
	v.t.Helper()
	synctest.Wait()
	dir := v.disk.PathJoin(v.cfg.Dir, journalDir)
	names, err := v.disk.List(dir)
	v.must(err)
	for _, name := range names {
		f, err := v.disk.Open(v.disk.PathJoin(dir, name))
		v.must(err)
		content, err := io.ReadAll(f)
		v.must(err)
		v.must(f.Close())
		if bytes.Contains(content, value) {
			return true
		}
	}
	return false
}

func TestDeletedValuesLeaveTheDiskWithinThreeDays(t *testing.T) {
	testenv.SlowUnderRace(t)
	for name, restarts := range map[string]bool{"running": false, "with restarts": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := Config{FS: NewCrashableMem()}
				v := openValueStore(t, cfg)
				defer func() { v.close() }()
				rows := v.fill(1, 100) // one full file, and most of the open one

				// Tiny values in the same segment, of which one is deleted every 12 hours.
				const steps, stepsToErase = 6, 6
				tiny := func(i int) (k, value []byte) { return valueKey(1, 1, 1, i), randomValue(uint64(1000+i), 40) }
				b := v.NewBatch()
				for i := range steps {
					b.Set(tiny(i))
				}
				v.must(b.Commit(true))
				b.Close()
				var rewritten uint64
				for i := range steps + stepsToErase {
					if k, value := tiny(i); i < steps {
						if !v.holds(value) {
							t.Fatalf("value %d is gone before its deletion", i)
						}
						v.remove(nil, Span{Lo: k, Hi: append(bytes.Clone(k), 0)})
					}
					if _, value := tiny(i - stepsToErase); i >= stepsToErase && v.holds(value) {
						t.Fatalf("value %d is on disk three days after its deletion", i-stepsToErase)
					}
					if time.Sleep(12 * time.Hour); restarts {
						rewritten += v.Metrics().RewrittenBytes
						v.close()
						v = openValueStore(t, cfg)
					}
				}
				time.Sleep(24 * time.Hour)
				v.want(rows)
				// Three days of deletions cost two copies of the second file, and none of the first.
				if rewritten += v.Metrics().RewrittenBytes; rewritten > 2*(40*8<<10) {
					t.Errorf("%d bytes were rewritten", rewritten)
				}
			})
		})
	}
}
