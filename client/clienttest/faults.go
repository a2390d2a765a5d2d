package clienttest

import "sync"

// faults are what calls are to fail with.
type faults struct {
	mu   sync.Mutex
	list []fault
}

type fault struct {
	call  string
	times int
	err   error
}

// Fail makes the next calls to a method fail with err, the given number of times. Use a
// *stream.Error to control the error code:
//
//	node.Fail("Put", 3, stream.Errorf(stream.CodeThroughputExceeded, "slow down"))
//
// method is a gRPC method name, such as DescribeStream. A streaming method, such as Subscribe or
// ConsumeQueue, fails when it starts. "Put" matches every method that puts records into a stream, and
// each batch counts as one call. With stream.CodeUnknownOutcome the node stores the records, or runs
// the unary method, and then returns the error, which simulates a lost response. The client retries
// retryable errors as usual, so the code under test may not see every failure.
func (n *Node) Fail(method string, times int, err error) {
	n.faults.mu.Lock()
	defer n.faults.mu.Unlock()
	n.faults.list = append(n.faults.list, fault{method, times, err})
}

// next is the error of a call, nil if it may be made.
func (f *faults) next(call string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.list {
		if x := &f.list[i]; x.call == call && x.times > 0 {
			x.times--
			return x.err
		}
	}
	return nil
}
