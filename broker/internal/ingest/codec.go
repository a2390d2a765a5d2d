package ingest

import (
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/frames"
)

// codecOf returns the codec for a stream's new records.
func (svc *Service) codecOf(s *metadata.Stream) frames.Codec {
	if _, encrypted := s.Settings().NewestKey(); encrypted || svc.meta.Topology().Version < metadata.VersionRepair {
		return frames.None
	}
	return frames.Fast
}
