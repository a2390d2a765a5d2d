package sandbox

import (
	"errors"
	"sync"
)

// ErrOutOfMemory is how a process has ended if the watchdog has killed it. Its text can follow "the query was".
var ErrOutOfMemory = errors.New("stopped because the node's container is nearly out of memory; retry later, use less memory, or raise the container's limit")

// Kind says what a process does.
type Kind string

// The kinds of processes.
const (
	Query    Kind = "query"
	Function Kind = "function"
	Job      Kind = "job"
)

// A Kill describes a process that the watchdog has killed.
type Kill struct {
	Kind       Kind
	Name       string
	Bytes      int64 // held by the process and its descendants
	LimitBytes int64 // of the container
}

// killObservers has keys of type *func(Kill).
var killObservers sync.Map

// ObserveKills calls observe for each kill among this process's children, until stop is called.
func ObserveKills(observe func(Kill)) (stop func()) {
	killObservers.Store(&observe, nil)
	return func() { killObservers.Delete(&observe) }
}

// reportKill runs in [Process.Stop], so that a slow observer cannot delay the watchdog.
func reportKill(k Kill) {
	for observe := range killObservers.Range {
		(*observe.(*func(Kill)))(k)
	}
}
