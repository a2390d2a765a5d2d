package remote

import (
	"cmp"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/core/mirror"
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
	index, ok := mirror.ShardOf(text)
	if !ok {
		return from, "", cli.Usage("%s: invalid position %q; use horizon, latest, a time like 2026-11-26 or 2026-11-26T08:00:00Z, a duration like 10m, or a sequence number", flag, text)
	}
	return client.AtText(text), stream.ShardName(index), nil
}

// ParsePlaceIn is ParsePlace for a command with --shard, and returns the shard that either names. With
// a shard it also accepts numbers in other layouts, which a mirror's source may have issued.
func ParsePlaceIn(shard, flag, text string, now time.Time) (client.From, string, error) {
	from, named, err := ParsePlace(flag, text, now)
	switch {
	case err != nil && mirror.ValidNumber(text) && shard != "":
		return client.AtText(text), shard, nil
	case err != nil && mirror.ValidNumber(text):
		err = cli.Usage("%v; a sequence number of a mirror's source needs --shard", err)
	case named != "" && shard != "" && named != shard:
		err = cli.Usage("%s: the sequence number belongs to %s, but --shard is %s", flag, named, shard)
	}
	return from, cmp.Or(named, shard), err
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
