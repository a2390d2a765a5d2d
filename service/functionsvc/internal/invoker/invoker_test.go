package invoker

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/logs"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// These tests start no process, so that they can use simulated time. test/clients/test_lambda.py
// runs real functions.

// handler stands for the operator's functions, and has every name.
type handler func() error

func (handler) Has(processing.Function) bool { return true }
func (handler) Close() error                 { return nil }
func (h handler) Invoke(context.Context, processing.Function, []byte) ([]byte, error) {
	return nil, h()
}

var ref = store.Ref{Realm: testbroker.Home, Name: "f"}

func TestEventRetries(t *testing.T) {
	failed, busy := &processing.FunctionError{Code: processing.CodeFailed, Err: errors.New("no")}, errors.New("busy")
	for _, c := range []struct {
		outcomes []error
		seconds  []int
	}{
		{[]error{failed, nil}, []int{0, 60}},
		{[]error{busy, busy, failed, failed, failed}, []int{0, 1, 4, 64, 184}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var seconds []int
			began := time.Now()
			v := New(Config{Home: ref.Realm, Logs: new(logs.Store), Installed: handler(func() error {
				seconds = append(seconds, int(time.Since(began).Seconds()))
				return c.outcomes[len(seconds)-1]
			})})
			err := v.Enqueue(t.Context(), ref, "id", nil)
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			v.Run(ctx)
			if !slices.Equal(seconds, c.seconds) {
				t.Errorf("attempts at %v s, want %v: %v", seconds, c.seconds, err)
			}
			if err := v.Enqueue(t.Context(), ref, "late", nil); err != errStopping || v.events.total != 0 {
				t.Errorf("after Run: %v, with %d bytes reserved", err, v.events.total)
			}
		})
	}
}

func TestHangingFunctionsLeaveBudgetForOthers(t *testing.T) {
	const budgetBytes = 64 << 20
	b := budget{share: memory.NewShare(budgetBytes)}
	for i, name := range []string{"a", "b", "c", "d"} {
		f := store.Ref{Name: name}
		for err := error(nil); err == nil; {
			_, err = b.reserve(f, 1)
		}
		if want := budgetBytes >> (i + 1); b.held[f] != want {
			t.Errorf("%s holds %d bytes, want %d", name, b.held[f], want)
		}
	}
}

func TestUploadedFunctionPrecedesTheRemoteOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ctx, remote := testbroker.Start(t), t.Context(), errors.New("reached the remote server")
		functions, f := store.New(&service.Env{KV: n.KV, Now: time.Now}), processing.Function{ARN: ref.ARN(), Name: ref.Name}
		r, err := procpool.New(procpool.Config{Dir: t.TempDir()})
		n.Must(err)
		defer r.Close()
		v := New(Config{Store: functions, Runner: r, Home: ref.Realm, Logs: new(logs.Store), Uploads: true, Remote: handler(func() error { return remote })})
		if _, err := v.Invoke(ctx, ref, Request{}); !notFound(err) {
			t.Errorf("a client's invocation: %v", err)
		}
		if v.For(stream.Realm{Account: "111122223333", Region: ref.Region}).Has(f) || n.KV.InUse() {
			t.Error("another account has the remote function, or a lookup wrote to the store")
		}

		// Delivery waits for a throttled function, and notices when another node deletes it.
		set := func(to *store.Function) {
			_, err := functions.Update(ctx, ref, func(*store.Function) (*store.Function, error) { return to, nil })
			n.Must(err)
		}
		set(&store.Function{Ref: ref, Concurrency: new(0)})
		time.AfterFunc(5*time.Second, func() { set(nil) })
		began := time.Now()
		_, err = v.For(ref.Realm).Invoke(ctx, f, nil)
		if took := time.Since(began); err != remote || took < 5*time.Second || took > 8*time.Second {
			t.Errorf("after %v: %v", took, err)
		}
		synctest.Wait() // the deletion is visible before its call returns
		if len(v.known) > 0 || v.metrics.invocations.DeleteLabelValues("f", "throttled") {
			t.Error("the deleted function is still cached or has metrics")
		}
	})
}
