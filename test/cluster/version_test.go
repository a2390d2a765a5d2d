//go:build faults

package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	formats "github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// nextProgram is a program that supports the next version of formats.
func nextProgram(t *testing.T) string {
	t.Helper()
	program(t)
	next, err := testenv.Binary(t.TempDir(), "runnel_next")
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// replace restarts a node with another program, as an upgrade does.
func (c *cluster) replace(l *load, n int, program string) {
	c.t.Helper()
	c.nodes[n].Stop()
	l.back(c.but(n)...)
	c.programs[n] = program
	c.start(n)
	l.back(1, 2, 3)
}

// finalize asks for the newest formats, unless flags name a version.
func (c *cluster) finalize(flags ...string) (told string, err error) {
	r := c.net.inside(1, program(c.t)).Run(c.t, append([]string{"cluster", "finalize", "--endpoint", addr(1, grpcPort)}, flags...)...)
	return r.Stdout + r.Stderr, r.Err()
}

// TestOldAndNewPrograms upgrades a cluster under load, one node after the other, goes back
// to the old program on all of them, upgrades again, and uses the new formats when all can,
// that of the store among them. No call of the AWS SDK fails meanwhile. Then the old program is refused.
func TestOldAndNewPrograms(t *testing.T) {
	older, newer := program(t), nextProgram(t)
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	sdk, begun := c.callers(), time.Now()
	everywhere := func(program string) {
		for n := 1; n <= founders; n++ {
			c.replace(l, n, program)
			if n == founders {
				return
			}
			if told, err := c.finalize("--format-version", fmt.Sprint(formats.ProgramVersion+1)); err == nil || !strings.Contains(told, "upgrade it first") {
				t.Errorf("with an old program among them: %v\n%s", err, told)
			}
			// Without a version, until the cluster has heard of the newer program, there is nothing to finalize.
			eventually(t, 30*time.Second, "an old program among them is in the way", func() bool {
				told, err := c.finalize()
				return err != nil && strings.Contains(told, "upgrade it first")
			})
		}
	}
	everywhere(newer)
	everywhere(older)
	everywhere(newer)
	eventually(t, 30*time.Second, "the new formats are used", func() bool {
		_, err := c.finalize()
		return err == nil
	})
	eventually(t, 30*time.Second, "the store has the new format", func() bool { return strings.Contains(c.nodes[2].Log(), "upgraded the storage format") })
	c.nodes[2].Stop()
	l.back(1, 3)
	c.programs[2] = older
	c.launch(2)
	old := c.nodes[2]
	eventually(t, stopTimeout, "the old program ends", func() bool { return !old.Running() })
	if old.Wait() == 0 || !strings.Contains(old.Log(), "the store was written by a newer version of Runnel; upgrade this binary") {
		t.Errorf("the old program ended with code %d\n%s", old.Wait(), old.LogTail())
	}
	c.programs[2] = newer
	c.start(2)
	l.back(1, 2, 3)
	gap := l.gap(begun, 1, 2, 3)
	sdk.stop()
	t.Logf("MEASURED upgrade, back, and upgrade again: %v; the longest time without a put on some shard was %v", sdk, gap.Round(time.Millisecond))
	l.verify(1, 2, 3)
	c.stop()
}
