// Package rights says what a caller must be allowed, beside the operation itself, to change or
// inspect a delivery stream. The AWS protocol and gRPC both use it.
//
// Delivery runs with the rights of the nodes. A caller who controls a delivery stream can therefore
// read everything that it reads, and must be allowed to read that directly. What it writes must not
// be denied to the caller.
package rights

import (
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

// Caller is the sender of a request.
type Caller struct {
	Home stream.Realm // of the cluster
	// Authorize returns an error unless the caller may do an action with a resource, an ARN.
	Authorize func(action, resource string) error
}

// ReadSource returns an error unless the caller may read the source stream of d, if it has one.
func (c Caller) ReadSource(d *broker.Delivery) error {
	if d.OwnSource {
		return nil
	}
	return c.Authorize("kinesis:GetRecords", c.Home.ARN(d.Source))
}

// SeeRecords returns an error unless the caller may see the contents of d's records. No action
// reads records that were put directly, but a caller who may change their destination can get them.
func (c Caller) SeeRecords(d *broker.Delivery) error {
	if d.OwnSource {
		return c.Authorize("firehose:UpdateDestination", c.Home.DeliveryARN(d.Name))
	}
	return c.ReadSource(d)
}

// Update returns an error unless the caller may replace the definition of d by next. It looks at the
// whole of next, because members that an update leaves out stay in effect for the new destination.
func (c Caller) Update(d *broker.Delivery, next *definition.Definition) error {
	if err := c.ReadSource(d); err != nil {
		return err
	}
	if next.S3 != nil && next.S3.Conversion != nil {
		of, _ := c.Home.Split(d.Name)
		by := next.S3.Conversion
		if err := c.Authorize(Table(of, by.Database, by.Table, by.Version)); err != nil {
			return err
		}
	}
	if next.Channel != nil && next.Channel.Table != nil {
		of, registry, schema, err := catalog.ParseSchemaARN(next.Channel.Table.Schema)
		if err != nil {
			return err
		}
		return c.Authorize("glue:GetSchemaVersion", catalog.SchemaARN(of, registry, schema))
	}
	return c.sendSecret(d, next)
}

// Table returns the action and the resource for reading the columns of a version of a table.
func Table(of stream.Realm, database, table, version string) (action, resource string) {
	action = "glue:GetTable"
	if version != "" && version != catalog.Latest {
		action = "glue:GetTableVersions"
	}
	return action, catalog.ARN(of, database, table)
}

// sendSecret guards the operator's secret files. Choosing which one goes to which address needs the
// right to create delivery streams, also in an update.
func (c Caller) sendSecret(d *broker.Delivery, next *definition.Definition) error {
	old, err := definition.Decode(d.Definition)
	if err != nil {
		return err
	}
	if use := secretUseOf(next); use == (secretUse{}) || use == secretUseOf(old) {
		return nil
	}
	return c.Authorize("firehose:CreateDeliveryStream", c.Home.DeliveryARN(d.Name))
}

// secretUse is a secret file with the address that it is sent to.
type secretUse struct{ arn, address string }

func secretUseOf(d *definition.Definition) secretUse {
	switch {
	case d.HTTP != nil && d.HTTP.Kept.Enabled:
		return secretUse{d.HTTP.Kept.ARN, d.HTTP.URL}
	case d.Splunk != nil && d.Splunk.Kept.Enabled:
		return secretUse{d.Splunk.Kept.ARN, d.Splunk.URL}
	case d.Redshift != nil && d.Redshift.Kept.Enabled:
		return secretUse{d.Redshift.Kept.ARN, d.Redshift.URL}
	}
	return secretUse{}
}

// FunctionCheck returns an error unless authorize allows the functions that a definition names.
type FunctionCheck = func(name string, d *definition.Definition, authorize func(action, resource string) error) error

// UseFunctions applies check, which may be nil, to the delivery stream with the given full name.
func (c Caller) UseFunctions(check FunctionCheck, name string, d *definition.Definition) error {
	if check == nil {
		return nil
	}
	return check(name, d, c.Authorize)
}
