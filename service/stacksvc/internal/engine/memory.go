package engine

import (
	"context"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/stacksvc/internal/document"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// Reserve waits for the memory to read a stored stack, which may be nil, and a new template of that length, which may be 0.
// The caller must not reserve again before it releases.
func (e *Engine) Reserve(ctx context.Context, stack *state.Stack, length int) (release func(), _ error) {
	const bytesPerByte, least = 48, 8 << 20 // aliases, transforms and nested stacks make a short text large
	size := footprint(stack)
	if length > 0 {
		size += int64(least + bytesPerByte*min(length, document.MaxBytes))
	}
	return e.acquire(ctx, memory.Stacks, size)
}

// reserveOperation uses a share of its own, because an operation holds it for long, and calls Reserve meanwhile.
func (e *Engine) reserveOperation(ctx context.Context, stack *state.Stack) (release func(), _ error) {
	const small = 1 << 20 // such a stack does not wait behind a large one; maxOperations bounds their sum
	if footprint(stack) <= small {
		return e.count(stack), nil
	}
	return e.acquire(ctx, memory.StackOperations, footprint(stack))
}

// count is reserveOperation without waiting. Later operations wait instead.
func (e *Engine) count(stack *state.Stack) (release func()) {
	share, size := e.env.Memory.Share(memory.StackOperations), footprint(stack)
	share.Add(size)
	return func() { share.Release(size) }
}

func (e *Engine) acquire(ctx context.Context, use memory.Use, size int64) (release func(), _ error) {
	share := e.env.Memory.Share(use)
	return func() { share.Release(size) }, share.Acquire(ctx, size)
}

// footprint includes the stable version, whose properties each resource keeps for a rollback.
func footprint(stack *state.Stack) int64 {
	switch {
	case stack == nil:
		return 0
	case stack.Stable == nil:
		return stack.Current.Footprint
	}
	return stack.Current.Footprint + stack.Stable.Footprint
}

// compile is Planner.Compile within the memory plan.
func (w *worker) compile(ctx context.Context, r plan.Request) (*plan.Plan, error) {
	release, err := w.Reserve(ctx, nil, len(r.Body))
	if err != nil {
		return nil, err
	}
	defer release()
	return w.planner.Compile(ctx, r)
}
