package runnelsource

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

// promotionLifetime is how long a report counts. The other cluster repeats it while both sides are writable.
const promotionLifetime = time.Minute

// promotion is the last report that a copy of a local stream takes puts.
type promotion struct {
	mirror string
	at     time.Time
}

// ReportPromotion tells the source that a mirror's copy of its stream takes puts.
func (s *Source) ReportPromotion(ctx context.Context, of mirror.Stream, mirrorName string) error {
	_, err := invoke(ctx, s, callTimeout, rpc.ReportPromotion, &mirrorv1.ReportPromotionRequest{Stream: s.prefix + of.Name, Identity: of.Identity, Mirror: mirrorName})
	return err
}

func (s *server) ReportPromotion(ctx context.Context, req *mirrorv1.ReportPromotionRequest) (*mirrorv1.ReportPromotionResponse, error) {
	if stream.CheckName(req.GetMirror()) != nil {
		return nil, stream.Errorf(stream.CodeValidation, "%.64q is not the name of a mirror", req.GetMirror())
	}
	id, err := s.resolve(ctx, req)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.promotions[id] = promotion{req.GetMirror(), time.Now()}
	return &mirrorv1.ReportPromotionResponse{}, nil
}

func (s *server) conditions() (all []health.Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, p := range s.promotions {
		local, ok := s.broker.Cluster().Metadata().StreamByID(id)
		if !ok || local.Settings().Mirror.State != mirror.Writable || time.Since(p.at) > promotionLifetime {
			delete(s.promotions, id)
			continue
		}
		all = append(all, health.Condition{
			Kind: health.MirrorBothWritable, Subject: local.Name,
			Message: fmt.Sprintf("stream %s: both sides take puts: mirror %s of another cluster has promoted its copy", local.Name, p.mirror),
			Remedy: fmt.Sprintf(`keep clients away from this cluster and run "runnel mirror reverse" here; `+
				`if both are meant to be used, run "runnel mirror unwatch %s" there`, p.mirror),
		})
	}
	return all
}
