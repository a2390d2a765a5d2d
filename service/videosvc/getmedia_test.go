package videosvc

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

type noMeter struct{}

func (noMeter) VideoEvent(stream.Realm, string, string, ...float64) {}

func TestGetMediaResumesPastAFragmentWithAHole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ctx := testbroker.Start(t), t.Context()
		env := &service.Env{Broker: n.Broker, KV: n.KV, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}
		s := New(env, Config{Meter: noMeter{}})
		v, err := s.store.Create(ctx, store.Stream{Realm: stream.Realm{Account: "111122223333", Region: "eu-west-1"}, Name: "door", RetentionHours: 1})
		n.Must(err)
		media := slices.Concat(mkvtest.Header(mkvtest.H264), mkvtest.Fragment(0, 2, 100), mkvtest.Fragment(1000, 2, 100), mkvtest.Fragment(2000, 2, 100))
		r := &awsapi.Request{HTTP: httptest.NewRequest("POST", "/putMedia", bytes.NewReader(media))}
		r.HTTP.Header.Set("X-Amzn-Fragment-Timecode-Type", "ABSOLUTE")
		n.Must(s.putMedia(ctx, httptest.NewRecorder(), r, v))
		stored, err := s.store.Latest(ctx, v, 3)
		n.Must(err)

		read := func(after uint64) (string, error) {
			w := httptest.NewRecorder()
			d := s.newDownload(w, r, v)
			d.open = func(ctx context.Context, v *store.Stream, f store.Fragment) (io.Reader, error) {
				if f.Number == stored[1].Number {
					f.Size++ // no record has this byte
				}
				return store.New(env).Open(ctx, v, f) // as if on another node
			}
			_, err := d.follow(ctx, position{after: after})
			return w.Body.String(), err
		}
		if _, err := read(0); err != store.ErrGone {
			t.Errorf("a response with half a fragment ended with %v", err)
		}
		body, err := read(stored[0].Number)
		n.Must(err)
		if strings.Contains(body, formatNumber(stored[1].Number)) || !strings.Contains(body, "RUNNEL_LOST_FRAGMENTS") || s.lostFragments.Load() != 1 {
			t.Errorf("want only the third fragment, with a report of the second; got %q", body)
		}

		d := s.newDownload(httptest.NewRecorder(), r, v)
		d.open = func(context.Context, *store.Stream, store.Fragment) (io.Reader, error) { return nil, store.ErrGone }
		at, err := d.follow(ctx, position{})
		n.Must(err)
		if _, err := d.follow(ctx, at); stream.CodeOf(err) != stream.CodeCorrupt {
			t.Errorf("a response whose last fragments are lost ended with %v", err)
		}
	})
}
