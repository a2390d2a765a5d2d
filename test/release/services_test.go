//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// services are the parts of a dataset that need format version 5 or later. Their content is written in
// rounds, and follows from the dataset's name and round.
var services = []struct {
	// format is the format version of the first release that has the service.
	format uint32
	// create creates the service's resources.
	create func(*dataset, *session)
	// write finishes the work that the previous round left open, checks its results, and leaves new work open.
	write func(*dataset, *session)
	// observe checks the content without changing it, and adds the resources' descriptions to a document.
	observe func(*dataset, *session, document)
}{
	{5, (*dataset).createMetrics, (*dataset).writeMetrics, (*dataset).observeMetrics}, // first, because nodes save them with a delay
	{5, (*dataset).createTable, (*dataset).writeTable, (*dataset).observeTable},
	{5, (*dataset).createQueue, (*dataset).writeQueue, (*dataset).observeQueue},
	{5, (*dataset).createApplication, (*dataset).writeApplication, (*dataset).observeApplication},
	{5, (*dataset).createFunctions, (*dataset).writeFunctions, (*dataset).observeFunctions},
	{5, (*dataset).createLake, (*dataset).writeLake, (*dataset).observeLake},
	{5, (*dataset).createWorkgroup, nil, (*dataset).observeWorkgroup},

	{6, (*dataset).createRole, nil, (*dataset).observeRole},
	{6, (*dataset).createKMSKey, nil, (*dataset).observeKMSKey},
	{6, (*dataset).createParameter, (*dataset).writeParameter, (*dataset).observeParameter},
	{6, (*dataset).createEncryptedTable, (*dataset).writeEncryptedTable, (*dataset).observeEncryptedTable},
	{6, (*dataset).createLogs, (*dataset).writeLogs, (*dataset).observeLogs},
	{6, (*dataset).createAlarm, (*dataset).writeAlarm, (*dataset).observeAlarm},
	{6, (*dataset).createStack, (*dataset).writeStack, (*dataset).observeStack},
	{6, (*dataset).createBucketSettings, nil, (*dataset).observeBucketSettings},
	{6, (*dataset).createVersions, (*dataset).writeVersions, (*dataset).observeVersions},
	{6, (*dataset).createWorkflow, (*dataset).writeWorkflow, (*dataset).observeWorkflow},
	{6, (*dataset).createPipeline, (*dataset).writePipeline, (*dataset).observePipeline},
	{6, (*dataset).createVideo, (*dataset).writeVideo, (*dataset).observeVideo},
	{6, nil, (*dataset).writeMirror, (*dataset).observeMirror},
	{6, (*dataset).createStandby, nil, (*dataset).observeStandby},
	{6, (*dataset).createCompressed, (*dataset).writeCompressed, (*dataset).observeCompressed},
	{6, (*dataset).createCaps, nil, (*dataset).observeCaps},
	{6, (*dataset).createRestoredStream, nil, (*dataset).observeRestoredStream},
}

// writeRound writes the next round of every service. The first round creates the resources.
func (d *dataset) writeRound(s *session) {
	s.t.Helper()
	d.Round++
	for _, service := range services {
		if service.format > d.Format {
			continue
		}
		if d.Round == 1 && service.create != nil {
			service.create(d, s)
		}
		if service.write != nil {
			service.write(d, s)
		}
	}
}

func (d *dataset) observeServices(s *session, seen document) {
	s.t.Helper()
	if d.Round == 0 {
		return
	}
	for _, service := range services {
		if service.format <= d.Format {
			service.observe(d, s, seen)
		}
	}
}

// notInBackups begins the names of observations that a restored cluster does not share.
const notInBackups = "not in backups: "

func (d document) inBackups() document {
	d = maps.Clone(d)
	maps.DeleteFunc(d, func(path string, _ any) bool { return strings.HasPrefix(path, notInBackups) })
	return d
}

// decode returns the value of a JSON text.
func decode[T any](t testing.TB, text []byte) (value T) {
	t.Helper()
	check(t, json.Unmarshal(text, &value))
	return value
}

// sameLines returns an error unless got and want hold the same lines equally often, in any order.
func sameLines(what string, got, want []string) error {
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		return fmt.Errorf("%s: got\n%q\nwant\n%q", what, got, want)
	}
	return nil
}

// putLines puts one record for each line, in order.
func (s *session) putLines(name string, lines []string) {
	s.t.Helper()
	var batch []client.Record
	for _, line := range lines {
		batch = append(batch, client.Record{PartitionKey: line, Data: []byte(line)})
	}
	results, err := s.PutMany(s.ctx, name, batch)
	check(s.t, err)
	for _, r := range results {
		check(s.t, r.Err)
	}
}

// waitForLines waits until a stream of one shard has as many records as want, and compares them with
// want in any order. describe turns a record's data into a line.
func (s *session) waitForLines(name string, want []string, describe func(data []byte) string) {
	s.t.Helper()
	var got []string
	testenv.EventuallyNoError(s.t, name+" has all its records", func() error {
		got = nil
		for r, err := range s.ReadShard(s.ctx, name, stream.ShardName(0), client.Horizon()) {
			check(s.t, err)
			got = append(got, describe(r.Data))
		}
		if len(got) < len(want) {
			return sameLines(name, got, want)
		}
		return nil
	})
	check(s.t, sameLines(name, got, want))
}

// linesUpTo returns the roundLines of the rounds from 1 to last.
func linesUpTo(kind string, last int) (lines []string) {
	for round := 1; round <= last; round++ {
		lines = append(lines, roundLines(kind, round)...)
	}
	return lines
}

func asText(data []byte) string { return string(data) }

// roundLines returns three lines that name a kind of record and a round.
func roundLines(kind string, round int) (lines []string) {
	for i := range 3 {
		lines = append(lines, fmt.Sprintf("%s %d.%d", kind, round, i))
	}
	return lines
}
