package nodeapi

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// retryPollsAfter is how long a node without PollService is read from in the other way. It may be upgraded meanwhile.
const retryPollsAfter = time.Minute

// poller forwards polls to one node over a lasting stream. One request is in flight, and the polls that arrive
// meanwhile share the next.
//
// Invariant: a poll is sent after its call began, and the leader reads when it arrives. It therefore returns
// every record that was acknowledged before the call, as a read of its own would.
//
// The poller is only a shortcut. After any failure its caller makes an ordinary read, which reports the cause.
type poller struct {
	service nodev1.PollServiceClient
	ctx     context.Context
	close   context.CancelFunc

	mu      sync.Mutex
	call    nodev1.PollService_PollClient // nil while no stream is open
	running bool                          // a goroutine opens the stream or receives from it
	resume  time.Time                     // before which no stream is opened
	queued  []*poll
	sent    []*poll
}

type poll struct {
	request nodev1.ShardPoll
	result  chan *nodev1.PollResult // has room for it
}

func newPoller(service nodev1.PollServiceClient) *poller {
	ctx, cancel := context.WithCancel(context.Background())
	return &poller{service: service, ctx: ctx, close: cancel}
}

// isPoll reports whether a ShardPoll can express a read.
func isPoll(r *broker.ReadRequest) bool {
	return r.Charge && r.AcceptCompressed && !r.Whole && !r.Wait && !r.Stale && !r.ReportExpired
}

// read returns a part without its Shard. If done is false, the caller must read in the ordinary way.
func (p *poller) read(ctx context.Context, req *broker.ReadRequest) (_ broker.Part, done bool, err error) {
	one := &poll{result: make(chan *nodev1.PollResult, 1), request: nodev1.ShardPoll{
		Stream: uint64(req.Shard.Stream), Shard: req.Shard.Index, From: uint64(req.From),
		MaxRecords: bounded(req.MaxRecords), MaxBytes: bounded(req.MaxBytes),
	}}
	if !p.add(one) {
		return broker.Part{}, false, nil
	}
	runtime.Gosched() // polls that were started together can join the request
	p.mu.Lock()
	p.flush()
	p.mu.Unlock()
	select {
	case result := <-one.result:
		return partOf(result)
	case <-ctx.Done():
		p.mu.Lock()
		defer p.mu.Unlock()
		p.queued = slices.DeleteFunc(p.queued, func(other *poll) bool { return other == one })
		return broker.Part{}, true, wire.FromStatus(status.FromContextError(ctx.Err()).Err())
	}
}

func partOf(r *nodev1.PollResult) (_ broker.Part, done bool, err error) {
	if r.GetThrottled() != "" {
		return broker.Part{}, true, &stream.Error{Code: stream.CodeThroughputExceeded, Message: r.GetThrottled()}
	}
	part := broker.Part{
		Next: stream.Position(r.GetNext()), ArrivedMs: r.GetArrivedMs(), MillisBehind: r.GetMillisBehind(),
		Records: int(r.GetRecords()), Bytes: int(r.GetBytes()), Blocks: make([]broker.ReadBlock, len(r.GetBlocks())),
	}
	for i, b := range r.GetBlocks() {
		block, err := stream.ParseCompressedBlock(b.GetBlock())
		if err != nil {
			return broker.Part{}, false, nil //nolint:nilerr // the ordinary read reports the damage if it lasts
		}
		part.Blocks[i] = broker.ReadBlock{Block: block, First: stream.Position(b.GetFirst()), Last: stream.Position(b.GetLast())}
	}
	return part, !r.GetDeclined(), nil
}

// add queues a poll, and reports whether it will get a result.
func (p *poller) add(one *poll) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running {
		if time.Now().Before(p.resume) {
			return false
		}
		p.running = true
		go p.run()
	}
	p.queued = append(p.queued, one)
	return true
}

// flush sends the queued polls, unless a request is in flight. The caller holds p.mu. Send does not block,
// because the peer has read all that was sent before.
func (p *poller) flush() {
	if p.call == nil || len(p.sent) > 0 || len(p.queued) == 0 {
		return
	}
	n := min(len(p.queued), maxPolls)
	req := &nodev1.PollRequest{Polls: make([]*nodev1.ShardPoll, n)}
	for i, one := range p.queued[:n] {
		req.Polls[i] = &one.request
	}
	p.sent = append(p.sent, p.queued[:n]...)
	p.queued = slices.Delete(p.queued, 0, n)
	_ = p.call.Send(req) // run learns of a broken stream
}

// run serves one stream, and then declines all polls that are left.
func (p *poller) run() {
	err := p.receive()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range slices.Concat(p.sent, p.queued) {
		one.result <- declined
	}
	p.call, p.running, p.sent, p.queued = nil, false, nil, nil
	if status.Code(err) == codes.Unimplemented {
		p.resume = time.Now().Add(retryPollsAfter)
	}
}

func (p *poller) receive() error {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	call, err := p.service.Poll(ctx)
	if err != nil {
		return err
	}
	for resp := new(nodev1.PollResponse); p.deliver(call, resp.GetResults()); {
		if resp, err = call.Recv(); err != nil {
			return err
		}
	}
	return nil
}

// deliver passes on the results of the request in flight, and sends the next. It returns false if they do not match.
func (p *poller) deliver(call nodev1.PollService_PollClient, results []*nodev1.PollResult) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(results) != len(p.sent) {
		return false
	}
	for i, one := range p.sent {
		one.result <- results[i]
	}
	clear(p.sent)
	p.call, p.sent = call, p.sent[:0]
	p.flush()
	return true
}
