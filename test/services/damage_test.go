//go:build faults && integration

package services

import (
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const exitCorrupt = 7

// TestDamagedTablesOnEachNode flips a byte in a quarter of the tables of each running node in turn. Its leaders
// then fail in the middle of their work, which no service may lose or repeat.
func TestDamagedTablesOnEachNode(t *testing.T) {
	s, rng, found := start(t), testenv.Rand(t), 0
	for round := range 6 {
		victim := s.nodes[round%len(s.nodes)]
		s.together("progress", workload.Workload.AwaitProgress, all...)
		s.verify(victim) // which also writes the newest rows to tables
		tables, err := filepath.Glob(filepath.Join(victim.Dir, "store", "*.sst"))
		if err != nil || len(tables) < 4 {
			t.Fatalf("the node has %d tables: %v", len(tables), err)
		}
		s.step("damage %d tables of %s", len(tables)/4, victim.Dir)
		for _, i := range rng.Perm(len(tables))[:len(tables)/4] {
			// A compaction may have removed the file, or just created it.
			if err := flipByte(rng, tables[i]); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
		}
		s.verify(victim)
		found += strings.Count(victim.Log(), "found corrupt data")
	}
	if found == 0 { // in a single round, compactions may remove all damaged files
		t.Error("no node has found any damage")
	}
	s.together("drain", workload.Workload.Drain, withClients...)
	s.together("check", workload.Workload.Check, withClients...)
	for _, n := range s.nodes {
		n.Stop()
		n.MustRun(t, "inspect", n.Dir)
	}
}

// verify runs "cluster verify", and acts as the supervisor of a node that exits to repair itself.
func (s *scenario) verify(supervised *processes.Node) {
	s.t.Helper()
	for command := s.nodes.CLI().Spawn(s.t, "cluster", "verify"); ; {
		select {
		case <-command.Exited():
			if code := command.Wait(); code != 0 {
				s.t.Fatalf("cluster verify exited with %d", code)
			}
			return
		case <-supervised.Exited():
			if code := supervised.Wait(); code != exitCorrupt {
				s.t.Fatalf("the node exited with %d", code)
			}
			s.step("restart the node")
			supervised.Launch()
		}
	}
}

func flipByte(rng *rand.Rand, path string) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	b, at := []byte{0}, rng.Int64N(max(1, info.Size()))
	if _, err = f.ReadAt(b, at); err == nil {
		_, err = f.WriteAt([]byte{^b[0]}, at)
	}
	return err
}
