package nodeapi

import (
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// partHeader is the JSON that precedes the blocks of a read.
type partHeader struct {
	broker.Part
	// Origins maps the index of a block to the origins of its records.
	Origins map[int][]stream.Origin `json:"Origins,omitempty"`
}

func headerOf(p broker.Part) partHeader {
	h := partHeader{Part: p}
	h.Blocks = nil
	for i, b := range p.Blocks {
		if len(b.Origins) == 0 {
			continue
		}
		if h.Origins == nil {
			h.Origins = map[int][]stream.Origin{}
		}
		h.Origins[i] = b.Origins
	}
	return h
}
