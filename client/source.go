package client

import (
	"context"
	"errors"
	"io"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// source is one connection of a subscription with a node.
type source interface {
	grant(bytes int) error
	// receive waits for the next message.
	receive(m *message) error
}

// message is a SubscribeResponse.
type message struct {
	borrows bool // set by the reader, if it gives buffer back

	isPush bool
	push   wire.Push
	buffer *[]byte // from package bufpool, if the blocks of push are in one
	other  *runnelv1.SubscribeResponse
}

// forget drops the message's references, so that an idle subscription holds no records.
func (m *message) forget() {
	clear(m.push.Blocks)
	*m = message{push: wire.Push{Blocks: m.push.Blocks[:0]}}
}

// open starts the subscription at a lane's node, and receives the first message. It shares a call with the
// lane's other subscriptions, unless the node is too old for that or the call depends on values in ctx.
func (s *Subscription) open(ctx context.Context, l *lane, first *message) (source, error) {
	start := s.startMessage()
	shared, err := l.gathered(ctx, s.name).subscribe(ctx, start)
	if err == nil {
		err = s.receive(shared, first, slowAnswer)
	}
	if !errors.Is(err, errUnshared) {
		return shared, err
	}
	call, err := runnelv1.NewRecordServiceClient(l.conn).Subscribe(ctx)
	if err != nil {
		return nil, err
	}
	own := ownSource{call}
	if err := own.send(&runnelv1.SubscribeRequest{Request: &runnelv1.SubscribeRequest_Start{Start: start}}); err != nil {
		return nil, err
	}
	return own, s.receive(own, first, slowAnswer)
}

// ownSource is a Subscribe call.
type ownSource struct {
	call runnelv1.RecordService_SubscribeClient
}

func (s ownSource) send(req *runnelv1.SubscribeRequest) error {
	if err := s.call.Send(req); !errors.Is(err, io.EOF) {
		return err
	}
	return nil // receive returns what has arrived, and then the reason
}

func (s ownSource) grant(bytes int) error {
	return s.send(&runnelv1.SubscribeRequest{Request: &runnelv1.SubscribeRequest_Grant{Grant: &runnelv1.SubscribeGrant{Bytes: uint64(bytes)}}})
}

func (s ownSource) receive(m *message) error {
	resp, err := s.call.Recv()
	if m.other, m.buffer, m.isPush = resp, nil, resp.GetBlocks() != nil; m.isPush {
		m.push.Set(resp.GetBlocks())
	}
	return err
}
