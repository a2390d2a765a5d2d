//go:build faults

package mirror

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// kclApp is the application "orders", which has one worker of KCL 3 at a time.
type kclApp struct {
	workers []*processes.Process
	// left has, for each worker that was killed, the checkpoints by shard in its site's table.
	left []map[string]string
}

func (a *kclApp) start(s *securedSite) {
	n := len(a.workers)
	retrieval := []string{"POLLING", "FANOUT", "FANOUT"}[n%3] // so that each site has both
	a.workers = append(a.workers, spawnWorker(s.t, s.java(), "v3", "Main", s.awsURL(), "orders", fmt.Sprint("worker-", n), retrieval))
}

// kill leaves the worker's leases and its leader lock in the table.
func (a *kclApp) kill(s *securedSite) {
	a.workers[len(a.workers)-1].Kill()
	tables := awsjson.Client{
		API: awsjson.DynamoDB, Endpoint: s.awsURL(), Region: s.region, HTTP: s.https,
		Credentials: credentials.NewStaticCredentialsProvider(s.key.ID, s.key.Secret, ""),
	}
	var table struct {
		Items []struct{ LeaseKey, Checkpoint struct{ S string } }
	}
	must(s.t, tables.Do(s.t.Context(), "Scan", map[string]string{"TableName": "orders"}, &table))
	checkpoints := map[string]string{}
	for _, lease := range table.Items {
		checkpoints[lease.LeaseKey.S] = lease.Checkpoint.S
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(checkpoints)), regexp.MustCompile(`^\d+$`).MatchString) {
		s.t.Errorf("the table at %s has no sequence number, so it bounds no repeats: %v", s.name, checkpoints)
	}
	a.left = append(a.left, checkpoints)
}

// rows returns the processed records without repeats, which checkRepeats judges.
func (a *kclApp) rows() ([]row, error) {
	var first journal
	seen := map[string]bool{}
	for _, worker := range a.workers {
		for _, event := range recordEvent.FindAllStringSubmatch(worker.Log(), -1) {
			if !seen[event[1]] {
				seen[event[1]] = true
				first.add([]byte(event[1]))
			}
		}
	}
	return first.rows()
}

var processorEvent = regexp.MustCompile(`(?m)^(start|record) (\S+) (\S+) ?(\S*)\n`)

// checkRepeats returns an error unless each record processor got the records that follow its checkpoint,
// and no checkpoint was before the one that the previous worker had left at the other site.
func (a *kclApp) checkRepeats(input *contents) error {
	for i, worker := range a.workers {
		remaining := map[string][]record{} // by processor
		for _, event := range processorEvent.FindAllStringSubmatch(worker.Log(), -1) {
			processor := event[2]
			if event[1] == "record" {
				if due := remaining[processor]; len(due) == 0 || due[0].data != event[3] {
					return fmt.Errorf("worker %d got %s, want %v", i, event[3], due[:min(len(due), 1)])
				}
				remaining[processor] = remaining[processor][1:]
				continue
			}
			id, checkpoint := event[3], event[4]
			records := input.shards[id].records
			remaining[processor] = after(records, checkpoint)
			if i > 0 && len(remaining[processor]) > len(after(records, a.left[i-1][id])) {
				return fmt.Errorf("worker %d started %s at %s, before checkpoint %s", i, id, checkpoint, a.left[i-1][id])
			}
		}
	}
	return nil
}

// after returns the records that follow a checkpoint.
func after(records []record, checkpoint string) []record {
	if checkpoint == "SHARD_END" {
		return nil
	}
	return records[slices.IndexFunc(records, func(r record) bool { return r.number == checkpoint })+1:]
}
