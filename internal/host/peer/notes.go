package peer

import (
	"log/slog"
	"net"
	"sync"
	"time"
)

const (
	// The same complaint about the same caller is logged this often: it may call a
	// hundred times a second.
	noteEvery = 10 * time.Second
	// More callers than this are not told apart.
	maxNotes = 256
)

// notes are warnings that do not flood the log.
type notes struct {
	log *slog.Logger
	now func() time.Time

	mu   sync.Mutex
	last map[string]time.Time
}

func (n *notes) warn(about, msg string, args ...any) {
	if n.due(about) {
		n.log.Warn(msg, args...)
	}
}

func (n *notes) due(about string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.now()
	if at, ok := n.last[about]; ok && now.Sub(at) < noteEvery {
		return false
	}
	if len(n.last) >= maxNotes {
		clear(n.last)
	}
	n.last[about] = now
	return true
}

func host(a net.Addr) string {
	h, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	return h
}
