package filter

import "time"

// Stats is what the filters of a registered consumer have done since the node started. If Consumer is
// empty, it covers the stream's other subscribers.
type Stats struct {
	Stream       string           `json:"Stream"`
	Consumer     string           `json:"Consumer"`
	Records      [Verdicts]uint64 `json:"Records"` // by Verdict
	ScannedBytes uint64           `json:"ScannedBytes"`
	Delay        time.Duration    `json:"Delay"` // imposed by the limit on scans
}
