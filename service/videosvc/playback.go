package videosvc

import (
	"context"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/videosvc/internal/playback"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
)

func (s *Service) getSessionURL(ctx context.Context, r *awsapi.Request, v *store.Stream) (shape.Reply, error) {
	url, err := s.player.SessionURL(ctx, r, v, endpointOf(r.HTTP))
	return func(o shape.Out) { o.Text("HLSStreamingSessionURL", url) }, err
}

// hlsRoute serves playlists and segments. The token in their URLs takes the place of a signature.
func (s *Service) hlsRoute() awsapi.Operation {
	op := awsapi.Operation{Name: "GetHLSFile", Route: playback.Route, Public: true, AnyOrigin: true, Unaudited: true}
	op.Serve = func(ctx context.Context, w http.ResponseWriter, r *awsapi.Request) error {
		return apiError(s.readers.watch(ctx, w, func(ctx context.Context, w http.ResponseWriter) error { return s.player.Serve(ctx, w, r) }))
	}
	return op
}

// hlsPreflightRoute lets players on other origins send headers such as Range.
func hlsPreflightRoute() awsapi.Operation {
	op := awsapi.Operation{Name: "PreflightHLSFile", Route: strings.Replace(playback.Route, "GET", "OPTIONS", 1), Public: true, AnyOrigin: true}
	op.Serve = func(_ context.Context, w http.ResponseWriter, _ *awsapi.Request) error {
		w.Header().Set("Access-Control-Allow-Headers", "*")
		return nil
	}
	return op
}
