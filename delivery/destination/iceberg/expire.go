package iceberg

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
)

// leastSnapshotAge keeps a snapshot for the queries that read it, and for the retry of its batch.
const leastSnapshotAge = time.Hour

// expire removes the oldest snapshots from the members of m's file, and returns their manifest lists. It stops
// at one whose successor does more than append, because nothing would delete the data files that only it has.
func expire(all map[string]json.RawMessage, m *metadata, keep int, nowMs int64) (manifestLists []string, err error) {
	type entry struct {
		ID int64 `json:"snapshot-id"`
	}
	// The table's own retention, if it has one, can only keep more.
	ageMs, _ := strconv.ParseInt(m.Properties["history.expire.max-snapshot-age-ms"], 10, 64)
	least, _ := strconv.Atoi(m.Properties["history.expire.min-snapshots-to-keep"])
	keep, ageMs = max(keep, least), max(ageMs, leastSnapshotAge.Milliseconds())
	expired := map[int64]bool{}
	for i := 0; i+max(keep-1, 1) < len(m.Snapshots); i++ {
		s, next := &m.Snapshots[i], &m.Snapshots[i+1]
		appended := next.Parent != nil && *next.Parent == s.ID && next.Summary["operation"] == "append"
		if !appended || m.Current == nil || s.ID == *m.Current || nowMs-next.AtMs < ageMs {
			break
		}
		expired[s.ID], manifestLists = true, append(manifestLists, s.ManifestList)
	}
	if len(expired) == 0 {
		return nil, nil
	}
	for _, name := range []string{"snapshots", "snapshot-log", "statistics", "partition-statistics"} {
		entries := []json.RawMessage{}
		if err := member(all, name, &entries); err != nil {
			return nil, err
		}
		for i := len(entries) - 1; i >= 0; i-- {
			var e entry
			if json.Unmarshal(entries[i], &e) != nil || !expired[e.ID] {
				continue
			}
			if entries[i] = nil; name == "snapshot-log" { // with a gap, time travel would select a wrong snapshot
				entries = entries[i:]
				break
			}
		}
		if all[name], err = json.Marshal(slices.DeleteFunc(entries, func(e json.RawMessage) bool { return e == nil })); err != nil {
			return nil, err
		}
	}
	return manifestLists, nil
}

// obsoleteMetadata returns the files of entries that leave the metadata log, if the table wants them deleted.
func obsoleteMetadata(m *metadata, entries []json.RawMessage) (locations []string) {
	for _, text := range entries {
		var entry struct {
			File string `json:"metadata-file"`
		}
		if strings.EqualFold(m.Properties[icebergmeta.DeleteOldMetadata], "true") && json.Unmarshal(text, &entry) == nil {
			locations = append(locations, entry.File)
		}
	}
	return locations
}
