package tablesvc

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/host/health"
)

// conditions reports the tables whose changes cannot reach their streams, in the partitions that this
// node leads.
func (s *Service) conditions() (all []health.Condition) {
	for _, c := range s.tables.Captures() {
		problem, remedy := c.Backlog.Problem, "make the stream accept records"
		if c.Missing {
			problem, remedy = "the stream does not exist", fmt.Sprintf(`run "runnel stream create %s"`, c.Stream)
		}
		if problem == "" {
			continue
		}
		all = append(all, health.Condition{
			Kind: health.CaptureStalled, Subject: c.Table,
			Message: fmt.Sprintf("table %s cannot send its changes to stream %s (%d waiting): %s", c.Table, c.Stream, c.Backlog.Events, problem),
			Remedy:  remedy + ", or call DisableKinesisStreamingDestination",
		})
	}
	return all
}
