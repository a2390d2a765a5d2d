// Package wake lets any goroutine wake a loop without waiting for it.
package wake

// Signal wakes the goroutine that receives from it. A notification is kept until it is received, but
// notifications do not add up.
type Signal chan struct{}

// New returns a Signal without a notification.
func New() Signal { return make(Signal, 1) }

// Notify never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}
