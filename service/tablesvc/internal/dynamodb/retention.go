package dynamodb

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/aws/unkept"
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
	const maxDays = 35
	return awsapi.Operation{
		Name: "UpdateContinuousBackups", Doc: "Stores the setting of point-in-time recovery, which has no effect. `runnel backup` includes tables.",
		Input: shapes.Structure("UpdateContinuousBackupsInput", tableMember, shapes.Required("PointInTimeRecoverySpecification",
			shapes.Structure("PointInTimeRecoverySpecification",
				shapes.Required("PointInTimeRecoveryEnabled", boolean, "`true` needs `--accept-unkept table-recovery`"),
				shapes.Optional("RecoveryPeriodInDays", shapes.Integer(1, maxDays), noEffect)), "")),
		Errors: []string{codeTableNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			in := c.Inner("PointInTimeRecoverySpecification")
			return c.continuousBackups(c.alter(ctx, func(t *store.Table) error {
				if !in.Bool("PointInTimeRecoveryEnabled") {
					t.Unkept.RecoveryDays = 0
					return nil
				}
				t.Unkept.RecoveryDays = in.Int("RecoveryPeriodInDays", maxDays)
				return c.session.Accept(ctx, unkept.TableRecovery, TableARN(c.Caller.Realm, t.Name))
			}))
		}),
	}
}

func (s service) describeContinuousBackups() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeContinuousBackups", Doc: "Returns the setting of point-in-time recovery, without any restorable time.",
		Input:  shapes.Structure("DescribeContinuousBackupsInput", tableMember),
		Errors: []string{codeTableNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) { return c.continuousBackups(c.describe(ctx)) }),
	}
}

func (c call) continuousBackups(t *store.Table, err error) (shape.Reply, error) {
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, &awsapi.Error{Code: codeTableNotFound, Message: "Table not found: " + c.Text("TableName")}
	}
	return func(o shape.Out) {
		status, days := statusDisabled, t.Unkept.RecoveryDays
		if days > 0 {
			status = "ENABLED"
		}
		o.Struct("ContinuousBackupsDescription", func(o shape.Out) {
			o.Text("ContinuousBackupsStatus", status)
			o.Struct("PointInTimeRecoveryDescription", func(o shape.Out) {
				o.Text("PointInTimeRecoveryStatus", status)
				if days > 0 {
					o.Int("RecoveryPeriodInDays", days)
				}
			})
		})
	}, err
}
