package icebergtable

import (
	"strings"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/stream"
)

// needsWarehouse reports whether no role limits the objects that d writes. A table's metadata can name
// any object, so d must then stay in its warehouse, for which its creator's policies were checked.
func needsWarehouse(actor rolebind.Actor, d *definition.Definition) bool {
	_, bound := d.Roles[d.Role()]
	return actor.Env.Strict && !bound
}

// CheckRole rejects a delivery stream whose writes nothing would limit, or that would evade a Deny of its creator.
func CheckRole(creator *auth.Caller, actor rolebind.Actor, d *definition.Definition) error {
	if !needsWarehouse(actor, d) {
		return nil
	}
	warehouse, ok := strings.CutPrefix(d.Iceberg.Warehouse, "s3://")
	if !ok {
		return stream.Errorf(stream.CodeInvalidArgument, "An Iceberg destination needs a RoleARN that exists, "+
			"or a CatalogConfiguration.WarehouseLocation such as s3://BUCKET/FOLDER that contains its tables.")
	}
	owner := creator.AsOwner()
	authorize := func(action, resource string) error { return actor.Env.Guard.Authorize(&owner, action, resource) }
	return deny.Check(authorize, awsarn.S3+strings.TrimSuffix(warehouse, "/")+"/"+deny.AnyText, lake.ActionGet, lake.ActionDelete)
}

// RightsOf returns the rights of a delivery stream, for ForDelivery.
func RightsOf(actor rolebind.Actor, d *definition.Definition) deny.Authorize {
	warehouse, hasWarehouse := strings.CutPrefix(strings.TrimSuffix(d.Iceberg.Warehouse, "/")+"/", "s3://")
	return func(action, resource string) error {
		object, isObject := strings.CutPrefix(resource, awsarn.S3)
		if isObject && needsWarehouse(actor, d) && (!hasWarehouse || !strings.HasPrefix(object, warehouse)) {
			return stream.Errorf(stream.CodeAccessDenied, "s3://%s is outside the WarehouseLocation; change that, or use a role that exists", object)
		}
		return actor.Check(rolebind.Right{Role: d.Role(), Resource: resource, Actions: []string{action}})
	}
}
