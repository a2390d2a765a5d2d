package ingest

import (
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/frames"
)

// Codec is codecOf for a stream's name. It returns None if this node does not know the stream.
func (svc *Service) Codec(name string) frames.Codec {
	if s, ok := svc.meta.Stream(name); ok {
		return svc.codecOf(s)
	}
	return frames.None
}

// codecOf returns the codec for a stream's new records.
func (svc *Service) codecOf(s *metadata.Stream) frames.Codec {
	return svc.meta.Compression(s).Codec()
}
