package recovery

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

func TestGroupNewerThanAppliedMetadata(t *testing.T) {
	t.Parallel()
	original, _ := survivors(t)
	before, err := Look(Config{Dir: "0", FS: original})
	if err != nil {
		t.Fatal(err)
	}
	newer := uint32(len(before.Groups))
	withNewGroup := func(inLog bool) Config {
		disk := original.CrashClone(storage.CrashCloneCfg{})
		change(t, disk, func(cfg *Config, store *storage.Store, _ uint32) error {
			logs := cfg.logs(store)
			logs.NodeID = before.Node
			host, err := raftlog.NewHost(logs)
			if err != nil {
				return err
			}
			if err := errors.Join(host.Bootstrap(newer), host.Close(context.Background())); err != nil || !inLog {
				return err
			}
			return raftlog.Recover(logs, raftlog.MetadataGroup, before.Node, func(uint64) [][]byte {
				return [][]byte{metadata.Encode(&metadata.Grow{Group: newer, Home: before.Node}, 0)}
			})
		})
		return Config{Dir: "0", FS: disk}
	}

	unknown := withNewGroup(false)
	if _, err := Look(unknown); err == nil || !strings.Contains(err.Error(), "--part 1/1") {
		t.Errorf("a group that the metadata lacks: %v", err)
	}
	unknown.Part, unknown.Parts = 1, 1
	if _, err := Look(unknown); err != nil {
		t.Errorf("the same as a part: %v", err)
	}

	plan, err := Look(withNewGroup(true))
	if err != nil {
		t.Fatal(err)
	}
	if last := plan.Groups[len(plan.Groups)-1]; last.ID != newer || !last.Here {
		t.Errorf("the metadata's log adds group %d, but the plan ends with %+v", newer, last)
	}
}
