//go:build release

package release

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// logs names an encrypted log group, and the stream to which its subscription filter delivers.
func (d *dataset) logs() string { return d.Name + "-logs" }

func (d *dataset) createLogs(s *session) {
	s.settled(d.logs(), s.CreateStream(s.ctx, d.logs(), client.StreamSpec{Shards: 1}))
	s.aws("logs:CreateLogGroup", `{"logGroupName": %q, "kmsKeyId": %q, "tags": {"team": "ops"}}`, d.logs(), arn("kms", "key/"+d.KMSKey))
	s.aws("logs:PutRetentionPolicy", `{"logGroupName": %q, "retentionInDays": 14}`, d.logs())
	s.aws("logs:CreateLogStream", `{"logGroupName": %q, "logStreamName": "web"}`, d.logs())
	s.aws("logs:PutSubscriptionFilter", `{"logGroupName": %q, "filterName": "errors", "filterPattern": "ERROR", "destinationArn": %q, "roleArn": %q}`,
		d.logs(), streamARN(d.logs()), d.roleARN())
}

type logEvent struct{ Message string }

func (d *dataset) writeLogs(s *session) {
	var events []string
	for _, line := range append(roundLines("INFO", d.Round), roundLines("ERROR", d.Round)...) {
		events = append(events, fmt.Sprintf(`{"timestamp": %d, "message": %q}`, s.node.now().UnixMilli(), line))
	}
	s.aws("logs:PutLogEvents", `{"logGroupName": %q, "logStreamName": "web", "logEvents": [%s]}`, d.logs(), strings.Join(events, ","))
	testenv.EventuallyNoError(s.t, "the subscription filter has delivered", func() error {
		return sameLines(d.logs(), d.deliveredLogs(s), linesUpTo("ERROR", d.Round))
	})
}

// deliveredLogs returns the distinct messages that the filter has delivered, which it does at least once.
func (d *dataset) deliveredLogs(s *session) (messages []string) {
	s.t.Helper()
	for r, err := range s.ReadShard(s.ctx, d.logs(), stream.ShardName(0), client.Horizon()) {
		check(s.t, err)
		text, err := gzip.NewReader(bytes.NewReader(r.Data))
		check(s.t, err)
		var batch struct {
			MessageType string
			LogEvents   []logEvent
		}
		check(s.t, json.NewDecoder(text).Decode(&batch))
		for _, event := range batch.LogEvents {
			if batch.MessageType == "DATA_MESSAGE" && !slices.Contains(messages, event.Message) {
				messages = append(messages, event.Message)
			}
		}
	}
	return messages
}

func (d *dataset) observeLogs(s *session, seen document) {
	var got []string
	for _, event := range decode[struct{ Events []logEvent }](s.t, seen.addAWS(s, "logs:FilterLogEvents", `{"logGroupName": %q}`, d.logs())).Events {
		got = append(got, event.Message)
	}
	check(s.t, sameLines("events of "+d.logs(), got, append(linesUpTo("INFO", d.Round), linesUpTo("ERROR", d.Round)...)))
	for _, action := range []string{"logs:DescribeSubscriptionFilters", "logs:ListTagsLogGroup"} {
		seen.addAWS(s, action, `{"logGroupName": %q}`, d.logs())
	}
	groups := decode[struct{ LogGroups []map[string]any }](s.t, s.aws("logs:DescribeLogGroups", `{"logGroupNamePrefix": %q}`, d.logs())).LogGroups
	for _, group := range groups {
		delete(group, "storedBytes") // It is measured in the background.
	}
	seen.add(s.t, "log group "+d.logs(), groups)
}
