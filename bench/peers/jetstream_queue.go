package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// natsQueue is a stream with one durable pull consumer on three replicas. Like Runnel, JetStream
// replicates a delivery before it sends the message, and an acknowledgement before it confirms it.
type natsQueue struct {
	*natsTopic
	consumer jetstream.Consumer
	pulls    *nats.Conn // to the consumer's leader
}

func (j *jetStream) openQueue(ctx context.Context, name string, l load) (topic, error) {
	t, err := j.openStream(ctx, name, l)
	if err != nil {
		return nil, err
	}
	q := &natsQueue{natsTopic: t}
	q.consumer, err = t.leader.CreateConsumer(ctx, name, jetstream.ConsumerConfig{
		Durable: name, AckPolicy: jetstream.AckExplicitPolicy, AckWait: queueTimeout, MaxAckPending: -1, Replicas: replicas,
	})
	if err == nil {
		q.pulls, _, err = connectNATS(j.urls[q.consumer.CachedInfo().Cluster.Leader])
	}
	if err != nil {
		return nil, errors.Join(err, t.drop(ctx))
	}
	return q, nil
}

func (q *natsQueue) drop(ctx context.Context) error {
	q.pulls.Close()
	return q.natsTopic.drop(ctx)
}

func (q *natsQueue) unacknowledged(ctx context.Context) (uint64, error) {
	info, err := q.consumer.Info(ctx)
	if err != nil {
		return 0, err
	}
	return info.NumPending + uint64(info.NumAckPending), nil
}

// natsReceiver sends pull requests itself, because the library's Fetch subscribes anew for each batch.
type natsReceiver struct {
	queue *natsQueue
	inbox *nats.Subscription
	acks  []string // subjects
}

func (q *natsQueue) receiver() (receiver, error) {
	inbox, err := q.pulls.SubscribeSync(q.pulls.NewInbox())
	return &natsReceiver{queue: q, inbox: inbox}, err
}

func (r *natsReceiver) receive(ctx context.Context, limit int, take func([]byte)) error {
	q := r.queue
	if err := q.pulls.PublishRequest("$JS.API.CONSUMER.MSG.NEXT."+q.name+"."+q.name, r.inbox.Subject, []byte(strconv.Itoa(limit))); err != nil {
		return err
	}
	for r.acks = r.acks[:0]; len(r.acks) < limit; {
		m, err := r.inbox.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}
		if m.Reply == "" {
			return fmt.Errorf("JetStream ended the pull request: %v", m.Header)
		}
		take(m.Data)
		r.acks = append(r.acks, m.Reply)
	}
	return nil
}

// acknowledge asks for one confirmation per batch, which is the cheapest way for JetStream: it
// replicates a connection's acknowledgements in order, so the last one confirms the others.
func (r *natsReceiver) acknowledge(ctx context.Context) error {
	last := len(r.acks) - 1
	for _, subject := range r.acks[:last] {
		if err := r.queue.pulls.Publish(subject, nil); err != nil {
			return err
		}
	}
	_, err := r.queue.pulls.RequestWithContext(ctx, r.acks[last], nil)
	return err
}
