package recovery

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/node/internal/assembly"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
)

func inStore(t *testing.T, disk storage.FS, dir string, do func(*Config, *storage.Store) error) {
	t.Helper()
	cfg := &Config{Dir: dir, FS: disk}
	store, err := cfg.open(false)
	if err == nil {
		err = errors.Join(do(cfg, store), store.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func commit(store *storage.Store, write func(*storage.Batch)) error {
	b := store.NewBatch()
	defer b.Close()
	write(b)
	return b.Commit(true)
}

func inHost(t *testing.T, disk storage.FS, dir string, do func(raftlog.Config, *raftlog.Host) error) {
	t.Helper()
	inStore(t, disk, dir, func(cfg *Config, store *storage.Store) error {
		logs := cfg.logs(store)
		logs.NodeID, logs.OnFatal = "any", func(error) {}
		host, err := raftlog.NewHost(logs)
		if err != nil {
			return err
		}
		return errors.Join(do(logs, host), host.Close(t.Context()))
	})
}

func preparePart(t *testing.T, disk storage.FS, dir string, number, count int, discard ...uint32) {
	t.Helper()
	if _, _, err := Run(Config{Dir: dir, Part: number, Parts: count, Discard: discard, FS: disk, Random: crand.Reader}); err != nil {
		t.Fatal(err)
	}
}

// decide plans a cluster of the three parts. The IDs and addresses of the nodes are their directories.
func decide(t *testing.T, disk storage.FS) (*parts.Plan, error) {
	var offers []parts.Offer
	for _, dir := range []string{"0", "1", "2"} {
		inStore(t, disk, dir, func(_ *Config, store *storage.Store) error {
			state, err := assembly.Load(store)
			offers = append(offers, parts.Offer{Member: parts.Member{ID: dir, Peer: dir, Supports: metadata.ProgramVersion}, Part: state.Part})
			return err
		})
	}
	return parts.Decide(offers, 3, 3)
}

// The founder's disk is lost when the others have carried out the plan, but the last is not a member yet.
func TestPartsRecoverAgainWithoutTheirFounder(t *testing.T) {
	t.Parallel()
	disk, given := survivors(t)
	prepareParts(t, disk)
	plan, err := decide(t, disk)
	if err != nil {
		t.Fatal(err)
	}
	var (
		mu      sync.Mutex
		left    *storage.MemFS
		renames int // three pledges, and then three memberships
	)
	partsContinue(t, faultfs.Hook(faultfs.LinkUnder(disk, &mu), func(name string) error {
		mu.Lock()
		defer mu.Unlock()
		if path.Base(name) == "membership" {
			if renames++; renames == 6 {
				left = disk.CrashClone(storage.CrashCloneCfg{})
			}
		}
		return nil
	}), given)
	if err := left.RemoveAll(plan.Founder); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		preparePart(t, left, map[string]string{"0": "1", "1": "0"}[plan.Founder], 1, 2)
		preparePart(t, left, "2", 2, 2)
	}
	partsContinue(t, left, given)
}

// Only node 1 has all records.
func TestPartWithoutMetadataContributesItsGroups(t *testing.T) {
	t.Parallel()
	erased, given := survivors(t)
	change(t, erased, erase)
	corrupt := erased.CrashClone(storage.CrashCloneCfg{})
	inHost(t, erased, "1", func(_ raftlog.Config, host *raftlog.Host) error {
		return host.Erase(raftlog.MetadataGroup, metadata.New(metadata.Config{}))
	})
	inStore(t, corrupt, "1", func(_ *Config, store *storage.Store) error {
		return commit(store, func(b *storage.Batch) { b.Set(key.MetaState("kinds"), []byte{0xff}) })
	})
	for _, disk := range []storage.FS{erased, corrupt} {
		prepareParts(t, disk)
		prepareParts(t, disk)
		partsContinue(t, disk, given)
	}
}

func TestOperatorDecidesOnANewerQuarantinedReplica(t *testing.T) {
	t.Parallel()
	disk, given := survivors(t)
	var group uint32
	change(t, disk, func(cfg *Config, store *storage.Store, id uint32) error {
		group = id
		return erase(cfg, store, id)
	})
	inStore(t, disk, "1", func(_ *Config, store *storage.Store) error {
		return commit(store, func(b *storage.Batch) { snapshot.PutSuspect(b, group) })
	})
	prepareParts(t, disk)
	if _, err := decide(t, disk); !strings.Contains(fmt.Sprint(err), "the quarantined replica at 1 is newer") {
		t.Fatalf("got %v", err)
	}
	if _, err := Look(Config{Dir: "0", Part: 3, Parts: 3, Discard: []uint32{group}, FS: disk}); !strings.Contains(fmt.Sprint(err), "has no replica") {
		t.Errorf("discarding on the wrong node: %v", err)
	}
	preparePart(t, disk, "1", 2, 3, group)
	if plan, err := decide(t, disk); err != nil || plan.Groups[group-1].Source != "2" {
		t.Fatalf("got %+v, %v", plan, err)
	}
	prepareParts(t, disk) // the operator chooses the other replica after all
	preparePart(t, disk, "2", 1, 3, group)
	partsContinue(t, disk, given)
}

func TestGroupThatIsNewerThanTheMetadata(t *testing.T) {
	t.Parallel()
	disk, given := survivors(t)
	before, err := Look(Config{Dir: "0", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	group := uint32(len(before.Groups))
	inHost(t, disk, "2", func(logs raftlog.Config, _ *raftlog.Host) error {
		tables, err := logs.Store.NewTables("seed")
		if err != nil {
			return err
		}
		return errors.Join(raftlog.Seed(tables, group, "lost", 9), tables.Finish(), logs.Store.Ingest(tables, storage.Span{}), raftlog.SeedLog(logs, group, 9))
	})
	inLog := disk.CrashClone(storage.CrashCloneCfg{})
	prepareParts(t, disk)
	if _, err := decide(t, disk); !strings.Contains(fmt.Sprint(err), fmt.Sprintf("--discard-groups %d on the nodes at [2]", group)) {
		t.Fatalf("got %v", err)
	}
	preparePart(t, disk, "2", 1, 3, group)
	partsContinue(t, disk, given)
	inHost(t, disk, "2", func(_ raftlog.Config, host *raftlog.Host) error { return host.Bootstrap(group) }) // the ID is free again

	grow := metadata.Encode(&metadata.Grow{Group: group, Home: before.Node}, 0)
	for _, dir := range []string{"0", "1"} {
		inStore(t, inLog, dir, func(cfg *Config, store *storage.Store) error {
			return raftlog.Recover(cfg.logs(store), raftlog.MetadataGroup, "any", func(uint64) [][]byte { return [][]byte{grow} })
		})
	}
	prepareParts(t, inLog)
	if plan, err := decide(t, inLog); err != nil || len(plan.Groups) != int(group) {
		t.Errorf("the group is in the metadata's unapplied log, but got %+v, %v", plan, err)
	}
}
