//go:build release

package release

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

const (
	sqlSource      = `{"RoleARN": "arn:role", "ResourceARN": "arn:aws:kinesis:us-east-1:000000000000:stream/sql-in"}`
	sqlApplication = `{"ApplicationName": "copy",
		"Inputs": [{"NamePrefix": "IN", "KinesisStreamsInput": ` + sqlSource + `,
			"InputSchema": {"RecordFormat": {"RecordFormatType": "JSON"}, "RecordColumns": [{"Name": "n", "SqlType": "INT"}]}}],
		"Outputs": [{"Name": "IN_001", "DestinationSchema": {"RecordFormatType": "CSV"},
			"KinesisStreamsOutput": {"RoleARN": "arn:role", "ResourceARN": "arn:aws:kinesis:us-east-1:000000000000:stream/sql-out"}}]}`
)

// checkSQLAwaitsFinalize checks an upgraded node of a mixed cluster. It must name the node to
// upgrade, and store nothing that would prevent a rollback.
func (u *upgrade) checkSQLAwaitsFinalize(upgraded, old int) {
	u.t.Helper()
	u.step("use SQL before finalize")
	s := u.connect(upgraded)
	for name, shards := range map[string]int{"sql-in": 3, "sql-out": 1} {
		s.aws("kinesis:CreateStream", `{"StreamName": %q, "ShardCount": %d}`, name, shards)
		s.settled(name, nil)
	}
	testenv.EventuallyNoError(u.t, "the record is stored", func() error {
		return s.expectAWS(http.StatusOK, "ShardId", "kinesis:PutRecord", `{"StreamName": "sql-in", "PartitionKey": "k", "Data": "eyJuIjo3fQ=="}`)
	})
	check(u.t, errors.Join(
		s.expectAWS(http.StatusBadRequest, u.ids[old], "kinesisanalytics:DiscoverInputSchema", sqlSource),
		s.expectAWS(http.StatusBadRequest, "runnel cluster finalize", "kinesisanalytics:CreateApplication", sqlApplication),
		s.expectAWS(http.StatusBadRequest, "runnel cluster finalize", "kinesisanalytics:CreateApplication", `{"ApplicationName": "empty"}`),
		s.expectAWS(http.StatusOK, `"ApplicationSummaries":[]`, "kinesisanalytics:ListApplications", `{}`)))
}

// checkSQLRuns runs an application over the record that checkSQLAwaitsFinalize has put.
func (u *upgrade) checkSQLRuns(node int) {
	u.t.Helper()
	u.step("run a SQL application")
	s := u.connect(node)
	testenv.EventuallyNoError(u.t, "the application has output", func() error { // Either change can have an unknown outcome, so only the state counts.
		_, created := s.tryAWS("kinesisanalytics:CreateApplication", sqlApplication)
		_, started := s.tryAWS("kinesisanalytics:StartApplication", `{"ApplicationName": "copy",
			"InputConfigurations": [{"Id": "1.1", "InputStartingPositionConfiguration": {"InputStartingPosition": "TRIM_HORIZON"}}]}`)
		for r, err := range s.ReadShard(s.ctx, "sql-out", stream.ShardName(0), client.Horizon()) {
			if err != nil || string(r.Data) == "7\n" {
				return err
			}
		}
		return fmt.Errorf("the application has no output; create: %s; start: %s", created, started)
	})
}

func (s *session) expectAWS(wantStatus int, wantText, action, request string) error {
	if status, body := s.tryAWS(action, "%s", request); status != wantStatus || !strings.Contains(body, wantText) {
		return fmt.Errorf("%s: status %d: %s; want %d with %s", action, status, body, wantStatus, wantText)
	}
	return nil
}
