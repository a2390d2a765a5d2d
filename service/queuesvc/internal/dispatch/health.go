package dispatch

import (
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
)

// problemLifetime keeps a problem visible between the attempts of a receiver that backs off, because a
// queue without receivers reads nothing.
const problemLifetime = 5 * time.Minute

// problems holds the latest failure of each queue on this node. Dispatchers report to it, because
// polling them would keep idle queues in memory. It is safe for concurrent use.
type problems struct {
	byQueue sync.Map // of uint64 to problem
}

type problem struct {
	queue, text string
	at          time.Time
}

// reportProblem records why the queue cannot deliver, or that it can if text is empty.
func (d *dispatcher) reportProblem(text string) {
	if text == "" {
		d.m.problems.byQueue.Delete(uint64(d.keys))
		return
	}
	d.m.problems.byQueue.Store(uint64(d.keys), problem{d.name, text, time.Now()})
}

// conditions is a health.Source.
func (m *Manager) conditions() (all []health.Condition) {
	for id, value := range m.problems.byQueue.Range {
		p := value.(problem)
		if q, ok := m.cfg.Lookup(p.queue); !ok || q.ID != id || !m.leads(ledger.Keys(q.ID)) || time.Since(p.at) > problemLifetime {
			m.problems.byQueue.CompareAndDelete(id, value)
			continue
		}
		all = append(all, health.Condition{
			Kind: health.QueueStalled, Subject: p.queue, Message: "queue " + p.queue + " is stalled: " + p.text,
			Remedy: "remove the cause; the queue then resumes automatically",
		})
	}
	return all
}
