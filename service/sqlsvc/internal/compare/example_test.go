//go:build real && linux

package compare

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
)

// TestFlinkExample runs the job in the manual against a node, on the manual's input and output.
func TestFlinkExample(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/services/sql/flink.md")
	must(t, err)
	blocks := regexp.MustCompile("(?s)```(?:sql skip|json)\n(.*?)\n```").FindAllStringSubmatch(string(page), -1)
	const endpoint = "http://127.0.0.1:4567"
	if len(blocks) != 3 || strings.Count(blocks[0][1], endpoint) != 2 {
		t.Fatalf("the page must have a job with two tables at %s, its input and its output", endpoint)
	}
	job, input, want := blocks[0][1], blocks[1][1], strings.Split(blocks[2][1], "\n")

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	n := startNode(t, "clicks", "sessions")
	for line := range strings.SplitSeq(input, "\n") {
		_, err := n.Put(ctx, "clicks", client.Record{PartitionKey: "any", Data: []byte(line)})
		must(t, err)
	}
	cmd := flinkCommand(t, strings.ReplaceAll(job, endpoint, n.endpoint))
	cmd.Env = []string{"AWS_ACCESS_KEY_ID=AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY=any", "AWS_EC2_METADATA_DISABLED=true"}
	start(t, cmd)

	sessions, err := n.Follow(ctx, "sessions", client.Horizon())
	must(t, err)
	defer sessions.Close()
	var got []string
	for len(got) < len(want) {
		batch, err := sessions.Next(ctx)
		must(t, err)
		for record := range batch.Records() {
			got = append(got, string(record.Data))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
