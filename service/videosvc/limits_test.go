package videosvc

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func TestStalledReaderGivesWayOnlyWhenMemoryIsNeeded(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c, l := &connections{share: memory.NewShare(1)}, testnet.Listen(t)
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.share.Add(1)
			defer c.share.Release(1)
			_ = c.watch(r.Context(), w, func(_ context.Context, w http.ResponseWriter) error {
				for {
					if _, err := w.Write(make([]byte, 64<<10)); err != nil {
						return err
					}
				}
			})
		})}
		go server.Serve(l)
		defer server.Close()
		response, err := testnet.HTTPClient(t).Get("http://" + l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()

		if time.Sleep(3 * stallSeconds * time.Second); c.share.Used() == 0 {
			t.Error("the reader was disconnected although nobody was waiting")
		}
		ctx, cancel := context.WithTimeout(t.Context(), (stallSeconds+1)*time.Second)
		defer cancel()
		if err := c.share.Acquire(ctx, 1); err != nil {
			t.Errorf("the next reader got no memory: %v", err)
		}
	})
}
