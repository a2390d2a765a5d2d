package sqlsvc

import (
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

	u.record(metricsvc.SQLFlow{
		Application: name, ID: now.InputID, Input: true, BehindMs: now.BehindMs,
		Records: now.InputRecords - before.InputRecords, Bytes: now.InputBytes - before.InputBytes,
	})
	for i, o := range now.Outputs {
		var earlier runner.OutputActivity
		if i < len(before.Outputs) {
			earlier = before.Outputs[i]
		}
		u.record(metricsvc.SQLFlow{Application: name, ID: o.ID, Records: o.Rows - earlier.Rows, Bytes: o.Bytes - earlier.Bytes})
	}
}

// called makes each call of a function a sample, because an average would hide the slowest and miscount the rest.
func (u *usageReporter) called(of app.Key, id string, input bool, call runner.FunctionActivity) {
	u.record(metricsvc.SQLFlow{
		Application: u.home.Full(of.Realm, of.Name), ID: id, Input: input,
		Calls: call.Calls, FailedCalls: call.FailedCalls, Duration: call.Duration,
		OkRecords: call.OkRecords, OkBytes: call.OkBytes, DroppedRecords: call.DroppedRecords, FailedRecords: call.FailedRecords,
	})
}
