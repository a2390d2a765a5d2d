package playback

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
)

const (
	defaultWindow = 5      // segments
	maxWindow     = 200    // segments; it bounds the row
	maxSessions   = 5000   // of an account in a region
	maxViewers    = 500    // sessions of one stream
	maxSilenceMs  = 30_000 // before a LIVE session begins
)

// window is the stored playlist of a LIVE or LIVE_REPLAY session. The index alone cannot give stable
// sequence numbers, because fragments expire, are skipped and are split.
type window struct {
	Timeline timeline  `json:"timeline"`
	Segments []segment `json:"segments"`
	// Waiting are the segments that have been placed on the timeline but are not yet published.
	Waiting []segment `json:"waiting,omitempty"`
	// The next fragment follows this time and number.
	FromMs int64  `json:"from"`
	After  uint64 `json:"after"`
	DueMs  int64  `json:"due,omitempty"` // when a replay publishes its next segment
	Ended  bool   `json:"ended,omitempty"`
}

// rowKey sorts an account's sessions by their expiry.
func (s *session) rowKey(expiresMs int64) []byte {
	return kvdoc.Key("window", s.realm(), fmt.Sprintf("%016d", expiresMs), s.ID, s.StreamID)
}

// byStream returns the key that lists a row under its stream.
func byStream(rowKey []byte) []byte {
	return fmt.Appendf(nil, "by-stream/%s/%s", path.Base(string(rowKey)), rowKey)
}

// createWindow stores a new session's row, and deletes some that have expired.
func (p *Player) createWindow(ctx context.Context, s *session, first store.Fragment) error {
	unexpired := kv.Range{Start: byStream(s.rowKey(p.env.Now().UnixMilli())), End: byStream(s.rowKey(noEnd))}
	if viewers, err := p.env.KV.Scan(ctx, p.rows.Name, kv.Query{Range: unexpired, MaxItems: maxViewers}); err != nil {
		return err
	} else if len(viewers.Items) == maxViewers {
		return failure(codeLimit, "The stream has %d live sessions. Share a URL, or wait until one expires.", maxViewers)
	}
	counter := kvdoc.Key("window-count", s.realm())
	return p.rows.Update(ctx, func(txn *kv.Txn) error {
		old := kv.Range{Start: s.rowKey(0), End: s.rowKey(p.env.Now().UnixMilli())}
		expired, err := p.env.KV.Scan(ctx, p.rows.Name, kv.Query{Range: old, MaxItems: 16})
		if err != nil {
			return err
		}
		// The count is not a condition, so that viewers need not take turns. It can overshoot by those in flight.
		if count, err := p.env.KV.Get(ctx, p.rows.Name, counter); err != nil {
			return err
		} else if count.Counter() >= maxSessions && len(expired.Items) == 0 {
			return failure(codeLimit, "The account has %d live sessions in this region. Wait until one expires.", maxSessions)
		}
		for _, item := range expired.Items {
			txn.If = append(txn.If, kv.Condition{Key: item.Key, Revision: item.Revision})
			txn.Delete = append(txn.Delete, item.Key, byStream(item.Key))
		}
		txn.Put = []kv.Put{{Key: byStream(s.rowKey(s.ExpiresMs))}}
		txn.Add = []kv.Add{{Key: counter, Delta: int64(1 - len(expired.Items))}}
		kvdoc.Put(txn, s.rowKey(s.ExpiresMs), window{FromMs: first.TimeMs(s.order()), After: first.Number - 1})
		return nil
	})
}

// order is the clock by which a window follows the stream. LIVE shows what arrives, whatever the camera's clock says.
func (s *session) order() store.Clock {
	if s.Mode == live {
		return store.ServerTime
	}
	return s.By
}

