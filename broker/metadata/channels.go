package metadata

import "github.com/runnel-io/runnel/stream"

// A channel is a delivery stream whose name stream.IsChannel knows: it takes its records from an
// ON_DEMAND stream, which stays as long as the channel does.

// checkChannel refuses a channel that its stream can not have.
func (m *Machine) checkChannel(d *Delivery) *stream.Error {
	if !stream.IsChannel(d.Name) {
		return nil
	}
	s, err := m.byName(d.Source)
	switch {
	case err != nil:
		return err
	case s.Status == Deleting:
		return m.cfg.Account.NotActive(d.Source, s.Status)
	}
	for _, other := range m.deliveries { // one for each kind of destination
		if other.Source == d.Source && stream.IsChannel(other.Name) && other.ToTable == d.ToTable {
			return m.cfg.Account.tooManyChannels(d.Source, d.ToTable)
		}
	}
	return nil
}

// channelOf is the channel that holds a stream, nil if none does.
func (m *Machine) channelOf(name string) *Delivery {
	for _, d := range m.deliveries {
		if d.Source == name && d.Status != DeliveryDeleting && stream.IsChannel(d.Name) {
			return d
		}
	}
	return nil
}

// likeDelivery is how many delivery streams there are, or how many channels if that is the name
// of one.
func (m *Machine) likeDelivery(name string) (n int) {
	for other := range m.deliveries {
		if stream.IsChannel(other) == stream.IsChannel(name) {
			n++
		}
	}
	return n
}
