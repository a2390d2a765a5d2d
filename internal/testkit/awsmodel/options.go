// Package awsmodel is a model of Amazon Kinesis, and of a lease table in DynamoDB, for the tests of mirrors.
//
// It follows AWS's API model and documentation, and can use every freedom that they leave. It imports only the
// standard library, so that it cannot share a mistake with Runnel. docs/reference/mirror-assumptions.md lists what it
// takes for granted beyond that. It checks no signatures, and has no operations that write records.
package awsmodel

import (
	"math/rand/v2"
	"time"
)

// Options selects the freedoms that a Service uses. The zero value has arbitrary numbers, and is otherwise tame.
type Options struct {
	Seed uint64
	Now  func() time.Time // nil for time.Now

	Numbers Numbers
	// QueueCount adds that member to DescribeStreamSummary even if it is zero.
	QueueCount bool
	// Disorder is how much a record's arrival time may precede the moment at which it becomes readable.
	Disorder time.Duration

	// FirstEmptyPages is the number of empty pages with which every new iterator begins.
	FirstEmptyPages int
	// EmptyRun is the longest run of empty pages before a record. About every eighth record has one.
	EmptyRun int
	// ShortPages makes pages of records, shards and leases end early, and lets the end of a shard take a page of its own.
	ShortPages bool

	// Faults is the fraction of calls that are throttled or fail with status 500, and of events that break
	// their subscription.
	Faults float64
	// Quotas enforces the 5 reads and 2 MiB a second of each shard.
	Quotas bool
	// KeepExpired serves records and shards beyond the retention period.
	KeepExpired bool
	// ExpiredNumbers is what a reader gets that starts at a number which has expired.
	ExpiredNumbers Outcome
}

// Outcome is a response that the API leaves open. Users of AWS have reported each.
type Outcome int

// The outcomes of a read from an expired number.
const (
	Continue Outcome = iota // with the oldest record
	Reject                  // with InvalidArgumentException
	Stall                   // with empty pages that stay a retention period behind
)

// Wild returns a random mix of all freedoms.
func Wild(seed uint64) Options {
	rng := rand.New(rand.NewPCG(seed, 0))
	return Options{
		Seed: seed, Numbers: []Numbers{Arbitrary, Arbitrary, Arbitrary, Published}[rng.IntN(4)], QueueCount: rng.IntN(2) == 0,
		Disorder:        []time.Duration{0, 2 * time.Second, time.Minute}[rng.IntN(3)],
		FirstEmptyPages: rng.IntN(3), EmptyRun: []int{0, 5, 60}[rng.IntN(3)], ShortPages: rng.IntN(4) > 0,
		Faults: []float64{0, 0.02, 0.1}[rng.IntN(3)], Quotas: rng.IntN(2) == 0, ExpiredNumbers: Outcome(rng.IntN(3)),
	}
}
