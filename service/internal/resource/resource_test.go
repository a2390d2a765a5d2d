package resource

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

type note struct {
	Text  string            `json:"text"`
	Token string            `json:"token,omitempty"`
	Count int               `json:"count,omitempty"`
	Tags  map[string]string `json:"tags,omitempty"`
}

var (
	home   = testbroker.Home
	abroad = stream.Realm{Account: home.Account, Region: "eu-west-1"}
)

type fixture struct {
	*testbroker.Node
	t   *testing.T
	env *service.Env
	log bytes.Buffer
}

func simulate(t *testing.T, test func(context.Context, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Node: testbroker.Start(t), t: t}
		f.env = &service.Env{Broker: f.Broker, KV: f.KV, Logger: slog.New(slog.NewTextHandler(&f.log, nil))}
		test(t.Context(), f)
	})
}

func (f *fixture) notes(def Definition[note]) Collection[note] {
	def.Partition, def.Kind, def.Noun = "notes", "note", "Note"
	return New(f.env, def)
}

func (f *fixture) create(c Collection[note], of stream.Realm, names ...string) {
	f.t.Helper()
	for _, name := range names {
		_, err := c.Create(f.t.Context(), of, name, &note{Text: name})
		f.Must(err)
	}
}

func (f *fixture) equal(got, want any) {
	f.t.Helper()
	if got != want {
		f.t.Errorf("got %q, want %q", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (f *fixture) fails(err error, code stream.Code, message string) {
	f.t.Helper()
	if e, ok := errors.AsType[*stream.Error](err); !ok || e.Code != code || !strings.Contains(e.Message, message) {
		f.t.Errorf("got %v, want %v %q", err, code, message)
	}
}

func (f *fixture) items() []kv.Item {
	page, err := f.KV.Scan(f.t.Context(), "notes", kv.Query{MaxBytes: kv.MaxPageBytes})
	f.Must(err)
	return page.Items
}

func (f *fixture) rows() (text string) {
	for _, item := range f.items() {
		text += fmt.Sprintf("%s %s\n", item.Key, item.Value)
	}
	return text
}

func texts(notes []*note) string {
	var all []string
	for _, n := range notes {
		all = append(all, n.Text)
	}
	return strings.Join(all, " ")
}

func increment(n *note) error {
	n.Count++
	return nil
}

func TestStoredRows(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{Quota: Quota{Limit: 5}, Watched: true})
		f.create(c, home, "<a>", "b")
		f.Must(c.Delete(ctx, home, "b"))
		const counter = "\x00\x00\x00\x00\x00\x00\x00"
		f.equal(f.rows(), "note-changes "+counter+"\x03\nnote-count/000000000000/us-east-1 "+counter+"\x01\n"+
			"note/000000000000/us-east-1/<a> \x01"+`{"text":"<a>"}`+"\n")
		found, err := c.(*collection[note]).def.Among(f.items())
		f.Must(err)
		f.equal(texts(found), "<a>")
	})
}

func TestErrorsChangeNothing(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		rejected := errors.New("rejected")
		c := f.notes(Definition[note]{Quota: Quota{Limit: 2}, Check: func(_ context.Context, _ *kv.Txn, n *note) error {
			if n.Count > 0 {
				return rejected
			}
			return nil
		}})
		f.create(c, home, "a")
		before := f.rows()
		_, err := c.Create(ctx, home, "a", &note{})
		f.fails(err, stream.CodeInUse, "Note a already exists.")
		_, err = c.Create(ctx, home, "", &note{})
		f.fails(err, stream.CodeValidation, "name")
		_, err = c.Get(ctx, abroad, "a")
		f.fails(err, stream.CodeNotFound, "Note a does not exist.")
		_, err = c.Update(ctx, home, "b", increment)
		f.fails(err, stream.CodeNotFound, "Note b does not exist.")
		f.fails(c.Delete(ctx, home, "b"), stream.CodeNotFound, "Note b does not exist.")
		_, err = c.Create(ctx, home, "b", &note{Count: 1})
		f.equal(err, rejected)
		_, err = c.Update(ctx, home, "a", increment)
		f.equal(err, rejected)
		_, err = c.Update(ctx, home, "a", func(*note) error { return rejected })
		f.equal(err, rejected)
		_, err = c.Update(ctx, home, "a", func(*note) error { return ErrUnchanged })
		f.equal(err, nil)
		f.equal(f.rows(), before)
	})
}