// liveEdge returns the fragments that a LIVE session begins with.
func (p *Player) liveEdge(ctx context.Context, s *session, v *store.Stream) ([]store.Fragment, error) {
	fragments, err := p.store.Latest(ctx, v, maxWindow)
	if n := len(fragments); err != nil || n == 0 || p.env.Now().UnixMilli()-fragments[n-1].ServerMs() > maxSilenceMs {
		return nil, cmp.Or(err, notFound("No fragments were found in the stream within the last 30 seconds."))
	}
	// Start at a key frame after the last pause or change of codec data.
	start, wanted := len(fragments), cmp.Or(s.Limit, defaultWindow)
	var totalMs, targetSec int64 = 0, 1
	for i, f := range slices.Backward(fragments) {
		if i+1 < len(fragments) && (f.HeaderHash != fragments[i+1].HeaderHash || fragments[i+1].ServerMs()-f.ServerMs() > maxSilenceMs) {
			break
		}
		totalMs, targetSec = totalMs+f.DurationMs, max(targetSec, seconds(f.DurationMs))
		if f.HasKeyFrame {
			if start = i; len(fragments)-i >= wanted && totalMs >= 3000*targetSec {
				break
			}
		}
	}
	return fragments[start:], nil
}

// readWindow returns a session's row. With a transaction, that must still be unchanged when it commits.
func (p *Player) readWindow(ctx context.Context, s *session, txn *kv.Txn) (*window, error) {
	w, err := kvdoc.Get[window](ctx, p.rows, s.rowKey(s.ExpiresMs), txn)
	if err == nil && w == nil {
		return nil, errSession
	}
	return w, err
}

// advance publishes the segments that are due, and returns the window.
func (p *Player) advance(ctx context.Context, s *session, v *store.Stream) (w *window, _ error) {
	err := p.rows.Update(ctx, func(txn *kv.Txn) (err error) {
		if w, err = p.readWindow(ctx, s, txn); err != nil || w.Ended {
			return err
		}
		now := p.env.Now().UnixMilli()
		fragments, err := p.list(ctx, v, selection{By: s.order(), FromMs: w.FromMs, ToMs: s.ToMs}, w.After, maxWindow)
		if err == nil && s.Mode == live && len(fragments) == maxWindow {
			fragments, err = p.store.Latest(ctx, v, maxWindow) // the viewer is far behind
		}
		if err == nil && w.publish(s, fragments, now) {
			kvdoc.Put(txn, s.rowKey(s.ExpiresMs), w)
		}
		return err
	})
	return w, err
}

// publish moves the window over the fragments that follow it, and reports whether it changed.
func (w *window) publish(s *session, fragments []store.Fragment, nowMs int64) (changed bool) {
	// Players begin three segments before the end, so a replay begins with no more. Later it adds at most
	// a window at once, so that a player which has paused misses nothing.
	room, begins := min(cmp.Or(s.Limit, defaultWindow), maxWindow), len(w.Segments) == 0
	if begins {
		room = min(room, 3)
	} else if s.Limit == 0 {
		room = max(room, len(w.Segments))
	}
	w.DueMs = max(w.DueMs, nowMs-3000*s.TargetSec)
	complete := len(fragments) < maxWindow
	for len(w.Waiting)+len(fragments) > 0 && (s.Mode == live || room > 0 && (begins || w.DueMs <= nowMs)) {
		changed = true
		if len(w.Waiting) == 0 {
			f := fragments[0]
			w.Waiting, w.FromMs, w.After, fragments = w.Timeline.add(s, f), f.TimeMs(s.order()), f.Number, fragments[1:]
			continue
		}
		if begins {
			w.DueMs = nowMs
		}
		w.DueMs += w.Waiting[0].DurationMs
		w.Segments, w.Waiting, room = append(w.Segments, w.Waiting[0]), w.Waiting[1:], room-1
		w.trim(s)
	}
	// A fragment that starts within the range may still be on its way.
	w.Ended = complete && len(w.Waiting)+len(fragments) == 0 && nowMs-3000*s.TargetSec > s.ToMs
	return changed || w.Ended
}

// trim removes old segments. Unless the caller has set a limit, it keeps the three target durations that
// RFC 8216 demands, from a key frame on.
func (w *window) trim(s *session) {
	limit := min(cmp.Or(s.Limit, maxWindow), maxWindow)
	var totalMs int64
	for i, oldest := range slices.Backward(w.Segments) {
		totalMs += oldest.DurationMs
		if n := len(w.Segments) - i; n == limit || s.Limit == 0 && n >= defaultWindow && oldest.Key && totalMs >= 3000*s.TargetSec {
			w.Segments = w.Segments[i:]
			return
		}
	}
}
