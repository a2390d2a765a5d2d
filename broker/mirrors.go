package broker

import "github.com/runnel-io/runnel/internal/domain/mirror"

// Mirrors returns the part of the broker that keeps copies of other clusters' streams.
func (b *Broker) Mirrors() mirror.Streams { return b.copies }