func TestTags(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{Tags: func(n *note) *map[string]string { return &n.Tags }, TagRules: tags.Rules{Check: tags.NoControlCharacters}})
		_, err := c.Create(ctx, home, "a", &note{Tags: map[string]string{"aws:k": "v"}})
		f.fails(err, stream.CodeInvalidArgument, "reserved")
		f.fails(c.Tag(ctx, home, "a", nil, nil), stream.CodeNotFound, "Note a does not exist.")
		f.create(c, home, "a")
		f.Must(c.Tag(ctx, home, "a", map[string]string{"k": "1", "l": "2"}, nil))
		f.Must(c.Tag(ctx, home, "a", map[string]string{"m": "3"}, []string{"k", "unknown"}))
		f.fails(c.Tag(ctx, home, "a", map[string]string{"n": "\n"}, []string{"l"}), stream.CodeInvalidArgument, "control character")
		n, err := c.Get(ctx, home, "a")
		f.Must(err)
		f.equal(fmt.Sprint(n.Tags), "map[l:2 m:3]")
	})
}

func TestRepeatedCreateReturnsTheOriginal(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{Quota: Quota{Limit: 1}, Repeats: func(stored, n *note) bool { return stored.Token == n.Token }})
		for _, text := range []string{"first", "second"} {
			n, err := c.Create(ctx, home, "a", &note{Text: text, Token: "t"})
			f.Must(err)
			f.equal(n.Text, "first")
		}
		_, err := c.Create(ctx, home, "a", &note{Token: "other"})
		f.fails(err, stream.CodeInUse, "already exists")
	})
}

func TestConcurrentWritersLoseNothingAndKeepTheQuota(t *testing.T) {
	for _, allRegions := range []bool{false, true} {
		simulate(t, func(ctx context.Context, f *fixture) {
			c := f.notes(Definition[note]{Quota: Quota{Limit: 4, AllRegions: allRegions}, Watched: true})
			f.create(c, home, "hot")
			var writers sync.WaitGroup
			for i := range 16 {
				writers.Go(func() {
					_, err := c.Update(ctx, home, "hot", increment)
					f.Must(err)
					if _, err := c.Create(ctx, []stream.Realm{home, abroad}[i%2], fmt.Sprint(i), &note{}); err != nil {
						f.fails(err, stream.CodeLimitExceeded, "has reached the limit of 4")
					}
				})
			}
			writers.Wait()
			hot, err := c.Get(ctx, home, "hot")
			f.Must(err)
			f.equal(hot.Count, 16)
			s, err := c.Snapshot(ctx)
			f.Must(err)
			f.equal(len(s.All), map[bool]int{false: 8, true: 4}[allRegions])
			f.Must(c.Delete(ctx, home, "hot"))
			f.create(c, home, "freed")
		})
	}
}

func TestListPages(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{})
		f.create(c, home, "c", "a/2", "b", "a/1")
		f.create(c, stream.Realm{Account: home.Account, Region: home.Region + "0"}, "other")
		var pages []string
		for page := (Page{Limit: 3}); ; {
			found, next, err := c.List(ctx, home, page)
			f.Must(err)
			if pages, page.After = append(pages, texts(found)), next; next == "" {
				break
			}
		}
		f.equal(strings.Join(pages, "|"), "a/1 a/2 b|c")
		found, next, err := c.List(ctx, home, Page{Limit: 1, Reverse: true}, "a")
		f.Must(err)
		f.equal(texts(found)+" "+next, "a/2 2")
	})
}

