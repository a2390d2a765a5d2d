package datapipeline

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

func TestTheLargestProgressFitsOneRow(t *testing.T) {
	var g progress
	add := func(status string, instances int) *execution {
		e, now, escaped := new(execution), time.Now(), strings.Repeat("\x01", 2000)
		for range instances {
			in := &instance{Activity: strings.Repeat(`"`, 256), Status: status, Started: now, Ready: now, Ended: now}
			in.setReason(escaped)
			e.Instances = append(e.Instances, in)
		}
		g.Executions = append(g.Executions, e)
		return e
	}
	unfinished := add(statusWaiting, maxActiveInstances)
	for range 300 {
		add(statusFailed, 1)
	}
	newest := add(statusFailed, maxActiveInstances)
	g.trim()
	if size := len(kvdoc.Encode(g)); size > kv.MaxValueBytes {
		t.Errorf("the row has %d bytes", size)
	}
	if n := len(g.Executions); n < 10 || g.Executions[0] != unfinished || g.Executions[n-1] != newest {
		t.Errorf("the %d executions lack the unfinished one, the newest, or the history", n)
	}
}
