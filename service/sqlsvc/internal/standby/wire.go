package standby

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/stream"
)

const wireVersion = 1

// exported is the Definition of a mirrored.Resource; see docs/internals/formats/standby.md.
type exported struct {
	Version    int               `json:"version"`
	Summary    app.Summary       `json:"summary"`
	Definition app.Definition    `json:"definition"`
	Run        app.Run           `json:"run"`
	Tags       map[string]string `json:"tags,omitempty"`
	BoundRoles []string          `json:"boundRoles,omitempty"`
	// Stream is the ID of its source in its own cluster, which cursors name.
	Stream stream.StreamID `json:"stream"`
	// Stopped is set if the source has been stopped, so that the state is the last.
	Stopped bool `json:"stopped,omitempty"`
	// Stale says why the last attempt to read the state has failed, if a planned promotion does not mind.
	Stale string `json:"stale,omitempty"`
}

// ends has the position of the last record of each shard, by the plain name of a stream.
type ends map[string]map[uint32]stream.Position

// state is the State of a mirrored.Resource. Most snapshots have none.
type state struct {
	*checkpoint.Image
	// needs includes all records that the checkpoint has read or written.
	needs ends
}

type stateHeader struct {
	Progress checkpoint.Progress `json:"progress"`
	Needs    ends                `json:"needs,omitempty"`
}

func (s state) encode() []byte {
	header, _ := json.Marshal(stateHeader{s.Progress, s.needs}) // it has only numbers and texts
	b := varint.AppendSized(nil, header)
	list := func(entries [][]byte) {
		b = varint.Append(b, uint64(len(entries)))
		for _, e := range entries {
			b = varint.AppendSized(b, e)
		}
	}
	list(s.Setup)
	list(s.Log)
	for _, id := range slices.Sorted(maps.Keys(s.Queued)) {
		b = varint.AppendSized(b, id)
		list(s.Queued[id])
	}
	return b
}

var errMalformed = mirrored.Refuse("this version of Runnel cannot read its checkpoint")

func decodeState(b []byte) (state, error) {
	// A stored entry takes at least four bytes, which bounds the memory of the lists.
	in, room := varint.NewReader(b), uint64(checkpoint.MaxImageBytes/4)
	list := func() (entries [][]byte) {
		for n := in.AtMost(room); n > 0 && !in.Failed(); n, room = n-1, room-1 {
			entries = append(entries, in.Bytes())
		}
		return entries
	}
	var header stateHeader
	in.Require(json.Unmarshal(in.Bytes(), &header) == nil)
	m := &checkpoint.Image{Progress: header.Progress, Setup: list(), Log: list(), Queued: map[string][][]byte{}}
	for in.Len() > 0 && !in.Failed() {
		id := in.Text()
		m.Queued[id] = list()
		in.Require(len(m.Queued) <= maxQueues)
	}
	if in.Failed() {
		return state{}, errMalformed
	}
	return state{m, header.Needs}, nil
}

// maxQueues leaves room for outputs that an update has replaced.
const maxQueues = 16
