package simnet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newNet(t *testing.T, seed uint64) *Net {
	n := New(rand.New(rand.NewPCG(seed, 0)))
	t.Cleanup(n.Close)
	return n
}

// bubble runs f in a bubble of synctest, and outside.
func bubble(t *testing.T, f func(t *testing.T)) {
	t.Run("in a bubble", func(t *testing.T) { synctest.Test(t, f) })
	t.Run("outside", f)
}

func open(t *testing.T, v *Node, group uint32) *endpoint {
	t.Helper()
	tr, err := v.Group(group)
	if err != nil {
		t.Fatal(err)
	}
	return tr.(*endpoint)
}

// serve answers appends with the index of their last entry until the endpoint
// is closed.
func serve(e *endpoint, seen func(*raft.AppendEntriesRequest)) {
	go func() {
		for {
			select {
			case rpc := <-e.inbox:
				args := rpc.Command.(*raft.AppendEntriesRequest)
				seen(args)
				rpc.Respond(&raft.AppendEntriesResponse{LastLog: args.PrevLogEntry, Success: true}, nil)
			case <-e.ctx.Done():
				return
			}
		}
	}()
}

func ask(e *endpoint, to string, index uint64) (uint64, error) {
	var resp raft.AppendEntriesResponse
	err := e.AppendEntries("", raft.ServerAddress(to), &raft.AppendEntriesRequest{PrevLogEntry: index}, &resp)
	return resp.LastLog, err
}

func TestOrder(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, 1)
		n.SetWeather(Weather{MaxDelay: 5 * time.Millisecond})
		a, b := n.Node("a"), n.Node("b")
		const groups, each = 4, 50
		type arrival struct {
			group uint32
			index uint64
		}
		arrived := make(chan arrival, groups*each)
		for g := range uint32(groups) {
			serve(open(t, b, g), func(r *raft.AppendEntriesRequest) { arrived <- arrival{g, r.PrevLogEntry} })
			from := open(t, a, g)
			go func() {
				for i := range uint64(each) {
					n.send(laneID{"a", "b", g, data}, func() {
						from.hand("b", data, raft.RPC{Command: &raft.AppendEntriesRequest{PrevLogEntry: i}}, make(chan raft.RPCResponse, 1))
					}, nil)
				}
			}()
		}
		var next [groups]uint64
		overtaken := false
		for range groups * each {
			x := <-arrived
			if x.index != next[x.group] {
				t.Fatalf("group %d: message %d arrived in place of %d", x.group, x.index, next[x.group])
			}
			next[x.group]++
			overtaken = overtaken || next[x.group] > slices.Min(next[:])+1
		}
		if !overtaken {
			t.Error("groups did not overtake each other")
		}
	})
}

func TestStatesOfLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, 1)
		n.SetWeather(Weather{MinDelay: time.Millisecond, MaxDelay: time.Millisecond})
		a, b := n.Node("a"), n.Node("b")
		served := 0
		from := open(t, a, 1)
		serve(open(t, b, 1), func(*raft.AppendEntriesRequest) { served++ })
		expect := func(index uint64, want error, took time.Duration, harmed, handled int) {
			t.Helper()
			begin, before := time.Now(), n.Harmed()
			served = 0
			last, err := ask(from, "b", index)
			if !errors.Is(err, want) || err == nil && last != index {
				t.Errorf("answer %d, %v, want %v", last, err, want)
			}
			if d := time.Since(begin); d != took {
				t.Errorf("took %v, want %v", d, took)
			}
			synctest.Wait()
			if d := int(n.Harmed() - before); d != harmed || served != handled {
				t.Errorf("%d messages harmed, %d served; want %d, %d", d, served, harmed, handled)
			}
		}
		expect(1, nil, 2*time.Millisecond, 0, 1)
		n.Link("a", "b", Refused)
		expect(2, ErrRefused, time.Millisecond, 1, 0)
		n.Link("a", "b", Open)
		n.Link("b", "a", Refused) // the request gets through
		expect(3, ErrRefused, 2*time.Millisecond, 1, 1)
		n.Heal()
		n.Isolate("a", Silent)
		expect(4, ErrDeadline, dataDeadline, 1, 0)
		n.Heal()
		n.Partition(Held, []string{"a"}, []string{"b", "c"})
		time.AfterFunc(5*time.Second, n.Heal)
		expect(5, nil, 5*time.Second+time.Millisecond, 1, 1)
		n.SetWeather(Weather{Loss: 1})
		told := false
		for i := range uint64(20) {
			_, err := ask(from, "b", i)
			if err == nil {
				t.Error("a message got through")
			}
			told = told || errors.Is(err, ErrRefused)
		}
		if !told {
			t.Error("no loss was told")
		}
	})
}

func TestLivesOfNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, 1)
		a, b := n.Node("a"), n.Node("b")
		from := open(t, a, 1)
		if _, err := ask(from, "b", 1); err == nil {
			t.Error("a group that is not open has answered")
		}
		if _, err := ask(from, "nobody", 1); err == nil {
			t.Error("nobody has answered")
		}
		to := open(t, b, 1)
		if _, err := b.Group(1); err == nil {
			t.Error("a group was opened twice")
		}
		time.AfterFunc(time.Second, func() { _ = to.Close() }) // amid the call
		if _, err := ask(from, "b", 1); err == nil {
			t.Errorf("a group that has closed: %v", err)
		}
		synctest.Wait() // the call fails before Close has returned
		serve(open(t, b, 1), func(*raft.AppendEntriesRequest) {})
		if _, err := ask(from, "b", 1); err != nil {
			t.Errorf("a group that was opened again: %v", err)
		}
		b2 := n.Node("b")
		if _, err := b.Group(2); !errors.Is(err, ErrClosed) {
			t.Errorf("a group in a life that is over: %v", err)
		}
		if _, err := ask(from, "b", 1); err == nil {
			t.Error("a dead node has answered")
		}
		serve(open(t, b2, 1), func(*raft.AppendEntriesRequest) {})
		if _, err := ask(from, "b", 1); err != nil {
			t.Errorf("a node in its second life: %v", err)
		}
		_ = a.Close()
		if _, err := ask(from, "b", 1); !errors.Is(err, ErrClosed) {
			t.Errorf("a call of a dead node: %v", err)
		}
	})
}

func TestCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, 1)
		a, b := n.Node("a"), n.Node("b")
		if err := a.Call(t.Context(), "b", func(context.Context) error { return io.ErrNoProgress }); !errors.Is(err, io.ErrNoProgress) {
			t.Errorf("the answer: %v", err)
		}
		n.Link("b", "a", Silent)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var ran atomic.Bool
		if err := a.Call(ctx, "b", func(context.Context) error { ran.Store(true); return nil }); !errors.Is(err, context.DeadlineExceeded) || !ran.Load() {
			t.Errorf("the answer is lost: %v", err)
		}
		n.Heal()
		time.AfterFunc(time.Second, func() { _ = b.Close() })
		ctx, cancel = context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if err := a.Call(ctx, "b", func(ctx context.Context) error { <-ctx.Done(); return nil }); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the node died amid the call: %v", err)
		}
		if err := a.Call(t.Context(), "b", nil); !errors.Is(err, ErrRefused) {
			t.Errorf("a dead node: %v", err)
		}
	})
}

// What is left of a dead node repeats a call that fails at once. If each attempt were sent, the
// simulation would store a record many times, which no real node does.
func TestDeadNodeSendsNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, 1)
		a := n.Node("a")
		n.Node("b")
		_ = a.Close()
		err := a.Call(t.Context(), "b", func(context.Context) error {
			t.Error("the call of a dead node has arrived")
			return nil
		})
		if !errors.Is(err, ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}
		time.Sleep(time.Second)
	})
}

func TestSnapshot(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, 1)
		n.SetWeather(Weather{MaxDelay: time.Millisecond})
		a, b := n.Node("a"), n.Node("b")
		whole := bytes.Repeat([]byte("0123456789abcdef"), 100_000)
		b.Spool = func(_ context.Context, group uint32, r io.Reader) (io.ReadCloser, error) {
			if group == 2 {
				return nil, errors.New("no room")
			}
			got, err := io.ReadAll(r)
			if err == nil && !bytes.Equal(got, whole) {
				err = fmt.Errorf("%d bytes differ", len(got))
			}
			return io.NopCloser(bytes.NewReader([]byte("spooled"))), err
		}
		for _, group := range []uint32{1, 2} {
			to := open(t, b, group)
			go func() {
				select {
				case rpc := <-to.inbox:
					text, err := io.ReadAll(rpc.Reader)
					rpc.Respond(&raft.InstallSnapshotResponse{Success: string(text) == "spooled"}, err)
				case <-to.ctx.Done():
				}
			}()
			var resp raft.InstallSnapshotResponse
			err := open(t, a, group).InstallSnapshot("", "b", &raft.InstallSnapshotRequest{}, &resp, bytes.NewReader(whole))
			if group == 1 && (err != nil || !resp.Success) || group == 2 && err == nil {
				t.Errorf("group %d: %v, %v", group, resp, err)
			}
		}
	})
}

