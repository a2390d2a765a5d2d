package damage

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage/faultfs"
)

type fault string

const (
	flip     fault = "flipped byte"
	sector   fault = "unreadable sector"
	lostFile fault = "lost file"
)

var faults = []fault{flip, sector, lostFile}

// place is a byte of a file.
type place struct {
	path    string
	at      int
	content []byte
}

func (m *member) inflict(f fault, p place) {
	_, _ = fmt.Fprintf(&m.c.log, "FAULT at=%s %s at %d of %s\n", m.name, f, p.at, p.path)
	m.loss.logDamaged = m.loss.logDamaged || strings.HasSuffix(p.path, ".log")
	switch f {
	case flip:
		if _, err := m.disk.Stat(p.path); err == nil { // a compaction may have removed it
			m.c.check(faultfs.Flip(m.disk, p.path, int64(p.at), 0x55))
		}
	case sector:
		m.bad.Add(p.path, int64(p.at))
	case lostFile:
		_ = m.disk.Remove(p.path) // likewise
	}
}

// files returns the files of the store whose names contain a text.
func (m *member) files(text string) (found []place) {
	for _, dir := range []string{"data/store", "data/store/journal"} {
		names, _ := m.disk.List(dir) // a store of version 3 has no journal
		slices.Sort(names)
		for _, name := range names {
			f, err := m.disk.Open(path.Join(dir, name))
			if err != nil {
				continue
			}
			if content, err := io.ReadAll(f); err == nil && len(content) > 0 && strings.Contains(name, text) {
				found = append(found, place{path.Join(dir, name), len(content) / 2, content})
			}
			m.c.check(f.Close())
		}
	}
	return found
}

// find returns where a text is in tables and journal files.
func (m *member) find(text string) (found []place) {
	for _, p := range m.files("") {
		if p.at = bytes.Index(p.content, []byte(text)); p.at >= 0 && (strings.HasSuffix(p.path, ".sst") || strings.Contains(p.path, "journal")) {
			found = append(found, p)
		}
	}
	return found
}

// damage inflicts a fault on some records.
func (m *member) damage(f fault, records ...int) {
	m.c.t.Helper()
	for _, n := range records {
		places := m.find(marker(n))
		if len(places) == 0 {
			m.c.t.Fatalf("node %s does not have record %d", m.name, n)
		}
		for _, p := range places {
			p.at += 100
			m.inflict(f, p)
		}
	}
}

// tablesOf flushes a running node, and returns the beginning of each table that overlaps a key space.
func (m *member) tablesOf(space byte) (found []place) {
	m.c.t.Helper()
	m.c.check(m.store().Flush())
	tables, err := m.store().Integrity().Tables()
	m.c.check(err)
	for _, t := range tables {
		if t.Lo[0] <= space && bytes.Compare([]byte{space}, t.Hi) < 0 {
			found = append(found, place{path: fmt.Sprintf("data/store/%06d.sst", t.File), at: 30})
		}
	}
	return found
}
