package service_test

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

func TestAskIsConcurrentAndKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		got := fanout.Ask(t.Context(), []string{"3s", "down", "1s"}, func(node string) (time.Duration, error) {
			d, err := time.ParseDuration(node)
			if err != nil {
				return 0, os.ErrDeadlineExceeded
			}
			time.Sleep(d)
			return d, nil
		})
		want := []fanout.Result[time.Duration]{{Node: "3s", Value: 3 * time.Second}, {Node: "down", Err: os.ErrDeadlineExceeded}, {Node: "1s", Value: time.Second}}
		if !slices.Equal(got, want) || time.Since(began) != 3*time.Second {
			t.Errorf("after %v: %v", time.Since(began), got)
		}
	})
}

func TestSingleNodeIsListedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testbroker.Start(t).Broker.Cluster()
		if got := fanout.Nodes(c); !slices.Equal(got, []string{c.NodeID()}) {
			t.Errorf("got %q", got)
		}
	})
}
