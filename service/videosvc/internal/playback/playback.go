// Package playback serves HLS sessions and MP4 clips of video streams. It repackages frames and never
// decodes them.
//
// A session is a signed token in its URL. Playlists come from the store's index, and name each segment by
// a signed recipe, so any node can serve any request. Only live playlists have state: a row that makes all
// nodes agree on what was published. See docs/internals/formats/video.md.
package playback

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"sync/atomic"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
)

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen kinesis-video-archived-media GetHLSStreamingSessionURL GetClip

// The inputs of GetHLSStreamingSessionURL and GetClip.
var HLSInput, ClipInput = getHLSStreamingSessionURLInput, getClipInput

const (
	codeMediaType   = "UnsupportedStreamMediaTypeException"
	codeNoCodecData = "MissingCodecPrivateDataException"
	codeCodecData   = "InvalidCodecPrivateDataException"
	codeFrame       = "InvalidMediaFrameException"
	codeLimit       = "ClientLimitExceededException"

	maxRangeMs = 24 * 3600 * 1000
	noEnd      = math.MaxInt64
	// entryBytes is what a fragment costs as an index entry and a segment.
	entryBytes = 1 << 10
)

var (
	errNoRetention  = failure("NoDataRetentionException", "Playback needs a stream with DataRetentionInHours greater than 0.")
	errCodecChanged = failure(codeCodecData, "The codec private data is not consistent between all fragments. Ask for the times before and after the change separately.")
	errNoFragments  = notFound("No fragments with a key frame were found in the stream for the time range.")
)

func failure(code, format string, args ...any) error {
	return &awsapi.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func notFound(message string) error {
	return &awsapi.Error{Code: awsapi.CodeResourceNotFound, Status: http.StatusNotFound, Message: message}
}

// Player is safe for concurrent use.
type Player struct {
	env    *service.Env
	store  *store.Store
	rows   kvdoc.Partition
	memory *memory.Share

	reshapedSession atomic.Value // the ID of the last session that reportUnindexedShape has logged
}

// New returns a node's player.
func New(env *service.Env, from *store.Store) *Player {
	return &Player{
		env: env, store: from, rows: kvdoc.Partition{Store: env.KV, Name: "video-sessions"},
		memory: env.Memory.Share(memory.VideoReads),
	}
}

// videoOnly reads an extension that makes footage playable although its audio is not.
func videoOnly(r *awsapi.Request) bool { return r.HTTP.Header.Get("X-Runnel-Video-Only") == "true" }

// selection is a range of start times, inclusive.
type selection struct {
	By     store.Clock `json:"by"`
	FromMs int64       `json:"from"`
	ToMs   int64       `json:"to"`
	// Newest, unless it is 0, leaves out the fragments with higher numbers.
	Newest uint64 `json:"newest,omitempty"`
}

func readSelection(selector shape.Struct, mode string) (s selection, _ error) {
	if selector.Text("FragmentSelectorType") == "PRODUCER_TIMESTAMP" {
		s.By = store.ProducerTime
	}
	times := selector.Inner("TimestampRange")
	s.FromMs, s.ToMs = max(times.Int("StartTimestamp", 0), 0), times.Int("EndTimestamp", noEnd)
	switch hasStart, hasEnd := times.Has("StartTimestamp"), times.Has("EndTimestamp"); {
	case mode == live && (hasStart || hasEnd):
		return s, awsapi.InvalidArgument("TimestampRange must not be set if PlaybackMode is LIVE.")
	case mode != live && !hasStart:
		return s, awsapi.InvalidArgument("StartTimestamp is required if PlaybackMode is " + mode + ".")
	case mode == onDemand && !hasEnd:
		return s, awsapi.InvalidArgument("EndTimestamp is required if PlaybackMode is ON_DEMAND.")
	case hasEnd && (s.ToMs <= s.FromMs || s.ToMs-s.FromMs > maxRangeMs):
		return s, awsapi.InvalidArgument("EndTimestamp must be later than StartTimestamp, and within 24 hours of it.")
	}
	return s, nil
}

// list returns the first fragments of a selection that follow the one with the time FromMs and the number
// after. Selecting by producer time yields only the newest of those that have the same time.
func (p *Player) list(ctx context.Context, v *store.Stream, s selection, after uint64, limit int) (found []store.Fragment, _ error) {
	q := store.Query{By: s.By, FromMs: s.FromMs, ToMs: s.ToMs, After: after, Limit: min(max(limit+1, 32), 1000)}
	for {
		page, err := p.store.List(ctx, v, q)
		for _, f := range page {
			q.FromMs, q.After = f.TimeMs(s.By), f.Number
			switch n := len(found); {
			case s.Newest != 0 && f.Number > s.Newest:
			case s.By == store.ProducerTime && n > 0 && found[n-1].ProducerMs == f.ProducerMs:
				found[n-1] = f
			case n == limit:
				return found, nil
			default:
				found = append(found, f)
			}
		}
		if err != nil || len(page) < q.Limit {
			return found, err
		}
	}
}

// withMovie reserves memory for repackaging fragments, reads their tracks and calls use.
func (p *Player) withMovie(ctx context.Context, s *session, v *store.Stream, fragments []store.Fragment, use func(*movie) error) error {
	var largest int64
	for _, f := range fragments {
		largest = max(largest, min(f.Size, store.ReadBytes))
	}
	buffers := 2*cursorBytes + 3*largest // each cursor holds a piece, while a third is being read
	return withBudget(ctx, p.memory, buffers+largest+int64(len(fragments))*50*sampleBytes, func(b *budget) error {
		b.used = buffers
		m := &movie{budget: b, fragments: fragments, videoOnly: s.VideoOnly}
		m.open = func(f store.Fragment) (io.Reader, error) { return p.store.Open(ctx, v, f) }
		if err := m.readTracks(); err != nil {
			return err
		}
		return use(m)
	})
}
