package dynamodb

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/domain/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

func (s service) updateTimeToLive() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateTimeToLive", Doc: "Enables or disables the deletion of expired items.",
		Notes: []string{"items are usually deleted within seconds of their time, and the setting can be changed again at once."},
		Input: shapes.Structure("UpdateTimeToLiveInput", tableMember, shapes.Required("TimeToLiveSpecification", shapes.Structure("TimeToLiveSpecification",
			shapes.Required("Enabled", boolean, ""), shapes.Required("AttributeName", keyName, "a number attribute that holds epoch seconds")), "")),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			in := c.Inner("TimeToLiveSpecification")
			enable, attribute := in.Bool("Enabled"), in.Text("AttributeName")
			_, err := c.alter(ctx, func(t *store.Table) error {
				switch {
				case t.Expiry == nil && enable:
					t.Expiry = store.NewExpiry(attribute)
				case t.Expiry == nil:
					return awsapi.Validation("TimeToLive is already disabled")
				case t.Expiry.Key.Hash.Name != attribute:
					return awsapi.Validation("TimeToLive is active on a different AttributeName: current AttributeName is " + t.Expiry.Key.Hash.Name)
				case enable:
					return awsapi.Validation("TimeToLive is already enabled")
				default:
					t.Expiry = nil
				}
				return nil
			})
			return func(o shape.Out) {
				o.Struct("TimeToLiveSpecification", func(o shape.Out) {
					o.Bool("Enabled", enable)
					o.Text("AttributeName", attribute)
				})
			}, err
		}),
	}
}

func (s service) describeTimeToLive() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeTimeToLive", Doc: "Returns whether items expire, and by which attribute.",
		Input:  shapes.Structure("DescribeTimeToLiveInput", tableMember),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			t, err := c.describe(ctx)
			return func(o shape.Out) {
				o.Struct("TimeToLiveDescription", func(o shape.Out) {
					status := statusDisabled
					if t.Expiry != nil {
						o.Text("AttributeName", t.Expiry.Key.Hash.Name)
						if status = "ENABLED"; t.Expiry.Backfilling {
							status = "ENABLING"
						}
					}
					o.Text("TimeToLiveStatus", status)
				})
			}, err
		}),
	}
}

func (s service) updateContinuousBackups() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateContinuousBackups", Doc: "Accepts only a request to disable point-in-time recovery. `runnel backup` includes tables.",
		Input: shapes.Structure("UpdateContinuousBackupsInput", tableMember, shapes.Required("PointInTimeRecoverySpecification",
			shapes.Structure("PointInTimeRecoverySpecification", shapes.Required("PointInTimeRecoveryEnabled", boolean, "must be false")), "")),
		Errors: []string{codeTableNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			reply, err := continuousBackups(ctx, c)
			if err == nil && c.Inner("PointInTimeRecoverySpecification").Bool("PointInTimeRecoveryEnabled") {
				// Clients take ContinuousBackupsUnavailableException for temporary, and would retry.
				return nil, awsapi.Validation("Runnel does not support point-in-time recovery. Back up tables with 'runnel backup'.")
			}
			return reply, err
		}),
	}
}

func (s service) describeContinuousBackups() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeContinuousBackups", Doc: "Reports that point-in-time recovery is disabled.",
		Input:  shapes.Structure("DescribeContinuousBackupsInput", tableMember),
		Errors: []string{codeTableNotFound}, Resource: tableResource, Handle: s.handle(continuousBackups),
	}
}

func continuousBackups(ctx context.Context, c call) (shape.Reply, error) {
	_, err := c.describe(ctx)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, &awsapi.Error{Code: codeTableNotFound, Message: "Table not found: " + c.Text("TableName")}
	}
	return func(o shape.Out) {
		o.Struct("ContinuousBackupsDescription", func(o shape.Out) {
			o.Text("ContinuousBackupsStatus", statusDisabled)
			o.Struct("PointInTimeRecoveryDescription", func(o shape.Out) { o.Text("PointInTimeRecoveryStatus", statusDisabled) })
		})
	}, err
}
