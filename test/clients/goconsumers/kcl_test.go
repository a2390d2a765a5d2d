package goconsumers

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/vmware/vmware-go-kcl-v2/clientlibrary/config"
	"github.com/vmware/vmware-go-kcl-v2/clientlibrary/interfaces"
	"github.com/vmware/vmware-go-kcl-v2/clientlibrary/worker"
)

// One worker reads a shard and stops. After a split, a second worker resumes from the checkpoint in the lease table.
// The library's CloudWatch monitor stays off: it has no endpoint setting and would call AWS.
func TestGoClientLibrary(t *testing.T) {
	for name, fanOut := range map[string]bool{"go-kcl-polling": false, "go-kcl-fan-out": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			client, checkpointed := connect(t), make(chan struct{})
			p := processor{ctx: ctx, got: newSeen(), parentRead: sync.OnceFunc(func() { close(checkpointed) })}
			runUntil := func(id string, done <-chan struct{}) {
				options := client.Options()
				c := config.NewKinesisClientLibConfigWithCredential(name, name, options.Region, id, options.Credentials).
					WithKinesisEndpoint(*options.BaseEndpoint).WithDynamoDBEndpoint(*options.BaseEndpoint).
					WithInitialPositionInStream(config.TRIM_HORIZON).WithEnhancedFanOutConsumer(fanOut).
					WithShardSyncIntervalMillis(200).WithIdleTimeBetweenReadsInMillis(200)
				c.ParentShardPollIntervalMillis = 200
				w := worker.NewWorker(p, c)
				if err := w.Start(); err != nil {
					t.Fatal(err)
				}
				select {
				case <-done:
					w.Shutdown()
				case <-ctx.Done():
					t.Fatalf("the %s worker did not get all its records", id)
				}
			}
			create(ctx, t, client, name)
			runUntil("first", checkpointed)
			split(ctx, t, client, name)
			runUntil("second", p.got.all)
			p.got.check(t)
		})
	}
}

type processor struct {
	ctx        context.Context
	got        *seen
	parentRead func() // called once the last record before the split is checkpointed
}

func (p processor) CreateProcessor() interfaces.IRecordProcessor { return p }

func (p processor) Initialize(*interfaces.InitializationInput) {}

func (p processor) ProcessRecords(in *interfaces.ProcessRecordsInput) {
	if len(in.Records) == 0 {
		return
	}
	for _, r := range in.Records {
		p.got.add(r.Data)
	}
	last := in.Records[len(in.Records)-1]
	p.checkpoint(in.Checkpointer, last.SequenceNumber)
	if string(last.Data) == "99" {
		p.parentRead()
	}
}

func (p processor) Shutdown(in *interfaces.ShutdownInput) {
	if in.ShutdownReason == interfaces.TERMINATE {
		p.checkpoint(in.Checkpointer, nil) // the end of the shard
	}
}

// checkpoint retries, because the table is unavailable during an election.
func (p processor) checkpoint(c interfaces.IRecordProcessorCheckpointer, sequenceNumber *string) {
	for c.Checkpoint(sequenceNumber) != nil && p.ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
}
