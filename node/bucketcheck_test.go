package node

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/stream"
)

func TestUnsharedBucketsAreHeldBack(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		shared := deliverysvc.Place{Dir: t.TempDir()}
		places := [3]deliverysvc.Place{shared, shared, shared}
		c := startTrio(t, func(i int, cfg *Config) { cfg.Delivery.Place = places[i] })
		// expect checks every running node. problem is part of the alarm, or "" if the buckets must be usable.
		expect := func(when, problem string) {
			t.Helper()
			for i, n := range c.nodes {
				if n == nil {
					continue
				}
				err := n.delivery.AwaitSharedBuckets(t.Context())
				if paused := n.delivery.PauseReason(1); (err != nil) != (problem != "") || (paused != "") != (problem != "") {
					t.Fatalf("%s: node %d has the error %v, and delivery is paused for %q", when, i, err, paused)
				}
			}
			if alarm := c.alarmsOf(health.BucketsUnshared)["--delivery-to"]; (alarm != "") != (problem != "") || !strings.Contains(alarm, problem) {
				t.Fatalf("%s: the alarm is %q, want %q", when, alarm, problem)
			}
		}
		restartWith := func(place deliverysvc.Place) {
			places[2] = place
			c.restart(2)
		}
		expect("at the start", "")
		c.close(2)
		time.Sleep(25 * time.Second)
		expect("with a node that is down", "")

		places[2] = deliverysvc.Place{Dir: t.TempDir()}
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		if c.nodes[2].delivery.AwaitSharedBuckets(t.Context()) == nil {
			t.Fatal("a node uses its own directory before the first check")
		}
		time.Sleep(time.Second)
		expect("with another directory", "does not see in")
		restartWith(deliverysvc.Place{Remote: "s3://"})
		time.Sleep(2 * time.Second)
		expect("with an object store", "an object store")
		restartWith(shared)
		time.Sleep(2 * time.Second)
		expect("with the shared directory again", "")

		if err := os.Rename(shared.Dir, shared.Dir+"-old"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(12 * time.Second)
		expect("after the directory has moved", "must be restarted")
		if err := os.Rename(shared.Dir+"-old", shared.Dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(12 * time.Second)
		expect("after it has moved back", "")

		// A node that cannot read the directory does not stop the others.
		broken := t.TempDir()
		if err := os.WriteFile(broken+"/.unfinished", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		restartWith(deliverysvc.Place{Dir: broken})
		time.Sleep(25 * time.Second)
		alarms := c.alarmsOf(health.BucketsUnshared)
		if err := c.nodes[0].delivery.AwaitSharedBuckets(t.Context()); err != nil || len(alarms) != 1 || alarms["--delivery-to of node "+c.nodes[2].ID()] == "" {
			t.Fatalf("beside a broken mount, a healthy node has the error %v, and the alarms are %q", err, alarms)
		}

		places = [3]deliverysvc.Place{{Remote: "s3://one"}, {Remote: "s3://one"}, {Remote: "s3://two"}}
		for i := range places {
			c.restart(i)
		}
		time.Sleep(25 * time.Second)
		if alarms := fmt.Sprint(c.alarmsOf(health.SettingDiffers)); !strings.Contains(alarms, `--delivery-to is "s3://two" on node `+c.nodes[2].ID()) {
			t.Errorf("with two object stores, the alarms are %s", alarms)
		}

		c.stop()
		cfg := peerConfig(t, c.disks[2], c.listen(2), c.addrs[:]...)
		cfg.Delivery.Place.Dir = t.TempDir()
		var err error
		if c.nodes[2], err = Start(t.Context(), cfg); err != nil {
			t.Fatal(err)
		}
		if err := c.nodes[2].delivery.AwaitSharedBuckets(t.Context()); stream.CodeOf(err) != stream.CodeUnavailable || len(c.alarmsOf(health.BucketsUnshared)) > 0 {
			t.Errorf("a node that is alone must wait without an alarm, but got %v", err)
		}
	})
}

func TestBucketsThatNoNodeCanWriteRaiseAnAlarm(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		// Permissions would not stop a test that runs as root.
		dir := t.TempDir()
		obstacle := dir + "/.unfinished"
		if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c := startTrio(t, func(_ int, cfg *Config) { cfg.Delivery.Place.Dir = dir })
		time.Sleep(35 * time.Second)
		alarms := c.alarmsOf(health.BucketsUnshared)
		for _, n := range c.nodes {
			want := "node " + n.ID() + " cannot write to the --delivery-to directory " + dir + ": mkdirat .unfinished: "
			if got := alarms["--delivery-to of node "+n.ID()]; !strings.HasPrefix(got, want) {
				t.Errorf("the alarm is %q, want %q", got, want)
			}
			if err := n.delivery.AwaitSharedBuckets(t.Context()); err != nil {
				t.Errorf("the objects cannot be read: %v", err)
			}
		}

		if err := os.Remove(obstacle); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		if alarms := c.alarmsOf(health.BucketsUnshared); len(alarms) > 0 {
			t.Errorf("once the directory is writable, the alarms are %q", alarms)
		}

		// Only the first member runs rounds by now.
		if err := errors.Join(os.RemoveAll(obstacle), os.WriteFile(obstacle, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(25 * time.Second)
		if alarms := c.alarmsOf(health.BucketsUnshared); len(alarms) != len(c.nodes) {
			t.Errorf("when the directory is unwritable again, the alarms are %q", alarms)
		}
	})
}
