package usage

import "time"

func ofApplication(flow, prefix string, m ...measure) *family {
	return &family{namespace: analytics, dimensions: []string{"Application", "Id", "Flow"}, prefix: prefix, metrics: m, flow: flow}
}

var (
	sqlInput      = ofApplication("Input", "", count("Records"), size("Bytes"), millis("MillisBehindLatest"))
	sqlOutput     = ofApplication("Output", "", count("Records"), size("Bytes"))
	sqlProcessing = ofApplication("Input", "InputProcessing.",
		millis("Duration"), count("OkRecords"), count("ProcessingFailedRecords"), count("DroppedRecords"), size("OkBytes"), count("Success"))
	sqlDelivery = ofApplication("Output", "LambdaDelivery.", millis("Duration"), count("OkRecords"), count("DeliveryFailedRecords"))
)

// SQLFlow is what the input or one output of a SQL application has done since its last report.
type SQLFlow struct {
	Application    string // full name
	ID             string
	Input          bool
	Records, Bytes int64
	BehindMs       int64

	// The rest describes the calls of the pre-processor, or of the output's function.
	Calls, FailedCalls                                int64
	Duration                                          time.Duration
	OkRecords, OkBytes, DroppedRecords, FailedRecords int64
}

// applicationFlow records a report of a SQL application. An idle application has no samples.
func (m *Meter) applicationFlow(u SQLFlow) {
	add := func(f *family, samples ...float64) { m.add(f, u.Application, u.ID, samples[:len(f.metrics)]...) }
	flow, function := sqlOutput, sqlDelivery
	if u.Input {
		flow, function = sqlInput, sqlProcessing
	}
	if u.Records > 0 || u.BehindMs > 0 {
		add(flow, float64(u.Records), float64(u.Bytes), float64(u.BehindMs))
	}
	if calls := float64(u.Calls); calls > 0 {
		add(function, float64(u.Duration)/float64(time.Millisecond)/calls, float64(u.OkRecords), float64(u.FailedRecords),
			float64(u.DroppedRecords), float64(u.OkBytes), 1-float64(u.FailedCalls)/calls)
	}
}