// TestSnapshotIsCut dies amid a transfer in several ways.
func TestSnapshotIsCut(t *testing.T) {
	for name, cut := range map[string]func(n *Net, a, b *Node, from, to *endpoint){
		"link":          func(n *Net, _, _ *Node, _, _ *endpoint) { n.Link("a", "b", Refused) },
		"silence":       func(n *Net, _, _ *Node, _, _ *endpoint) { n.Link("a", "b", Silent) },
		"sender":        func(_ *Net, a, _ *Node, _, _ *endpoint) { _ = a.Close() },
		"receiver":      func(_ *Net, _, b *Node, _, _ *endpoint) { _ = b.Close() },
		"sending group": func(_ *Net, _, _ *Node, from, _ *endpoint) { _ = from.Close() },
		"other group":   func(_ *Net, _, _ *Node, _, to *endpoint) { _ = to.Close() },
	} {
		for _, amid := range []string{"sending", "spooling", "installing"} {
			t.Run(name+" amid "+amid, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := newNet(t, 1)
					n.SetWeather(Weather{MinDelay: time.Second, MaxDelay: time.Second})
					a, b := n.Node("a"), n.Node("b")
					if amid == "spooling" {
						b.Spool = func(ctx context.Context, _ uint32, _ io.Reader) (io.ReadCloser, error) {
							<-ctx.Done()
							return nil, ctx.Err()
						}
						time.AfterFunc(time.Minute, func() { _ = b.Close() })
					}
					from, to := open(t, a, 1), open(t, b, 1)
					after := 2500 * time.Millisecond
					if amid == "installing" {
						after = 10 * time.Second
					}
					time.AfterFunc(after, func() { cut(n, a, b, from, to) })
					var resp raft.InstallSnapshotResponse
					err := from.InstallSnapshot("", "b", &raft.InstallSnapshotRequest{}, &resp, bytes.NewReader(make([]byte, 5*pieceBytes)))
					if err == nil {
						t.Error("the snapshot was installed")
					}
				})
			})
		}
	}
}

// TestSeed wants the same fate of the same messages from the same seed.
func TestSeed(t *testing.T) {
	fates := func(seed uint64) (s string) {
		synctest.Test(t, func(t *testing.T) {
			n := newNet(t, seed)
			n.SetWeather(Weather{MaxDelay: time.Second, Loss: 0.3})
			a, b := n.Node("a"), n.Node("b")
			from := open(t, a, 1)
			serve(open(t, b, 1), func(*raft.AppendEntriesRequest) {})
			for i := range uint64(20) {
				begin := time.Now()
				_, err := ask(from, "b", i)
				s += fmt.Sprint(time.Since(begin), err)
			}
		})
		return s
	}
	one, again := fates(1), fates(1)
	if one != again {
		t.Error("a seed does not reproduce")
	}
	if one == fates(2) {
		t.Error("the seed makes no difference")
	}
}

// TestElections runs Raft itself over the network: the side with the majority
// has a leader, and the other one has none.
func TestElections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, 1)
		n.SetWeather(Weather{MinDelay: time.Millisecond, MaxDelay: 5 * time.Millisecond})
		ids := []string{"a", "b", "c"}
		var servers []raft.Server
		for _, id := range ids {
			servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
		}
		nodes := map[string]*raft.Raft{}
		for _, id := range ids {
			c := raft.DefaultConfig()
			c.LocalID, c.LogOutput = raft.ServerID(id), io.Discard
			store, e := raft.NewInmemStore(), open(t, n.Node(id), 1)
			snaps := raft.NewInmemSnapshotStore()
			if err := raft.BootstrapCluster(c, store, store, snaps, e, raft.Configuration{Servers: servers}); err != nil {
				t.Fatal(err)
			}
			r, err := raft.NewRaft(c, &raft.MockFSM{}, store, store, snaps, e)
			if err != nil {
				t.Fatal(err)
			}
			nodes[id] = r
		}
		leader := func() (id string) {
			for i, r := range nodes {
				if r.State() == raft.Leader {
					id += i
				}
			}
			return id
		}
		time.Sleep(10 * time.Second)
		first := leader()
		if len(first) != 1 {
			t.Fatalf("leaders: %q", first)
		}
		for _, state := range []State{Refused, Silent, Held} {
			was := leader()
			n.Isolate(was, state)
			time.Sleep(10 * time.Second)
			if now := leader(); len(now) != 1 || now == was {
				t.Errorf("%s was isolated, %v: leaders %q", was, state, now)
			}
			n.Heal()
			time.Sleep(10 * time.Second)
			if err := nodes[leader()].Apply([]byte("x"), 0).Error(); err != nil {
				t.Error(err)
			}
		}
		for _, r := range nodes {
			if err := r.Shutdown().Error(); err != nil {
				t.Error(err)
			}
		}
	})
}
