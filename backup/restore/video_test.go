package restore_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/internal/testkit/videotest"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func (c *cluster) camera(t *testing.T) videotest.Camera {
	return videotest.Camera{T: t, Addr: c.nodes[0].Addr().HTTP}
}

// populateVideo and describeVideo are part of TestEveryKindOfStateSurvives.
func populateVideo(t *testing.T, c *cluster) {
	door := c.camera(t)
	door.Call("createStream", `"DataRetentionInHours":87600,"KmsKeyId":"alias/aws/kinesisvideo","Tags":{"floor":"1"}`)
	door.Record(60, 61)
	door.Record(0, 1) // going back closes a page of the index
}

func describeVideo(t *testing.T, c *cluster, all map[string]string) {
	door := c.camera(t)
	all["video stream"] = door.Call("describeStream") + door.Call("listTagsForStream")
	if got := door.Replay(); !slices.Equal(got, []int{0, 60}) {
		t.Errorf("the video stream has the seconds %v, want 0 and 60", got)
	}
}

// TestBackupDuringUploads records between the pins of all groups, so the index is ahead of the log.
// The first fragments are in tiered storage.
func TestBackupDuringUploads(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		withHTTP := func(cfg *node.Config) { cfg.HTTP = testnet.Listen(t) }
		c, to := startTiered(t, withHTTP), backup.Dir(t.TempDir())
		door, recorded := c.camera(t), []int{0, 1}
		door.Call("createStream", `"DataRetentionInHours":48`)
		door.Record(0, 2)
		c.ahead.Add(int64(2 * time.Hour))
		testenv.Eventually(t, "the fragments are evicted", func() bool { return c.evictedBytes() > 300_000 })
		caps, err := c.client.Caps().ListCaps(t.Context(), &runnelv1.ListCapsRequest{})
		check(t, err)
		if s := caps.GetStreams(); len(s) != 1 || s[0].GetName() != "video:door" || s[0].GetTieredBytes() < 300_000 || caps.GetAccounts()[0].GetBytes() != s[0].GetBytes() {
			t.Errorf("sizes: %v", caps)
		}
		m, err := c.hookedBackup(t, to, func(uint32) {
			door.Record(len(recorded), len(recorded)+1)
			recorded = append(recorded, len(recorded))
		})
		check(t, err)
		cfg := c.config(t, to, m)
		_, err = restore.Run(t.Context(), cfg)
		check(t, err)

		door = start(t, 1, cfg.Dir, withHTTP, func(cfg *node.Config) { cfg.TierTo = c.dir }).camera(t)
		if got := fmt.Sprint(door.Replay()); got != "[0 1 2]" && got != "[0 1 2 3]" { // the shard is in group 1 or 2
			t.Errorf("the restored stream has the seconds %s", got)
		}
		door.Record(0, len(recorded))
		if got := door.Replay(); !slices.Equal(got, recorded) {
			t.Errorf("after all was sent again, the stream has the seconds %v, want %v", got, recorded)
		}
	})
}
