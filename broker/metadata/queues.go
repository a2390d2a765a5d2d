package metadata

import (
	"bytes"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// QueueDocuments is the prefix of the documents that define queues.
const QueueDocuments = "queue/"

// SetQueue creates, replaces or removes the document that defines a queue. It updates Settings.Queues
// in the same entry, so the stream's rules hold without the state machine knowing the document's format.
type SetQueue struct {
	Document string
	Stream   string
	StreamID stream.StreamID
	// Old must equal the stored value; a version would repeat when a queue is re-created.
	// An empty Old creates the queue, and an empty New removes it.
	Old, New []byte
	Limits   Limits
}

// Bound implements Setting.
func (c *SetQueue) Bound(_ int64, l Limits) { c.Limits = l }

func (c *SetQueue) subject() string { return c.Stream }

func (c *SetQueue) fields(f *codec) {
	f.String(&c.Document)
	f.String(&c.Stream)
	f.StreamID(&c.StreamID)
	f.Blob(&c.Old)
	f.Blob(&c.New)
	c.Limits.fields(f)
}

func (m *Machine) setQueue(c *SetQueue) *stream.Error {
	var stored Document
	if d := m.documents[c.Document]; d != nil {
		stored = *d
	}
	s := m.streams[c.StreamID]
	switch {
	case !strings.HasPrefix(c.Document, QueueDocuments) || len(c.Old)+len(c.New) == 0:
		return stream.Errorf(stream.CodeInvalidArgument, "invalid change of the queue document %.300q", c.Document)
	case !bytes.Equal(stored.Value, c.Old):
		return stream.Errorf(stream.CodeFenced, "%.300q was modified concurrently", c.Document)
	case s == nil:
		return m.cfg.Account.NoStream(c.Stream)
	}
	set := *s.settings
	if len(c.Old) == 0 {
		if err := m.admitQueue(s, c.Limits); err != nil {
			return err
		}
		set.Queues++
	} else if len(c.New) == 0 {
		set.Queues--
	}
	if err := m.setDocument(&SetDocument{Name: c.Document, Version: stored.Version, Value: c.New}); err != nil {
		return err
	}
	m.put(s, m.configure(s, set))
	return nil
}

func (m *Machine) admitQueue(s *Stream, l Limits) *stream.Error {
	if s.Status != Active && s.Status != Updating {
		return m.cfg.Account.NotActive(s.Name, s.Status)
	}
	if a, name := m.cfg.Account.of(s.Name); s.settings.Mode != OnDemand {
		return stream.Errorf(stream.CodeInvalidArgument, "Queues require an on-demand stream, but stream %s under account %s is provisioned. "+
			"Switch it with UpdateStreamMode, or run: runnel stream update %s --mode on-demand", name, a.ID, s.Name)
	}
	return m.checkConsumerLimit(s, l)
}

// QueuesChanged returns a channel that is closed when the next change of a queue is published.
func (m *Machine) QueuesChanged() <-chan struct{} { return *m.view.queuesChanged.Load() }
