// Package fanout defines the registered consumers of a stream, and how tags and policies name them.
// Package metadata stores this state, and exports its types.
package fanout

// Consumer is a registered reader of a stream, which gets a rate of its own. It is never
// changed, but replaced. Where it is in its life follows from the time alone, so
// that nobody has to drive it.
type Consumer struct {
	Name       string `json:"Name"`
	CreatedSec int64  `json:"CreatedSec"` // part of its identity
	ReadyMs    int64  `json:"ReadyMs"`    // it is CREATING before
	GoneMs     int64  `json:"GoneMs"`     // it is DELETING until then; 0 = it stays
	Tags       []Tag  `json:"Tags"`       // by key
	Policy     string `json:"Policy"`
}

// ConsumerStatus is where a consumer is in its life.
type ConsumerStatus uint8

// Statuses of a consumer.
const (
	ConsumerCreating ConsumerStatus = iota + 1
	ConsumerActive
	ConsumerDeleting
	ConsumerGone
)

func (s ConsumerStatus) String() string {
	switch s {
	case ConsumerCreating:
		return "CREATING"
	case ConsumerActive:
		return "ACTIVE"
	}
	return "DELETING"
}

// StatusAt is the consumer's status at a time of the metadata.
func (c *Consumer) StatusAt(ms int64) ConsumerStatus {
	switch {
	case c.GoneMs > 0 && ms >= c.GoneMs:
		return ConsumerGone
	case c.GoneMs > 0:
		return ConsumerDeleting
	case ms < c.ReadyMs:
		return ConsumerCreating
	}
	return ConsumerActive
}

// Resource is what tags and policies are about: a stream or, if Consumer is not "",
// one of its consumers. CreatedSec 0 stands for whichever bears the name.
type Resource struct {
	Stream     string
	Consumer   string
	CreatedSec int64
}

// Tag is a label of a stream or consumer.
type Tag struct {
	Key   string `json:"Key"`
	Value string `json:"Value"`
}
