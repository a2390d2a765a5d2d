package deliverysvc

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery"
)

// What only some delivery streams do has the names that docs/reference/metrics.md tells.
func TestFlowsHaveTheirNames(t *testing.T) {
	reg := prometheus.NewRegistry()
	f := &delivery.Flow{Records: 2, Bytes: 10}
	registerEngineMetrics(reg, func() []delivery.Status {
		return []delivery.Status{{Stream: "s", To: "s3", Flows: delivery.Flows{BackedUp: f, Transformed: f, Converted: f, Unconverted: f}}}
	}, func() []broker.GroupLag { return nil })
	newFunctionMetrics(reg, func(string) bool { return true }).count("s", time.Second, nil)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	there := map[string]bool{}
	for _, m := range families {
		there[m.GetName()] = true
	}
	for _, name := range []string{
		"backup_to_s3_records_total", "backup_to_s3_bytes_total", "execute_processing_calls_total", "execute_processing_duration_milliseconds_total",
		"execute_processing_success", "succeed_processing_records_total", "succeed_processing_bytes_total", "succeed_conversion_records_total",
		"succeed_conversion_bytes_total", "failed_conversion_records_total", "failed_conversion_bytes_total",
	} {
		if !there["aws_firehose_"+name] {
			t.Errorf("there is no aws_firehose_%s in %v", name, there)
		}
	}
}
