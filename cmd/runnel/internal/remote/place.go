package remote

import (
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/domain/config"
	"github.com/runnel-io/runnel/stream"
)

// ParsePlace reads where to begin. shard is set if the text is a sequence number.
func ParsePlace(flag, text string, now time.Time) (from client.From, shard string, err error) {
	switch strings.ToLower(text) {
	case "horizon", "trim_horizon", "trim-horizon", "earliest":
		return client.Horizon(), "", nil
	case "latest":
		return client.Latest(), "", nil
	}
	if at, ok := ParseTime(text, now); ok {
		return client.AtTime(at), "", nil
	}
	seq, err := stream.ParseSequence(text)
	if err != nil {
		return from, "", cli.Usage("%s: invalid position %q; use horizon, latest, a time like 2026-11-26 or 2026-11-26T08:00:00Z, a duration like 10m, or a sequence number", flag, text)
	}
	return client.At(seq), stream.ShardName(seq.Shard), nil
}

// ParseTime reads an ISO 8601 date or time, or a duration before now. A time without a zone is in
// UTC, like every time that the commands print.
func ParseTime(text string, now time.Time) (time.Time, bool) {
	iso := strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", "2006-01-02T15:04", time.DateOnly} {
		if at, err := time.Parse(layout, iso); err == nil {
			return at, true
		}
	}
	ago, err := config.ParseDuration(text)
	return now.Add(-ago), err == nil && ago >= 0
}
