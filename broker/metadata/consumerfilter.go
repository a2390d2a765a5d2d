package metadata

import "github.com/runnel-io/runnel/stream"

// SetConsumerFilter attaches a filter to a registered consumer, or removes it if Pattern is empty. The
// proposer validates the pattern, so that the state machine does not depend on the pattern language.
type SetConsumerFilter struct {
	Resource Resource
	Pattern  string
}

// Bound implements Setting: it takes effect at once.
func (c *SetConsumerFilter) Bound(int64, Limits) {}

func (c *SetConsumerFilter) subject() string { return c.Resource.Stream }

func (c *SetConsumerFilter) fields(f *codec) {
	c.Resource.fields(f)
	f.String(&c.Pattern)
}

// setConsumerFilter accepts a consumer that is CREATING, so that it can have its filter before its first subscription.
func (m *Machine) setConsumerFilter(c *SetConsumerFilter) *stream.Error {
	old, err := m.byName(c.Resource.Stream)
	if err != nil {
		return err
	}
	consumer, err := m.knownConsumer(old, c.Resource)
	if err != nil {
		return err
	}
	consumer.Filter = c.Pattern
	m.replaceConsumer(old, consumer)
	return nil
}
