package restore

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/node"
)

// ErrNoSpace is matched when the files to be restored are larger than the free space of the disk.
var ErrNoSpace = errors.New("not enough disk space")

// share returns the groups of one part of a backup, the metadata first.
func share(m *backup.Manifest, number, count int) []backup.Group {
	groups := []backup.Group{m.Groups[0]}
	for i, n := range parts.Split(dataSizes(m), count) {
		if n == number {
			groups = append(groups, m.Groups[i+1])
		}
	}
	return groups
}

func dataSizes(m *backup.Manifest) (sizes []int64) {
	for _, g := range m.Groups[1:] {
		sizes = append(sizes, localBytes(g))
	}
	return sizes
}

// localBytes returns the size of the groups' files, except those that go to tiered storage.
func localBytes(groups ...backup.Group) (bytes int64) {
	for _, g := range groups {
		g.Objects = nil
		bytes += (&backup.Manifest{Groups: []backup.Group{g}}).Bytes()
	}
	return bytes
}

// checkSpace compares the size of the files with the free space. That overestimates the need if they
// have blocks of deleted streams, or if the store or the file system compresses them.
func (b *building) checkSpace() error {
	free, _, spare, err := b.store.Space()
	need := localBytes(b.share...)
	if err != nil || need <= spare {
		return err
	}
	err = fmt.Errorf("%w in %s: the restore needs up to %s and a reserve of %s, but %s are free; %s", ErrNoSpace, b.Dir,
		caps.FormatBytes(need), caps.FormatBytes(int64(free)-spare), caps.FormatBytes(int64(free)), partsThatFit(b.Manifest, spare))
	if b.Parts > 0 && !b.SkipSpaceCheck {
		return err
	}
	if b.Warn != nil {
		b.Warn(err)
	}
	return nil
}

// partsThatFit says into how many parts a backup must be split for disks with spare bytes.
func partsThatFit(m *backup.Manifest, spare int64) string {
	sizes, metadata := dataSizes(m), localBytes(m.Groups[0])
	largest := metadata
	for count := 1; count <= min(len(sizes), parts.Max); count++ {
		totals := make([]int64, count)
		for i, number := range parts.Split(sizes, count) {
			totals[number-1] += sizes[i]
		}
		if largest = metadata + slices.Max(totals); largest <= spare {
			return fmt.Sprintf("it fits on %d such disks, with --part 1/%[1]d to %[1]d/%[1]d", count)
		}
	}
	return fmt.Sprintf("a Raft group cannot be split, so one disk must hold %s", caps.FormatBytes(largest))
}

// settlePart describes the store to the other parts. Positions are raised when they form their cluster,
// because all groups must continue from one floor.
func (b *building) settlePart() (err error) {
	seeded := func(g backup.Group) parts.Replica {
		return parts.Replica{Group: g.Group, EndIndex: g.Index, Last: g.Index}
	}
	p := &parts.Part{
		Number: b.Part, Count: b.Parts, Backup: b.Manifest.ID, Origin: b.Manifest.Cluster, Cluster: hex.EncodeToString(b.cluster[:]),
		Version: b.version, MustFit: !b.SkipSpaceCheck, Replicas: []parts.Replica{seeded(b.Manifest.Groups[0])},
	}
	for _, g := range b.Manifest.Groups[1:] {
		p.Required = append(p.Required, g.Group)
	}
	for _, g := range b.groups {
		r := seeded(g.listed)
		r.Kind = g.kind.ID
		r.Next, _ = g.machine.Progress()
		p.Replicas = append(p.Replicas, r)
	}
	b.node, err = node.SettlePart(b.store, p)
	return err
}