// The parts are too large for one lookup.
func TestPartsStayWithTheirMainRows(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{Layout: Layout[note]{
			Parts:  []string{"token"},
			Encode: func(n *note) ([][]byte, error) { return [][]byte{[]byte(n.Text), []byte(n.Token)}, nil },
			Decode: func(rows []kv.Item) (*note, error) {
				n := &note{Text: string(rows[0].Value)}
				if len(rows) > 1 {
					n.Token = string(rows[1].Value)
				}
				return n, nil
			},
		}})
		names := strings.Split("abcdefghij", "")
		for _, name := range names {
			_, err := c.Create(ctx, home, name, &note{Text: name, Token: strings.Repeat(name, kv.MaxValueBytes)})
			f.Must(err)
		}
		_, err := c.Main().Update(ctx, home, "a", increment)
		f.Must(err)
		all, err := c.All(ctx, home)
		f.Must(err)
		f.equal(texts(all), strings.Join(names, " "))
		f.equal(slices.ContainsFunc(all, func(n *note) bool { return strings.Count(n.Token, n.Text) != kv.MaxValueBytes }), false)
		for _, name := range names {
			f.Must(c.Delete(ctx, home, name))
		}
		f.equal(len(f.items()), 0)
	})
}

func TestChildrenChangeWithTheirParent(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		parents := f.notes(Definition[note]{})
		children := New(f.env, Definition[note]{Partition: "notes", Kind: "child", Quota: Quota{Limit: 2}})
		adopt := func(names ...string) error {
			_, err := parents.Change(ctx, home, "p", func(_ *note, txn *kv.Txn) (*note, error) {
				for _, name := range names {
					if _, err := children.In(txn).Create(ctx, home, name, &note{Text: name}); err != nil {
						return nil, err
					}
				}
				return &note{}, nil
			})
			return err
		}
		f.fails(adopt("a", "b", "c"), stream.CodeLimitExceeded, "limit of 2")
		f.equal(f.rows(), "")
		f.Must(adopt("a", "b"))
		all, err := children.All(ctx, home)
		f.Must(err)
		f.equal(texts(all), "a b")
		f.fails(adopt("c"), stream.CodeLimitExceeded, "limit of 2")
	})
}

// Nodes of a release announce changes under their own names, and compare only the marker's revision.
func TestReleasedLayout(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{Watched: true, Layout: Layout[note]{Global: true, ChangesKey: "revision", EmptyMarker: true, ChangesCall: "old.wake"}})
		f.create(c, abroad, "a")
		f.equal(f.rows(), "note/a \x01"+`{"text":"a"}`+"\nrevision \n")
		changed := c.Changed()
		_, err := broker.ServiceCall[cluster.Empty, cluster.Empty]("old.wake").At(ctx, f.Broker, "", cluster.Empty{})
		f.Must(err)
		select {
		case <-changed:
		default:
			f.t.Error("the announcement woke no watcher")
		}
	})
}

func TestWatch(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		c := f.notes(Definition[note]{Watched: true})
		var calls []string
		var watching sync.WaitGroup
		watching.Go(func() { c.Watch(ctx, func(all []*note) { calls = append(calls, texts(all)) }) })
		f.t.Cleanup(watching.Wait)
		after := func(d time.Duration, want ...string) {
			f.t.Helper()
			time.Sleep(d + 2*settlePause)
			synctest.Wait()
			f.equal(fmt.Sprintf("%q", calls), fmt.Sprintf("%q", want))
			calls = nil
		}
		after(time.Minute)
		f.equal(f.KV.InUse(), false)
		f.create(c, home, "a")
		after(0, "a")
		f.create(c, abroad, "b")
		after(0, "b a")
		after(time.Minute)

		unannounced := func(value []byte) {
			_, err := f.KV.Commit(ctx, "notes", kv.Txn{Put: []kv.Put{{Key: kvdoc.Key("note", home, "a"), Value: value}}, Add: []kv.Add{{Key: []byte("note-changes"), Delta: 1}}})
			f.Must(err)
		}
		unannounced([]byte("\x02 of a newer release"))
		after(pollInterval)
		f.equal(strings.Count(f.log.String(), "cannot load resources"), 1)
		f.equal(texts(c.Cached().All), "b a")
		unannounced(kvdoc.Encode(note{Text: "repaired"}))
		after(unusedInterval, "b repaired")

		f.Must(c.Delete(ctx, home, "a"))
		after(0, "b")
		f.Must(c.Delete(ctx, abroad, "b"))
		after(0, "")
	})
}
