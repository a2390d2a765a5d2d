package client_test

import (
	"context"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/node/testcluster"
)

// container is one stored record with three, the second of which is compressed.
func container() client.Record {
	third := packing.Compress([]byte(strings.Repeat(" ", 1000) + "3"))
	records := []client.Record{{PartitionKey: "key-0", Data: []byte("2")}, {PartitionKey: "key-0", Data: third}, {PartitionKey: "key-0", Data: []byte("4")}}
	return client.Record{PartitionKey: "key-0", Data: packing.Join(records)}
}

func TestHandlersGetWhatWasPut(t *testing.T) {
	for _, c := range []struct {
		name string
		opts []consumer.Option
		want string
	}{
		{"opened", nil, "1/0 2/0 3/1 4/2 5/0"},
		{"as they are stored", []consumer.Option{consumer.WithPacked()}, "1/0 container/0 5/0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := start(t, 1)
			g.put(t, 1, 1, 1)
			if _, err := g.client.Put(limited(t), name, container()); err != nil {
				t.Fatal(err)
			}
			g.put(t, 1, 5, 5)
			var got []string
			all := make(chan struct{})
			m := run(t, g.member(t, c.opts...), func(_ context.Context, r consumer.Record) error {
				text := strings.TrimSpace(string(r.Data))
				if _, packed := packing.Split(r.Data); packed {
					text = "container"
				}
				got = append(got, text+"/"+string(rune('0'+r.Place)))
				if text == "5" {
					close(all)
				}
				return nil
			})
			<-all
			m.stop(t)
			if text := strings.Join(got, " "); text != c.want {
				t.Errorf("%s, want %s", text, c.want)
			}
		})
	}
}

// A checkpoint within a container says that all before the container is done; so does a
// record of it that was given up.
func TestAContainerIsDoneAsAWhole(t *testing.T) {
	g := start(t, 1)
	testcluster.Create(t, g.client, "dead", 1)
	if _, err := g.client.Put(limited(t), name, container()); err != nil {
		t.Fatal(err)
	}
	g.put(t, 1, 5, 5)
	for _, step := range []struct{ first, done string }{{"2", "2"}, {"2", "4"}, {"5", "5"}} {
		good := make(chan consumer.Record, 5)
		m := run(t, g.member(t, consumer.WithManualCheckpoints(), consumer.WithDeadLetters("dead"), quick(1)), func(_ context.Context, r consumer.Record) error {
			if strings.HasSuffix(string(r.Data), "3") {
				return errBad
			}
			good <- r
			return nil
		})
		for r := range good {
			if step.first != "" && string(r.Data) != step.first {
				t.Errorf("the member begins with record %s, want %s", r.Data, step.first)
			}
			step.first = ""
			if string(r.Data) == step.done {
				if err := r.Checkpoint(limited(t)); err != nil {
					t.Fatal(err)
				}
				break
			}
		}
		m.stop(t)
	}
	dead, err := g.client.Subscribe(limited(t), "dead", "shardId-000000000000", client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	b, err := dead.Next(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	for r := range b.Records() {
		if len(r.Data) > 100 {
			t.Errorf("a dead letter of %d bytes: it was compressed", len(r.Data))
		}
	}
}
