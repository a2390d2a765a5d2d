package connect

import (
	"sync"

	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
)

// Pool shares one Source among all users of a mirror on a node, because a source paces its own calls.
// It is safe for concurrent use.
type Pool struct {
	Network

	mu   sync.Mutex
	open map[poolKey]*shared
}

type poolKey struct {
	mirror      string
	specVersion int64
}

type shared struct {
	source *Source
	users  int
}

// NewPool returns an empty pool.
func NewPool(n Network) *Pool { return &Pool{Network: n, open: map[poolKey]*shared{}} }

// With calls use with the source of a stored mirror. The last user closes it.
func (p *Pool) With(m *definition.Mirror, use func(*Source) error) error {
	key := poolKey{m.Stopper(), m.SpecVersion}
	s, err := p.acquire(key, m)
	if err != nil {
		return err
	}
	defer func() {
		if p.release(key) {
			_ = s.Close() // it has only read
		}
	}()
	return use(s)
}

func (p *Pool) acquire(key poolKey, m *definition.Mirror) (*Source, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[key] == nil {
		s, err := p.Open(m)
		if err != nil {
			return nil, err
		}
		p.open[key] = &shared{source: s}
	}
	p.open[key].users++
	return p.open[key].source, nil
}

func (p *Pool) release(key poolKey) (last bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[key].users--; p.open[key].users > 0 {
		return false
	}
	delete(p.open, key)
	return true
}
