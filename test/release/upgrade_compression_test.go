//go:build release

package release

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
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
	var want strings.Builder
	for _, r := range slices.Repeat(data.Records[data.mixed()], 2) {
		want.WriteString(r.Data)
	}
	for i, n := range u.nodes {
		if got := u.release.reader(u.t).MustRun(u.t, n.GRPC, data.mixed(), u.admin.ID, u.admin.Secret); got != want.String() {
			u.t.Errorf("through node %d, the client got %d bytes that differ from the %d that were put", i, len(got), want.Len())
		}
	}
}
