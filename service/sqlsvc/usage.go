package sqlsvc

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/stream"
)

const usageInterval = 5 * time.Second

// usageReporter turns the counters of this node's applications into CloudWatch samples.
type usageReporter struct {
	home   stream.Realm
	record func(metricsvc.SQLFlow)

	mu       sync.Mutex
	reported map[counterSet]runner.Activity
}

// counterSet identifies counters, which restart when an application is updated or moved.
type counterSet struct {
	app.Key
	sinceMs int64
}

func (u *usageReporter) run(ctx context.Context, local func() []runner.Activity) {
	for tick := time.Tick(usageInterval); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		u.reportAll(local)
	}
}

func (u *usageReporter) reportAll(local func() []runner.Activity) {
	u.mu.Lock() // before reading the counters, so that none are reported after their end
	defer u.mu.Unlock()
	for _, a := range local() {
		u.report(a)
	}
}

// end reports the final counters of an application that no longer runs on this node.
func (u *usageReporter) end(a runner.Activity) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.report(a)
	delete(u.reported, counterSet{a.Key, a.SinceMs})
}

func (u *usageReporter) report(now runner.Activity) {
	set, name := counterSet{now.Key, now.SinceMs}, u.home.Full(now.Realm, now.Name)
	before := u.reported[set]
	u.reported[set] = now

	in := functionFlow(name, now.InputID, now.Preprocessor, before.Preprocessor)
	in.Input, in.BehindMs = true, now.BehindMs
	in.Records, in.Bytes = now.InputRecords-before.InputRecords, now.InputBytes-before.InputBytes
	u.record(in)
	for i, o := range now.Outputs {
		var earlier runner.OutputActivity
		if i < len(before.Outputs) {
			earlier = before.Outputs[i]
		}
		out := functionFlow(name, o.ID, o.Function, earlier.Function)
		out.Records, out.Bytes = o.Rows-earlier.Rows, o.Bytes-earlier.Bytes
		u.record(out)
	}
}

func functionFlow(application, id string, now, before runner.FunctionActivity) metricsvc.SQLFlow {
	return metricsvc.SQLFlow{
		Application: application, ID: id,
		Calls: now.Calls - before.Calls, FailedCalls: now.FailedCalls - before.FailedCalls, Duration: now.Duration - before.Duration,
		OkRecords: now.OkRecords - before.OkRecords, OkBytes: now.OkBytes - before.OkBytes,
		DroppedRecords: now.DroppedRecords - before.DroppedRecords, FailedRecords: now.FailedRecords - before.FailedRecords,
	}
}
