package consumer

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// A Hook observes a consumer, for metrics, tracing or logging. It implements one or more of
// HeartbeatHook, AssignHook, ReleaseHook, HandleHook, CheckpointHook and DeadLetterHook. Hooks are
// called synchronously from several goroutines, so they must be fast and safe for concurrent use.
type Hook any

// HeartbeatHook is called with the result of each heartbeat. Run does not return during an outage,
// so use it to report a member that cannot reach the cluster, even one that owns no shard.
type HeartbeatHook interface{ OnHeartbeat(err error) }

// AssignHook is called when a shard is assigned to the consumer.
type AssignHook interface{ OnAssign(shard string) }

// ReleaseHook is called when the consumer stops owning a shard. why is nil if the shard was handed
// over or finished with all progress checkpointed.
type ReleaseHook interface{ OnRelease(shard string, why error) }

// HandleHook is called before each attempt to handle a record or a batch. The handler receives the
// returned context. If done is not nil, it is called with the handler's result.
type HandleHook interface {
	OnHandle(ctx context.Context, records []Record) (_ context.Context, done func(error))
}

// CheckpointHook is called for each checkpoint that is stored or permanently rejected.
type CheckpointHook interface {
	OnCheckpoint(shard string, next stream.Position, err error)
}

// DeadLetterHook is called after records are written to the dead-letter stream. why is the
// handler's last error.
type DeadLetterHook interface {
	OnDeadLetter(records []Record, why error)
}

// WithHooks adds hooks to the consumer. It can be given more than once.
func WithHooks(h ...Hook) Option { return func(o *config) { o.hooks = append(o.hooks, h...) } }

type hooks []Hook

func each[H any](hs hooks, call func(H)) {
	for _, h := range hs {
		if h, has := h.(H); has {
			call(h)
		}
	}
}

// handling begins an attempt. The function that it returns ends it.
func (hs hooks) handling(ctx context.Context, records []Record) (context.Context, func(error)) {
	var ends []func(error)
	each(hs, func(h HandleHook) {
		var done func(error)
		if ctx, done = h.OnHandle(ctx, records); done != nil {
			ends = append(ends, done)
		}
	})
	return ctx, func(err error) {
		for i := len(ends) - 1; i >= 0; i-- {
			ends[i](err)
		}
	}
}
