package sqltext

import (
	"strings"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Application is an application as --output json shows it.
type Application struct {
	Name         string      `json:"name"`
	ARN          string      `json:"arn"`
	Status       string      `json:"status"`
	StopReason   string      `json:"stopReason,omitempty"`
	Version      int64       `json:"version"`
	Description  string      `json:"description,omitempty"`
	Created      time.Time   `json:"created,omitzero"`
	Updated      time.Time   `json:"updated,omitzero"`
	Rowtime      string      `json:"rowtime,omitempty"`
	Source       string      `json:"source,omitempty"`
	Preprocessor string      `json:"preprocessor,omitempty"`
	InputSchema  *SchemaFile `json:"inputSchema,omitempty"`
	Reference    *Reference  `json:"reference,omitempty"`
	Outputs      []Output    `json:"outputs"`
	Activity     *Activity   `json:"activity,omitempty"`
	Problems     []string    `json:"problems,omitempty"`
	Code         string      `json:"code,omitempty"`
}

// Reference is the reference table of an Application.
type Reference struct {
	Table  string      `json:"table"`
	Object string      `json:"object"`
	Schema *SchemaFile `json:"schema,omitempty"`
}

// Output is an output of an Application.
type Output struct {
	Stream      string `json:"stream"`
	Destination string `json:"destination"`
	Format      string `json:"format"`
}

// Activity is what a running Application has done since it started on its node.
type Activity struct {
	Node           string   `json:"node"`
	LagMs          int64    `json:"lagMs"`
	StateBytes     int64    `json:"stateBytes"`
	InputRecords   uint64   `json:"inputRecords"`
	OutputRows     uint64   `json:"outputRows"`
	ErrorRows      uint64   `json:"errorRows"`
	InputRate      float64  `json:"inputRecordsPerSecond"`
	OutputRate     float64  `json:"outputRowsPerSecond"`
	ErrorRate      float64  `json:"errorRowsPerSecond"`
	CutValues      uint64   `json:"cutValues"`
	Cuts           []Cut    `json:"cuts,omitempty"`
	IgnoredMembers []string `json:"ignoredMembers,omitempty"`
}

// Cut counts the values that were cut to the length of a column.
type Cut struct {
	Place  string `json:"place"`
	Values uint64 `json:"values"`
}

// ApplicationOf converts a message.
func ApplicationOf(m *runnelv1.Application) Application {
	d := m.GetDefinition()
	a := Application{
		Name: m.GetName(), ARN: m.GetArn(), Status: m.GetStatus(), StopReason: m.GetStopReason(), Version: m.GetVersion(),
		Description: d.GetDescription(), Code: d.GetCode(), Outputs: []Output{}, Problems: m.GetActivity().GetProblems(),
		Source: ResourceName(d.GetInput().GetSource()), Preprocessor: d.GetInput().GetPreprocessor(), InputSchema: FileOf(d.GetInput().GetSchema()),
	}
	if d != nil {
		a.Created, a.Updated, a.Rowtime = time.UnixMilli(m.GetCreatedMs()).UTC(), time.UnixMilli(m.GetUpdatedMs()).UTC(), "processing"
	}
	if d.GetRowtime() == runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL {
		a.Rowtime = "arrival"
	}
	if r := d.GetReference(); r != nil {
		a.Reference = &Reference{r.GetTable(), "s3://" + r.GetObject().GetBucket() + "/" + r.GetObject().GetKey(), FileOf(r.GetSchema())}
	}
	for _, o := range d.GetOutputs() {
		a.Outputs = append(a.Outputs, Output{o.GetName(), ResourceName(o.GetDestination()), FormatName(o.GetFormat())})
	}
	if now := m.GetActivity(); now != nil {
		p := now.GetProgress()
		a.Activity = &Activity{
			Node: now.GetNode(), LagMs: p.GetLagMs(), StateBytes: p.GetStateBytes(),
			InputRecords: p.GetInputRecords(), OutputRows: p.GetOutputRows(), ErrorRows: p.GetErrorRows(),
			InputRate: now.GetInputRecordsPerSecond(), OutputRate: now.GetOutputRowsPerSecond(), ErrorRate: now.GetErrorRowsPerSecond(),
			IgnoredMembers: p.GetIgnoredMembers(),
		}
		for _, cut := range p.GetCuts() {
			a.Activity.CutValues += cut.GetValues()
			a.Activity.Cuts = append(a.Activity.Cuts, Cut{cut.GetPlace(), cut.GetValues()})
		}
	}
	return a
}

// ResourceName returns a source or destination as the flags take it. It omits the account and
// region, which are those of the application.
func ResourceName(r *runnelv1.SqlResource) string {
	plain := func(full string) string { return full[strings.LastIndexByte(full, '/')+1:] }
	switch {
	case r.GetDeliveryStream() != "":
		return "delivery:" + plain(r.GetDeliveryStream())
	case r.GetFunction() != "":
		return "function:" + r.GetFunction()
	}
	return plain(r.GetStream())
}
