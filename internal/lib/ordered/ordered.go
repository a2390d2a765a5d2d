// Package ordered spreads the CPU-bound steps of a sequential job over spare cores, and returns their
// results in order.
//
// All queues of a process share helper goroutines for half of its cores. A queue that gets no helper
// runs its tasks on the caller's goroutine, so no job waits for another.
package ordered

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"sync/atomic"
)

// Window is the number of tasks that a full Queue holds.
const Window = 4

// helpers counts the helper goroutines of all queues.
var helpers atomic.Int32

// Queue runs tasks. The zero value is an empty queue. It is not safe for concurrent use.
//
// A Queue may be abandoned at any time: its helpers end when they have run the remaining tasks.
type Queue[T any] struct {
	tasks     []*task[T] // oldest first
	unstarted chan *task[T]
}

type task[T any] struct {
	f        func() T
	done     chan struct{}
	result   T
	panicked string
}

// Len returns the number of results that Next has yet to return.
func (q *Queue[T]) Len() int { return len(q.tasks) }

// Full reports whether Next must be called before the next Add.
func (q *Queue[T]) Full() bool { return len(q.tasks) == Window }

// Add adds a task, which must not block and should take a few milliseconds at most.
func (q *Queue[T]) Add(f func() T) {
	if q.Full() {
		panic("ordered: Add on a full queue")
	}
	if q.unstarted == nil {
		q.unstarted = make(chan *task[T], Window)
	}
	t := &task[T]{f: f, done: make(chan struct{})}
	q.tasks = append(q.tasks, t)
	q.unstarted <- t
	if len(q.tasks) > 1 && reserveHelper() { // a job of one task needs no goroutine
		go help(q.unstarted)
	}
}

// Next returns the result of the oldest task, and runs tasks itself until that is ready. The queue must
// not be empty. If the task panicked, Next panics, so whatever supervises the caller covers its helpers.
func (q *Queue[T]) Next() T {
	oldest := q.tasks[0]
	q.tasks[0], q.tasks = nil, q.tasks[1:]
	for !oldest.finished() {
		select {
		case t := <-q.unstarted:
			t.run()
		case <-oldest.done:
		}
	}
	if oldest.panicked != "" {
		panic(oldest.panicked)
	}
	return oldest.result
}

func reserveHelper() bool {
	n := helpers.Load()
	return int(n) < runtime.GOMAXPROCS(0)/2 && helpers.CompareAndSwap(n, n+1)
}

func help[T any](unstarted <-chan *task[T]) {
	defer helpers.Add(-1)
	for {
		runtime.Gosched() // goroutines that serve requests go first
		select {
		case t := <-unstarted:
			t.run()
		default:
			return
		}
	}
}

func (t *task[T]) run() {
	defer close(t.done)
	defer func() {
		if p := recover(); p != nil {
			t.panicked = fmt.Sprintf("%v\n%s", p, debug.Stack())
		}
	}()
	t.result = t.f()
}

func (t *task[T]) finished() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}
