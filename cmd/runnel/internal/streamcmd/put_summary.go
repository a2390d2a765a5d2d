package streamcmd

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/stream"
)

// PutView is the summary of a put as --output json shows it.
type PutView struct {
	Stream     string         `json:"stream"`
	Lines      int64          `json:"lines"`
	Records    int64          `json:"records"`
	Bytes      int64          `json:"bytes"`
	Retries    int64          `json:"retries"`
	Skipped    int64          `json:"skipped"`
	Failed     int64          `json:"failed"`
	Unanswered int64          `json:"unanswered"`
	StoredTo   int64          `json:"storedToLine"`
	Seconds    float64        `json:"seconds"`
	Shards     []putShardView `json:"shards"`
	took       time.Duration
}

type putShardView struct {
	Shard   string `json:"shard"`
	Records int64  `json:"records"`
	Bytes   int64  `json:"bytes"`
	First   string `json:"firstSequence"`
	Last    string `json:"lastSequence"`
}

func summaryView(name string, sum feed.Summary, retries int64, d time.Duration) PutView {
	v := PutView{
		Stream: name, Lines: sum.Read, Records: sum.Records, Bytes: sum.Bytes, Retries: retries, Skipped: sum.Skipped,
		Failed: sum.Failed, Unanswered: sum.Unanswered, StoredTo: sum.StoredTo, Seconds: d.Seconds(),
		Shards: []putShardView{}, took: d,
	}
	for _, s := range sum.Shards {
		v.Shards = append(v.Shards, putShardView{stream.ShardName(s.Shard), s.Records, s.Bytes, s.First.String(), s.Last.String()})
	}
	return v
}

func (p *put) print(v PutView) error {
	if p.JSON() {
		return cli.PrintJSON(p.Out, v)
	}
	rate := float64(v.Records) / max(v.Seconds, 1e-3)
	fmt.Fprintf(p.Out, "%s into %s: %s in %s (%s records/s), %s\n", cli.Plural(v.Records, "record"), v.Stream,
		cli.Size(v.Bytes), cli.Took(v.took), cli.Number(int64(rate)), retried(v.Retries))
	if v.Skipped > 0 {
		fmt.Fprintf(p.Out, "%s skipped\n", cli.Plural(v.Skipped, "record"))
	}
	if len(v.Shards) == 0 {
		return nil
	}
	t := cli.NewTable(p.Out, "SHARD", "RECORDS", "BYTES", "LAST SEQUENCE NUMBER")
	for _, s := range v.Shards {
		t.Row(s.Shard, cli.Number(s.Records), cli.Size(s.Bytes), s.Last)
	}
	return t.Flush()
}

func retried(n int64) string {
	switch n {
	case 0:
		return "no retries"
	case 1:
		return "1 retry"
	}
	return cli.Number(n) + " retries"
}
