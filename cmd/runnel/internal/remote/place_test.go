package remote

import (
	"reflect"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
)

func TestParsePlace(t *testing.T) {
	day := time.Date(2026, 12, 26, 0, 0, 0, 0, time.UTC)
	for text, want := range map[string]client.From{
		"TRIM_HORIZON":           client.Horizon(),
		"LATEST":                 client.Latest(),
		"2026-12-26":             client.AtTime(day),
		"2026-12-26 08:30":       client.AtTime(day.Add(510 * time.Minute)),
		"2026-12-26T08:00:00.5Z": client.AtTime(day.Add(8*time.Hour + time.Second/2)),
		"2d":                     client.AtTime(day.AddDate(0, 0, -2)),
	} {
		if got, _, err := ParsePlace("--from", text, day); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"26.12.2026", "12/11/2026", "2026-13-01", "20261226", "-1h"} {
		if got, _, err := ParsePlace("--from", text, day); err == nil {
			t.Errorf("%s is read as %v", text, got)
		}
	}
}

func TestParsePlaceInAcceptsForeignNumbers(t *testing.T) {
	const fromAWS, six = "49590338271490256608559692538361571095921575989136588898", "shardId-000000000006"
	for _, c := range []struct {
		number, shard string
		valid         bool
	}{{fromAWS, "", true}, {fromAWS, "shardId-000000000001", false}, {"17", six, true}, {"17", "", false}, {"017", six, false}} {
		from, shard, err := ParsePlaceIn(c.shard, "--from", c.number, time.Now())
		if c.valid != (err == nil) || c.valid && (from != client.AtText(c.number) || shard != six) {
			t.Errorf("%v: got %v, %q, %v", c, from, shard, err)
		}
	}
}
