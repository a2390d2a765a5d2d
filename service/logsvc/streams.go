package logsvc

import (
	"context"
	"encoding/binary"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
)

func (s *Service) createStream(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	_, err := s.store.CreateStream(ctx, g, r.Text("logStreamName"), false)
	return nil, err
}

func (s *Service) deleteStream(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return nil, s.store.DeleteStreams(ctx, g, r.Text("logStreamName"))
}

func (s *Service) describeStreams(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	key := func(st *store.Stream) string { return st.Name }
	if r.Text("orderBy") == "LastEventTime" {
		if r.Has("logStreamNamePrefix") {
			return nil, invalid("Cannot order by LastEventTime with a logStreamNamePrefix.")
		}
		key = func(st *store.Stream) string {
			return string(binary.BigEndian.AppendUint64(nil, uint64(st.LastMs))) + st.Name
		}
	}
	all, err := s.store.ListStreams(ctx, g, r.Text("logStreamNamePrefix"))
	if err != nil {
		return nil, err
	}
	page, next, err := pageOf(r, all, r.Bool("descending"), key)
	return func(o shape.Out) {
		shapes.WriteList(o, "logStreams", page, func(o shape.Out, st *store.Stream) {
			o.Text("logStreamName", st.Name)
			o.Text("arn", store.StreamARN(g.Realm, g.Name, st.Name))
			o.Int("creationTime", st.CreatedMs)
			o.Int("storedBytes", 0) // as on AWS
			if st.IngestedMs > 0 {
				o.Int("firstEventTimestamp", st.FirstMs)
				o.Int("lastEventTimestamp", st.LastMs)
				o.Int("lastIngestionTime", st.IngestedMs)
				o.Text("uploadSequenceToken", sequenceToken)
			}
		})
		shapes.WriteText(o, "nextToken", next)
	}, err
}
