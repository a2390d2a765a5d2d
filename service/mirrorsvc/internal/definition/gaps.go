package definition

import (
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// maxGaps limits the gaps that a mirror lists by shard. Further ones are merged into one for each stream.
const maxGaps = 200

// Gap is a range of records that expired before they were copied.
type Gap struct {
	Stream string `json:"stream"`
	Shard  string `json:"shard,omitempty"` // empty for a range of time in several shards
	mirror.Gap
	Acknowledged bool `json:"acknowledged,omitempty"`
}

// Numbered returns a place in a copied shard as users know it: with the source's sequence number, and no position.
func Numbered(sh Shard, p mirror.Place) mirror.Place {
	if p.Number == "" && p.Position != 0 {
		p.Number = stream.Sequence{CreatedSec: sh.CreatedSec, Position: p.Position, ArrivedSec: p.ArrivedMs / 1000, Shard: sh.ID.Index}.String()
	}
	p.Position = 0
	return p
}

// AddGap records a gap, and reports whether it is news. A source reports the same gap to each new reader
// until a later record has been copied.
func (m *Mirror) AddGap(g Gap) bool {
	i := slices.IndexFunc(m.Gaps, func(old Gap) bool { return old.Stream == g.Stream && old.Shard == g.Shard && old.After == g.After })
	if i >= 0 {
		if m.Gaps[i].Before == g.Before {
			return false
		}
		g.Certain = g.Certain || m.Gaps[i].Certain
		m.Gaps[i] = g
		return true
	}
	if len(m.Gaps) >= maxGaps {
		m.Gaps = slices.DeleteFunc(m.Gaps, func(old Gap) bool { return old.Acknowledged })
	}
	if len(m.Gaps) >= maxGaps {
		g.Shard, g.After, g.Before = "", mirror.Place{ArrivedMs: g.After.ArrivedMs}, mirror.Place{ArrivedMs: g.Before.ArrivedMs}
		if i := slices.IndexFunc(m.Gaps, func(old Gap) bool { return old.Stream == g.Stream && old.Shard == "" }); i >= 0 {
			old := m.Gaps[i]
			g.After.ArrivedMs, g.Before.ArrivedMs = min(g.After.ArrivedMs, old.After.ArrivedMs), max(g.Before.ArrivedMs, old.Before.ArrivedMs)
			g.Certain = g.Certain || old.Certain
			m.Gaps[i] = g
			return g != old
		}
	}
	m.Gaps = append(m.Gaps, g)
	return true
}
