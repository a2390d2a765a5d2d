//go:build release

package release

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Each of these names a mirror and its stream. The first copies from a Kinesis endpoint, and the second
// from a Runnel node. Both are paused between rounds, because their sources are gone then.
func (d *dataset) mirror() string  { return d.Name + "-mirror" }
func (d *dataset) standby() string { return d.Name + "-standby" }

// mirrorSecret names a file in the nodes' --delivery-secrets.
const mirrorSecret = "source"

// foreignSequence begins the sequence numbers of kinesisSource. Three digits of the record's index follow.
const foreignSequence = "49590338271490256608559692538361571095921575989136588"

// kinesisSource serves a shard that has the lines of all rounds so far. Unlike a real source, it has no
// state that would have to accompany each copy of the dataset.
func (d *dataset) kinesisSource(s *session) *httptest.Server {
	lines, arrived := linesUpTo("mirrored", d.Round), float64(d.MirroredMs)/1000
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var req struct{ ShardIterator, ShardIteratorType, StartingSequenceNumber string }
		if json.NewDecoder(r.Body).Decode(&req) != nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Date", s.node.now().UTC().Format(http.TimeFormat))
		switch _, operation, _ := strings.Cut(r.Header.Get("X-Amz-Target"), "."); operation {
		case "ListStreams":
			fmt.Fprintf(w, `{"StreamNames": [%q]}`, d.mirror())
		case "DescribeStreamSummary":
			fmt.Fprintf(w, `{"StreamDescriptionSummary": {"StreamName": %q, "StreamARN": "arn:aws:kinesis:us-east-1:222222222222:stream/%[1]s",
				"StreamStatus": "ACTIVE", "RetentionPeriodHours": 48, "StreamCreationTimestamp": %.3f, "OpenShardCount": 1}}`, d.mirror(), arrived)
		case "ListShards":
			fmt.Fprintf(w, `{"Shards": [{"ShardId": %q, "SequenceNumberRange": {"StartingSequenceNumber": "%s000"},
				"HashKeyRange": {"StartingHashKey": "0", "EndingHashKey": "340282366920938463463374607431768211455"}}]}`, stream.ShardName(0), foreignSequence)
		case "GetShardIterator":
			next, _ := strconv.Atoi(strings.TrimPrefix(req.StartingSequenceNumber, foreignSequence)) // 0 if there is none
			if req.ShardIteratorType == "AFTER_SEQUENCE_NUMBER" {
				next++
			}
			fmt.Fprintf(w, `{"ShardIterator": "%d"}`, next)
		case "GetRecords":
			var records []string
			for i, _ := strconv.Atoi(req.ShardIterator); i < len(lines); i++ {
				records = append(records, fmt.Sprintf(`{"SequenceNumber": "%s%03d", "PartitionKey": "k", "Data": %q, "ApproximateArrivalTimestamp": %.3f}`,
					foreignSequence, i, base64.StdEncoding.EncodeToString([]byte(lines[i])), arrived))
			}
			fmt.Fprintf(w, `{"Records": [%s], "NextShardIterator": "%d", "MillisBehindLatest": 0}`, strings.Join(records, ","), len(lines))
		default:
			fmt.Fprint(w, "{}")
		}
	}))
}

// writeMirror lets the mirror continue after its last record. The first round creates it.
func (d *dataset) writeMirror(s *session) {
	d.MirroredMs = cmp.Or(d.MirroredMs, s.node.now().UnixMilli())
	source, cli := d.kinesisSource(s), s.node.CLI()
	defer source.Close()
	if d.Round == 1 {
		s.createMirror(d.mirror(), source.URL)
	} else {
		cli.MustRun(s.t, "mirror", "update", d.mirror(), "--from", source.URL)
		cli.MustRun(s.t, "mirror", "resume", d.mirror())
	}
	s.waitForLines(d.mirror(), linesUpTo("mirrored", d.Round), asText)
	cli.MustRun(s.t, "mirror", "pause", d.mirror())
}

// createMirror mirrors the stream of the same name, and waits until its copy exists.
func (s *session) createMirror(name, from string) {
	s.t.Helper()
	s.node.CLI().MustRun(s.t, "mirror", "create", name, "--from", from, "--stream", name, "--secret", mirrorSecret)
	s.waitForAWS(`"ACTIVE"`, "kinesis:DescribeStreamSummary", `{"StreamName": %q}`, name)
}

func (d *dataset) observeMirror(s *session, seen document) {
	seen.addMirror(s, d.mirror(), linesUpTo("mirrored", d.Round))
}

func (d *dataset) createStandby(s *session) {
	source := s.followNewNode(d.standby(), s.node.Program)
	s.node.CLI().MustRun(s.t, "mirror", "pause", d.standby())
	source.node.Stop()
}

// followNewNode starts a node that has a stream with one round of lines, and waits until a mirror has copied them.
func (s *session) followNewNode(name string, p processes.Program) (source *session) {
	s.t.Helper()
	n := newNode(s.t, site{}, "dev")
	n.start(p)
	source = n.connect(client.NewKey{})
	source.settled(name, source.CreateStream(s.ctx, name, client.StreamSpec{Shards: 1}))
	source.putLines(name, roundLines("mirrored", 1))
	s.createMirror(name, n.GRPC)
	s.waitForLines(name, roundLines("mirrored", 1), asText)
	return source
}

func (d *dataset) observeStandby(s *session, seen document) {
	seen.addMirror(s, d.standby(), roundLines("mirrored", 1))
}

// addMirror checks that a copy has the given lines and is read-only, and describes it and its mirror.
func (d document) addMirror(s *session, name string, lines []string) {
	s.t.Helper()
	d.addLines(s, name, lines)
	check(s.t, s.expectAWS(http.StatusBadRequest, "read-only", "kinesis:PutRecord", fmt.Sprintf(`{"StreamName": %q, "PartitionKey": "k", "Data": ""}`, name)))
	described, err := runnelv1.NewMirrorServiceClient(s.ReadConn()).GetMirror(s.ctx, &runnelv1.GetMirrorRequest{Name: name})
	check(s.t, err)
	m := described.GetMirror()
	d.add(s.t, "mirror "+name, []any{m.GetSpec(), m.GetCreatedMs(), m.GetState(), m.GetStandby(), m.GetStreamCount(), m.GetUnacknowledgedGaps()})
}

// TestMirrorBetweenReleases follows and promotes a stream in both directions, because two sites are not
// upgraded at the same moment.
func TestMirrorBetweenReleases(t *testing.T) {
	forEachReleaseSince(t, thirdRelease, func(t *testing.T, r release) {
		programs := []processes.Program{r.program(t), currentProgram(t)}
		for i, p := range programs {
			n := newNode(t, newSite(t, r), "dev")
			n.start(p)
			s := n.connect(n.createAdminKey())
			source := s.followNewNode("orders", programs[1-i])
			source.putLines("orders", roundLines("mirrored", 2))
			n.CLI().MustRun(t, "mirror", "promote", "orders")
			if _, err := source.Put(s.ctx, "orders", client.Record{PartitionKey: "late"}); err == nil {
				t.Error("the source accepts a put after the promotion")
			}
			s.putLines("orders", roundLines("mirrored", 3))
			s.waitForLines("orders", linesUpTo("mirrored", 3), asText)
			source.node.Stop()
			n.Stop()
		}
	})
}
