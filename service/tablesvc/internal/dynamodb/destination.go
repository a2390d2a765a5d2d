package dynamodb

import (
	"context"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

const (
	precisionMember     = "ApproximateCreationDateTimePrecision"
	enableConfiguration = "EnableKinesisStreamingConfiguration"
	updateConfiguration = "UpdateKinesisStreamingConfiguration"
	milliseconds        = "MILLISECOND"
	microseconds        = "MICROSECOND"
)

// destinationChange applies a request to a table. requested holds the request's stream and precision.
type destinationChange func(ctx context.Context, c call, t *store.Table, requested store.Destination) error

// destinationOperation returns an operation whose response has the given status. The change is
// complete by then, but clients expect the transitional status that AWS reports.
func (s service) destinationOperation(verb, doc, configuration, status string, change destinationChange) awsapi.Operation {
	name := verb + "KinesisStreamingDestination"
	return awsapi.Operation{
		Name: name, Doc: doc, Notes: []string{"the response says `" + status + "`, but the change has already taken effect."},
		Input: shapes.Structure(name+"Input", tableMember, shapes.Required("StreamArn", shapes.Text(37, 1024), "a stream in the table's account and region"),
			shapes.Optional(configuration, shapes.Structure(configuration, shapes.Optional(precisionMember, shapes.Enum(milliseconds, microseconds), "")), "")),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			streamName, err := nameInARN(c.Caller.Realm, c.Text("StreamArn"), "kinesis", "stream")
			if err != nil {
				return nil, err
			}
			requested := store.Destination{Stream: streamName, Microseconds: c.Inner(configuration).Text(precisionMember) == microseconds}
			t, err := c.alter(ctx, func(t *store.Table) error { return change(ctx, c, t, requested) })
			return func(o shape.Out) {
				o.Text("TableName", t.Name)
				o.Text("StreamArn", c.Caller.Realm.ARN(streamName))
				o.Text("DestinationStatus", status)
				o.Struct(configuration, func(o shape.Out) { writePrecision(o, t.Destination) })
			}, err
		}),
	}
}

func writePrecision(o shape.Out, d *store.Destination) {
	if d.Microseconds {
		o.Text(precisionMember, microseconds)
	} else {
		o.Text(precisionMember, milliseconds)
	}
}

func checkActive(t *store.Table, streamName, verb string) error {
	if t.Captured() && t.Destination.Stream == streamName {
		return nil
	}
	return awsapi.Validation("Table is not in a valid state to " + verb + " Kinesis Streaming Destination: " +
		"KinesisStreamingDestination must be ACTIVE to perform " + strings.ToUpper(verb) + " operation.")
}

func (s service) enableDestination() awsapi.Operation {
	const doc = "Sends a table's later changes to a stream, which must exist. It also needs `kinesis:PutRecords` on the stream."
	return s.destinationOperation("Enable", doc, enableConfiguration, "ENABLING", func(ctx context.Context, c call, t *store.Table, d store.Destination) error {
		if err := c.authorizeCapture(t.Name, d.Stream); err != nil {
			return err
		}
		if t.Captured() {
			return awsapi.Validation("Table is not in a valid state to enable Kinesis Streaming Destination: " +
				"it already sends its changes to stream " + t.Destination.Stream + ". Disable that destination first.")
		}
		info, err := c.session.Stream(ctx, d.Stream)
		d.StreamID, t.Destination = info.ID, &d
		return err
	})
}

func (s service) updateDestination() awsapi.Operation {
	const doc = "Changes the precision of the times in change records."
	return s.destinationOperation("Update", doc, updateConfiguration, "UPDATING", func(_ context.Context, c call, t *store.Table, d store.Destination) error {
		if !c.Inner(updateConfiguration).Has(precisionMember) {
			return awsapi.Validation("Streaming destination cannot be updated with given parameters: " + updateConfiguration + " cannot be null or contain only null values")
		}
		if err := checkActive(t, d.Stream, "update"); err != nil {
			return err
		}
		t.Destination.Microseconds = d.Microseconds
		return nil
	})
}

func (s service) disableDestination() awsapi.Operation {
	const doc = "Stops sending a table's changes. Records of earlier changes are still delivered."
	return s.destinationOperation("Disable", doc, enableConfiguration, "DISABLING", func(_ context.Context, _ call, t *store.Table, d store.Destination) error {
		if err := checkActive(t, d.Stream, "disable"); err != nil {
			return err
		}
		t.Destination.Disabled = true
		return nil
	})
}

func (s service) describeDestination() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeKinesisStreamingDestination", Doc: "Returns a table's current or last destination.",
		Notes:  []string{"`DestinationStatusDescription` reports a stream that is missing, was recreated or rejects records, and skipped changes."},
		Input:  shapes.Structure("DescribeKinesisStreamingDestinationInput", tableMember),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			t, err := c.describe(ctx)
			if err != nil {
				return nil, err
			}
			status, health := statusDisabled, store.CaptureStatus{}
			if t.Captured() {
				status = statusActive
				health, err = c.session.CaptureStatus(ctx, t)
			}
			destination := func(o shape.Out) {
				o.Text("StreamArn", c.Caller.Realm.ARN(t.Destination.Stream))
				o.Text("DestinationStatus", status)
				if problems := Problems(health); problems != "" {
					o.Text("DestinationStatusDescription", problems)
				}
				writePrecision(o, t.Destination)
			}
			return func(o shape.Out) {
				o.Text("TableName", t.Name)
				o.List("KinesisDataStreamDestinations", func(o shape.Out) {
					if t.Destination != nil {
						o.Item(destination)
					}
				})
			}, err
		}),
	}
}

// Problems describes what is wrong with a destination, or returns "".
func Problems(s store.CaptureStatus) string {
	var all []string
	if s.Missing {
		all = append(all, fmt.Sprintf("The stream does not exist; create it again or disable the destination. Change records waiting: %d.", s.Backlog.Events))
	} else if s.Backlog.Problem != "" {
		all = append(all, fmt.Sprintf("The stream is not accepting records (%s). Change records waiting: %d.", s.Backlog.Problem, s.Backlog.Events))
	}
	if s.Recreated {
		all = append(all, "The stream was recreated after the destination was enabled, and lacks the records that were delivered before.")
	}
	if s.Skipped > 0 {
		all = append(all, fmt.Sprintf("Changes skipped because their record exceeded 1 MiB: %d.", s.Skipped))
	}
	return strings.Join(all, " ")
}
