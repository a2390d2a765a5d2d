package dynamodb

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

const (
	statusCreating = "CREATING"
	statusActive   = "ACTIVE"
	statusDeleting = "DELETING"
	statusDisabled = "DISABLED"
)

// description returns a response whose one member is a TableDescription.
func (c call) description(member string, t *store.Table, status string, sizes map[string]store.Size) shape.Reply {
	d := tableDescription{t, TableARN(c.Caller.Realm, t.Name), keyARN(c.Caller.Realm, t), status, sizes}
	return func(o shape.Out) { o.Struct(member, d.write) }
}

type tableDescription struct {
	*store.Table
	arn, keyARN, status string
	sizes               map[string]store.Size
}

func (d tableDescription) write(o shape.Out) {
	o.Text("TableName", d.Name)
	o.Text("TableArn", d.arn)
	o.Text("TableId", d.ID.String())
	o.Text("TableStatus", d.status)
	o.Time("CreationDateTime", d.CreatedMs)
	o.Int("ItemCount", d.sizes[""].Items)
	o.Int("TableSizeBytes", d.sizes[""].Bytes)
	o.Bool("DeletionProtectionEnabled", d.Protected)
	writeSchema(o, d.Key)
	writeThroughput(o, d.Throughput)
	shapes.WriteList(o, "AttributeDefinitions", definitionsOf(d.Table), func(o shape.Out, a store.Attribute) {
		o.Text("AttributeName", a.Name)
		o.Text("AttributeType", a.Type)
	})
	if d.OnDemand {
		o.Struct("BillingModeSummary", func(o shape.Out) { o.Text("BillingMode", billingOnDemand) })
	}
	if d.Class != "" {
		o.Struct("TableClassSummary", func(o shape.Out) { o.Text("TableClass", d.Class) })
	}
	if d.keyARN != "" {
		o.Struct("SSEDescription", func(o shape.Out) {
			o.Text("Status", "ENABLED")
			o.Text("SSEType", encryptionKMS)
			o.Text("KMSMasterKeyArn", d.keyARN)
		})
	}
	for _, kind := range indexKinds {
		if indexes := kind.of(d.Table); len(indexes) > 0 {
			shapes.WriteList(o, kind.member, indexes, func(o shape.Out, x *store.Index) { d.writeIndex(o, x) })
		}
	}
}

func (d tableDescription) writeIndex(o shape.Out, x *store.Index) {
	o.Text("IndexName", x.Name)
	o.Text("IndexArn", indexARN(d.arn, x.Name))
	o.Int("ItemCount", d.sizes[x.Name].Items)
	o.Int("IndexSizeBytes", d.sizes[x.Name].Bytes)
	writeSchema(o, x.Key)
	o.Struct("Projection", func(o shape.Out) {
		o.Text("ProjectionType", x.Projection)
		if x.Included != nil {
			o.Texts("NonKeyAttributes", x.Included...)
		}
	})
	if x.Local {
		return
	}
	writeThroughput(o, x.Throughput)
	if x.Backfilling {
		o.Text("IndexStatus", statusCreating)
		o.Bool("Backfilling", true)
	} else {
		o.Text("IndexStatus", d.status)
	}
}

func writeSchema(o shape.Out, s store.Schema) {
	o.List("KeySchema", func(o shape.Out) {
		for i, a := range s.Attributes() {
			o.Item(func(o shape.Out) {
				o.Text("AttributeName", a.Name)
				o.Text("KeyType", [...]string{"HASH", "RANGE"}[i])
			})
		}
	})
}

func writeThroughput(o shape.Out, t store.Throughput) {
	o.Struct("ProvisionedThroughput", func(o shape.Out) {
		o.Int("ReadCapacityUnits", t.Provisioned.Read)
		o.Int("WriteCapacityUnits", t.Provisioned.Write)
		o.Int("NumberOfDecreasesToday", 0)
	})
	if t.Max != (store.Units{}) {
		o.Struct("OnDemandThroughput", func(o shape.Out) { writeUnits(o, t.Max, "MaxReadRequestUnits", "MaxWriteRequestUnits") })
	}
	// Terraform waits for this status, even if no warm throughput was requested.
	o.Struct("WarmThroughput", func(o shape.Out) {
		writeUnits(o, t.Warm, "ReadUnitsPerSecond", "WriteUnitsPerSecond")
		o.Text("Status", statusActive)
	})
}

func writeUnits(o shape.Out, u store.Units, read, write string) {
	if u.Read != 0 {
		o.Int(read, u.Read)
	}
	if u.Write != 0 {
		o.Int(write, u.Write)
	}
}
