//go:build release

package release

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// mixed names a stream whose only shard gets blocks of every form. The release creates it.
func (d *dataset) mixed() string { return d.Name + "-mixed" }

func (d *dataset) createMixedStream(s *session) {
	s.settled(d.mixed(), s.CreateStream(s.ctx, d.mixed(), client.StreamSpec{Shards: 1}))
	d.put(s, d.mixed(), false)
}

// countBlocks needs the current binary on all nodes.
func (u *upgrade) countBlocks(name string) blockmix.Counts {
	u.t.Helper()
	return u.connect(0).countBlocks(name)
}

func (s *session) countBlocks(name string) blockmix.Counts {
	s.t.Helper()
	return workload.CountBlocks(s.t, s.node.GRPC, name, s.node.signWith(s.key))
}

// checkNothingIsCompressed runs before finalize, while the release must still be able to read every block.
func (u *upgrade) checkNothingIsCompressed(data *dataset) {
	u.t.Helper()
	s := u.connect(0)
	if err := s.SetCompression(s.ctx, data.mixed(), client.CompressionFast); err == nil || !strings.Contains(err.Error(), "finalize") {
		u.t.Fatalf("choosing a compression before finalize returned %v", err)
	}
	data.put(s, data.mixed(), false)
	check(u.t, u.countBlocks(data.mixed()).Want(blockmix.Plain))
	check(u.t, u.countBlocks(loadStream).Want(blockmix.Plain))
}

// putEveryForm runs after finalize, which alone must turn compression on.
func (u *upgrade) putEveryForm(data *dataset) {
	u.t.Helper()
	u.step("store compressed blocks")
	s, name := u.connect(1), data.mixed()
	data.put(s, name, false)
	check(u.t, u.countBlocks(name).Want(blockmix.Plain, blockmix.Fast)) // in every release, blocks under 2 KiB stay plain
	data.putEveryForm(s, name)
}

// putEveryForm stores blocks of each form in a stream, which ends up encrypted.
func (d *dataset) putEveryForm(s *session, name string) {
	s.t.Helper()
	encrypted := false
	for _, form := range blockmix.Forms {
		if form.Encrypted && !encrypted {
			s.encrypt(name)
			encrypted = true
		}
		check(s.t, s.SetCompression(s.ctx, name, client.Compression(form.Compression.String())))
		testenv.Eventually(s.t, fmt.Sprintf("the shard's leader stores a block as %+v", form), func() bool {
			d.put(s, name, encrypted)
			return s.countBlocks(name)[form] > 0
		})
	}
}

// checkReleasedClient reads and subscribes through every node, two of which forward.
func (u *upgrade) checkReleasedClient(data *dataset) {
	u.t.Helper()
	u.step("read compressed blocks with the released client")
	check(u.t, u.countBlocks(loadStream).Want(blockmix.Plain, blockmix.Fast))
	check(u.t, u.countBlocks(data.mixed()).Want(blockmix.Forms...))
	u.checkReleasedReads(data, data.mixed(), 0)
	records := data.Records[data.events()]
	u.checkReleasedReads(data, data.events(), records[len(records)-1].Sequence.Shard) // has the vector blocks
	u.checkReleasedReads(data, data.events(), eventShards-1)                          // is last in its packs, and so depends on their dictionaries
}

func (u *upgrade) checkReleasedReads(data *dataset, name string, shard uint32) {
	u.t.Helper()
	var want strings.Builder
	for _, r := range slices.Repeat(data.Records[name], 2) {
		if r.Sequence.Shard == shard {
			want.WriteString(r.Data)
		}
	}
	for i, n := range u.nodes {
		got := u.release.reader(u.t).MustRun(u.t, n.GRPC, name, stream.ShardName(shard), u.admin.ID, u.admin.Secret)
		if got != want.String() || got == "" {
			u.t.Errorf("%s, shard %d, through node %d: the client got %d bytes that differ from the %d that were put", name, shard, i, len(got), want.Len())
		}
	}
}

// vectorFormat is the first format version with dependent and vector blocks.
const vectorFormat = 7

// eventShards gives each group enough shards for a dictionary.
const eventShards = 60

// events names a stream that gets dependent and vector blocks once the format allows them.
func (d *dataset) events() string { return d.Name + "-events" }

func (d *dataset) createEventStream(s *session) {
	s.settled(d.events(), s.CreateStream(s.ctx, d.events(), client.StreamSpec{Shards: eventShards}))
}

// putEvents puts similar records into all shards, and then a large one.
func (d *dataset) putEvents(s *session) {
	s.t.Helper()
	name, shared := d.events(), testenv.NoiseText("shared", 150)
	small := make([]client.Record, stream.MaxPutRecords)
	for i := range small {
		key := fmt.Sprint(len(d.Records[name]) + i)
		small[i] = client.Record{PartitionKey: key, Data: []byte(key + shared)}
	}
	large := client.Record{PartitionKey: "large", Data: []byte(strings.Repeat(shared, blockmix.VectorBytes/len(shared)))}
	for _, batch := range [][]client.Record{small, {large}} {
		results, err := s.PutMany(s.ctx, name, batch)
		check(s.t, err)
		d.acknowledged(s.t, name, batch, results, false)
	}
}

// storeEvents puts events, and counts the blocks of all streams in a backup, which has the rows as they are stored.
func (u *upgrade) storeEvents(data *dataset) (stored blockmix.Stored) {
	u.t.Helper()
	data.putEvents(u.connect(0))
	from := backup.Dir(u.t.TempDir())
	u.nodes[0].CLI().MustRun(u.t, "backup", string(from))
	ids, err := backup.IDs(u.t.Context(), from)
	check(u.t, err)
	m, err := backup.Load(u.t.Context(), from, ids[0])
	check(u.t, err)
	for _, g := range m.Groups {
		for _, segment := range g.Segments {
			for _, p := range segment.Pieces {
				check(u.t, backup.ReadPiece(u.t.Context(), from, p, func(k, v []byte) error {
					stored.AddRow(k, v)
					return nil
				}))
			}
		}
	}
	return stored
}

// checkNewBlockForms checks that dependent and vector blocks are both stored, or that neither is.
func (u *upgrade) checkNewBlockForms(data *dataset, want bool) {
	u.t.Helper()
	u.step("put events; dependent and vector blocks are expected: %t", want)
	if stored := u.storeEvents(data); (stored.Dependent > 0) != want || (stored.Vector > 0) != want {
		u.t.Fatalf("the cluster has stored %+v", stored)
	}
}
