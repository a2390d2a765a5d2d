package standby

import (
	"slices"
	"strings"
	"unicode"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// MaxSnapshotBytes limits the result of Export.
const MaxSnapshotBytes = 16 << 20

const (
	snapshotVersion = 1
	// filteredVersion differs only in that consumer groups have filters, which an older target would drop.
	filteredVersion = 2

	// These bound the memory of a decoded snapshot.
	maxResources       = 10_000
	maxCheckpoints     = 250_000
	maxDefinitionBytes = 512 << 10
	maxTextBytes       = 512
)

// snapshot is everything that reads one stream; see docs/internals/formats/standby.md.
type snapshot struct {
	realm     stream.Realm
	stopped   bool
	resources []mirrored.Resource
}

func flag(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func (s *snapshot) version() byte {
	if slices.ContainsFunc(s.resources, func(r mirrored.Resource) bool { return r.Kind == groupKind && len(r.Definition) > 0 }) {
		return filteredVersion
	}
	return snapshotVersion
}

func (s *snapshot) encode() []byte {
	b := varint.AppendSized(varint.AppendSized([]byte{s.version()}, s.realm.Account), s.realm.Region)
	b = varint.Append(b, flag(s.stopped), uint64(len(s.resources)))
	for i := range s.resources {
		b = appendResource(b, &s.resources[i])
	}
	return b
}

func appendResource(b []byte, r *mirrored.Resource) []byte {
	for _, text := range []string{r.Kind, r.Name, r.ID, r.Problem} {
		b = varint.AppendSized(b, text)
	}
	b = varint.AppendSized(varint.AppendSized(b, r.Definition), r.State)
	b = varint.Append(b, flag(r.Harmless), uint64(len(r.Checkpoints)))
	for _, p := range r.Checkpoints {
		b = varint.AppendSized(varint.Append(b, uint64(p.Shard), uint64(p.Next), flag(p.Finished)), p.Note)
	}
	return b
}

func decodeSnapshot(b []byte) (*snapshot, error) {
	if len(b) > 0 && b[0] > filteredVersion {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "the source sent its consumers' state in format %d; upgrade this cluster", b[0])
	}
	in := varint.NewReader(b)
	text := func() string {
		t := in.Text()
		in.Require(t == printable(t))
		return t
	}
	in.Require(len(b) <= MaxSnapshotBytes && in.Byte() >= snapshotVersion)
	s := &snapshot{realm: stream.Realm{Account: text(), Region: text()}, stopped: in.AtMost(1) == 1}
	room := uint64(maxCheckpoints)
	for n := in.AtMost(maxResources); n > 0 && !in.Failed(); n-- {
		r := mirrored.Resource{Kind: text(), Name: text(), ID: text(), Problem: text(), Definition: in.Bytes(), State: in.Bytes(), Harmless: in.AtMost(1) == 1}
		in.Require(len(r.Definition) <= maxDefinitionBytes)
		for n := in.AtMost(room); n > 0 && !in.Failed(); n, room = n-1, room-1 {
			p := mirror.Checkpoint{Shard: in.Uint32(), Next: stream.Position(in.Int64()), Finished: in.AtMost(1) == 1, Note: in.Bytes()}
			in.Require(len(p.Note) <= broker.MaxCheckpointNote)
			r.Checkpoints = append(r.Checkpoints, p)
		}
		s.resources = append(s.resources, r)
	}
	if in.Failed() || in.Len() > 0 || b[0] != s.version() {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "the source sent a malformed snapshot of its consumers' state")
	}
	return s, nil
}

// printable makes a text fit for a status.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], ""))
}
