//go:build release

package release

import (
	"encoding/json"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// compressed names a stream that has blocks of every form, and a cap.
func (d *dataset) compressed() string { return d.Name + "-compressed" }

func (d *dataset) createCompressed(s *session) {
	s.settled(d.compressed(), s.CreateStream(s.ctx, d.compressed(), client.StreamSpec{Shards: 1}))
	d.putEveryForm(s, d.compressed())
}

// writeCompressed checks that the stream's last setting still applies.
func (d *dataset) writeCompressed(s *session) {
	form := blockmix.Forms[len(blockmix.Forms)-1]
	before := s.countBlocks(d.compressed())[form]
	d.put(s, d.compressed(), true)
	if s.countBlocks(d.compressed())[form] <= before {
		s.t.Fatalf("%s no longer stores its blocks as %+v", d.compressed(), form)
	}
}

func (d *dataset) observeCompressed(s *session, _ document) {
	check(s.t, s.countBlocks(d.compressed()).Want(blockmix.Forms...))
}

func (d *dataset) createCaps(s *session) {
	s.node.CLI().MustRun(s.t, "cap", "stream", d.compressed(), "--size", "1GiB", "--when-full", "expire")
	s.node.CLI().MustRun(s.t, "cap", "account", account, "--size", "1TiB", "--regions", homeRegion+","+otherRegion)
}

func (d *dataset) observeCaps(s *session, seen document) {
	resp, err := runnelv1.NewCapServiceClient(s.ReadConn()).GetStreamSize(s.ctx, &runnelv1.GetStreamSizeRequest{Stream: d.compressed()})
	check(s.t, err)
	if resp.GetSize().GetCap().GetMaxBytes() != 1<<30 || resp.GetAccountCap().GetMaxBytes() != 1<<40 {
		s.t.Fatalf("%s lacks its cap or its account's: %v", d.compressed(), resp)
	}
	seen.add(s.t, "caps of "+d.compressed(), []any{resp.GetSize().GetCap(), resp.GetAccountCap()})
}

func (d *dataset) restored() string { return d.Name + "-restored" }

// createRestoredStream deletes a stream and restores it from a backup.
func (d *dataset) createRestoredStream(s *session) {
	name, dir := d.restored(), s.t.TempDir()
	s.settled(name, s.CreateStream(s.ctx, name, client.StreamSpec{Shards: 1}))
	s.putLines(name, roundLines("restored", 1))
	s.node.CLI().MustRun(s.t, "backup", dir)
	check(s.t, s.DeleteStream(s.ctx, name))
	check(s.t, s.WaitDeleted(s.ctx, name))
	s.node.CLI().MustRun(s.t, "stream", "restore", name, dir)
}

func (d *dataset) observeRestoredStream(s *session, seen document) {
	seen.addLines(s, d.restored(), roundLines("restored", 1))
}

// addLines checks the lines in a stream of one shard, and describes the stream and its records. It reads
// through the Kinesis API, which shows the sequence numbers of a mirror's source.
func (d document) addLines(s *session, name string, lines []string) {
	s.t.Helper()
	s.waitForLines(name, lines, asText)
	d.addAWS(s, "kinesis:DescribeStream", `{"StreamName": %q}`, name)
	iterator := s.aws("kinesis:GetShardIterator", `{"StreamName": %q, "ShardId": %q, "ShardIteratorType": "TRIM_HORIZON"}`, name, stream.ShardName(0))
	d.add(s.t, "records of "+name, decode[struct{ Records json.RawMessage }](s.t, s.aws("kinesis:GetRecords", "%s", iterator)).Records)
}
