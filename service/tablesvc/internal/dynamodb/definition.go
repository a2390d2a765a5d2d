package dynamodb

import (
	"cmp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

// This file reads the parts of a table's definition that CreateTable and UpdateTable share.

const (
	billingOnDemand        = "PAY_PER_REQUEST"
	maxProjectedAttributes = 100 // over all indexes of a table
	noEffect               = "stored and reported, but has no effect"
)

var (
	long     = &shape.Shape{Kind: shape.Long}
	positive = &shape.Shape{Kind: shape.Long, Bounds: shape.AtLeast(1)}

	attributeDefinitions = &shape.Shape{Kind: shape.List, Element: shapes.Structure("AttributeDefinition",
		shapes.Required("AttributeName", keyName, ""), shapes.Required("AttributeType", shapes.Enum("B", "N", "S"), ""))}
	keySchemaMember = shapes.Required("KeySchema", shapes.List(shapes.Structure("KeySchemaElement",
		shapes.Required("AttributeName", keyName, ""), shapes.Required("KeyType", shapes.Enum("HASH", "RANGE"), "")), 1, 2), "the hash key, then the sort key")
	indexNameMember       = shapes.Required("IndexName", plainName, "")
	indexProjectionMember = shapes.Required("Projection", shapes.Structure("Projection",
		shapes.Optional("ProjectionType", shapes.Enum(store.ProjectAll, store.ProjectInclude, store.ProjectKeys), ""),
		shapes.Optional("NonKeyAttributes", shapes.List(keyName, 1, 20), "for INCLUDE")), "")

	throughputMembers = []shape.Member{
		shapes.Optional("ProvisionedThroughput", shapes.Structure("ProvisionedThroughput",
			shapes.Required("ReadCapacityUnits", positive, ""), shapes.Required("WriteCapacityUnits", positive, "")), noEffect),
		shapes.Optional("OnDemandThroughput", shapes.Structure("OnDemandThroughput",
			shapes.Optional("MaxReadRequestUnits", long, ""), shapes.Optional("MaxWriteRequestUnits", long, "")), noEffect),
		shapes.Optional("WarmThroughput", shapes.Structure("WarmThroughput",
			shapes.Optional("ReadUnitsPerSecond", long, ""), shapes.Optional("WriteUnitsPerSecond", long, "")), noEffect),
	}
	settingsMembers = append([]shape.Member{
		shapes.Optional("DeletionProtectionEnabled", boolean, ""),
		shapes.Optional("BillingMode", shapes.Enum("PROVISIONED", billingOnDemand), noEffect),
		shapes.Optional("TableClass", shapes.Enum("STANDARD", "STANDARD_INFREQUENT_ACCESS"), noEffect),
		shapes.Optional("StreamSpecification", shapes.Structure("StreamSpecification", shapes.Required("StreamEnabled", boolean, "must be false")), ""),
		encryptionMember,
		shapes.Unsupported("GlobalTableSettingsReplicationMode", anyText),
	}, throughputMembers...)

	localIndex  = shapes.Structure("LocalSecondaryIndex", indexNameMember, keySchemaMember, indexProjectionMember)
	globalIndex = shapes.Structure("GlobalSecondaryIndex", slices.Concat(localIndex.Members, throughputMembers)...)
)

// indexKind is local or global.
type indexKind struct {
	member string
	local  bool
	limit  int
}

var (
	localIndexes  = indexKind{"LocalSecondaryIndexes", true, 5}
	globalIndexes = indexKind{"GlobalSecondaryIndexes", false, 20}
	indexKinds    = []indexKind{localIndexes, globalIndexes}
)

func (k indexKind) of(t *store.Table) []*store.Index {
	return slices.DeleteFunc(slices.Clone(t.Indexes), func(x *store.Index) bool { return x.Local != k.local })
}

// definitions are a table's or request's AttributeDefinitions.
type definitions []store.Attribute

func parseDefinitions(in shape.Struct) (all definitions, err error) {
	const limit = 100 // twice what a table with all its indexes can use
	if in.Len("AttributeDefinitions") > limit {
		return nil, invalidParameter("AttributeDefinitions has more than %d elements", limit)
	}
	for _, d := range in.List("AttributeDefinitions") {
		a := store.Attribute{Name: d.Text("AttributeName"), Type: d.Text("AttributeType")}
		if _, found := all.find(a.Name); found {
			return nil, invalidParameter("Duplicate AttributeName in AttributeDefinitions: %s", a.Name)
		}
		all = append(all, a)
	}
	return all, nil
}

// definitionsOf returns the key attributes of a table and its indexes, ordered by name.
func definitionsOf(t *store.Table) definitions {
	all := t.Key.Attributes()
	for _, x := range t.Indexes {
		all = append(all, x.Key.Attributes()...)
	}
	sorting.Sort(all, func(a, b store.Attribute) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Compact(all)
}

func (d definitions) find(name string) (store.Attribute, bool) {
	for _, a := range d {
		if a.Name == name {
			return a, true
		}
	}
	return store.Attribute{Name: name}, false
}

func (d definitions) String() string {
	names := lists.Map(d, func(a store.Attribute) string { return a.Name })
	return "[" + strings.Join(names, ", ") + "]"
}

// schema returns the KeySchema of a table or index.
func (d definitions) schema(in shape.Struct) (s store.Schema, err error) {
	defined := true
	for i, element := range in.List("KeySchema") {
		a, found := d.find(element.Text("AttributeName"))
		defined = defined && found
		switch isHash := element.Text("KeyType") == "HASH"; {
		case i == 0 && !isHash:
			return s, awsapi.Validation("Invalid KeySchema: The first KeySchemaElement is not a HASH key type")
		case i == 0:
			s.Hash = a
		case isHash:
			return s, awsapi.Validation("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type")
		case a == s.Hash:
			return s, awsapi.Validation("Both the Hash Key and the Range Key element in the KeySchema have the same name")
		default:
			s.Sort = a
		}
	}
	if !defined {
		return s, invalidParameter("Some index key attributes are not defined in AttributeDefinitions. Keys: %s, AttributeDefinitions: %s", definitions(s.Attributes()), d)
	}
	return s, nil
}

// add adds the index that in describes to a table.
func (k indexKind) add(t *store.Table, defined definitions, in shape.Struct) (err error) {
	projection := in.Inner("Projection")
	x := &store.Index{
		Name: in.Text("IndexName"), Local: k.local,
		Projection: projection.Text("ProjectionType"), Included: shapes.Texts(projection.Get("NonKeyAttributes")),
	}
	if x.Key, err = defined.schema(in); err != nil {
		return err
	}
	projected := len(x.Included)
	for _, other := range t.Indexes {
		projected += len(other.Included)
	}
	switch {
	case t.Index(x.Name) != nil:
		return invalidParameter("Duplicate index name: %s", x.Name)
	case len(k.of(t)) == k.limit:
		return invalidParameter("Number of %s exceeds per-table limit of %d", k.member, k.limit)
	case x.Projection == "":
		return invalidParameter("Unknown ProjectionType: null")
	case x.Projection != store.ProjectInclude && x.Included != nil:
		return invalidParameter("ProjectionType is %s, but NonKeyAttributes is specified", x.Projection)
	case x.Projection == store.ProjectInclude && x.Included == nil:
		return invalidParameter("ProjectionType is INCLUDE, but NonKeyAttributes is not specified")
	case len(slices.Compact(slices.Sorted(slices.Values(x.Included)))) < len(x.Included):
		return invalidParameter("Duplicate element in NonKeyAttributes of index %s", x.Name)
	case projected > maxProjectedAttributes:
		return invalidParameter("Number of projected attributes in all indexes exceeds limit of %d", maxProjectedAttributes)
	}
	t.Indexes = append(t.Indexes, x)
	if k.local {
		return checkLocalIndex(t, x)
	}
	setThroughput(&x.Throughput, in)
	return nil
}

func checkLocalIndex(t *store.Table, x *store.Index) error {
	switch {
	case t.Key.Sort.Name == "":
		return invalidParameter("Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex")
	case x.Key.Sort.Name == "":
		return invalidParameter("Index KeySchema does not have a range key for index: %s", x.Name)
	case x.Key.Hash != t.Key.Hash:
		return invalidParameter("Index KeySchema does not have the same leading hash key as table KeySchema for index: %s. index hash key: %s, table hash key: %s",
			x.Name, x.Key.Hash.Name, t.Key.Hash.Name)
	}
	return nil
}

// setThroughput applies the throughputMembers that in has.
func setThroughput(t *store.Throughput, in shape.Struct) {
	for i, units := range []*store.Units{&t.Provisioned, &t.Max, &t.Warm} {
		given := in.Inner(throughputMembers[i].Name)
		read, write := given.Shape.Members[0].Name, given.Shape.Members[1].Name
		*units = store.Units{Read: given.Int(read, units.Read), Write: given.Int(write, units.Write)}
	}
}

// setSettings applies the settingsMembers that in has, except for encryptionMember.
func setSettings(t *store.Table, in shape.Struct) error {
	if in.Inner("StreamSpecification").Bool("StreamEnabled") {
		return attr.Invalidf("Runnel does not support DynamoDB Streams (StreamSpecification). Send changes to a Kinesis stream with EnableKinesisStreamingDestination.")
	}
	shapes.ReadBool(in, "DeletionProtectionEnabled", &t.Protected)
	if in.Has("BillingMode") {
		t.OnDemand = in.Text("BillingMode") == billingOnDemand
	}
	if t.OnDemand {
		t.Throughput.Provisioned = store.Units{}
		for _, x := range t.Indexes {
			x.Throughput.Provisioned = store.Units{}
		}
	}
	t.Class = cmp.Or(in.Text("TableClass"), t.Class)
	setThroughput(&t.Throughput, in)
	return nil
}

// checkBilling returns an error unless the provisioned throughput fits the billing mode.
func checkBilling(t *store.Table) error {
	switch provisioned := t.Throughput.Provisioned.Read > 0; {
	case t.OnDemand && provisioned:
		return invalidParameter("Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST")
	case !t.OnDemand && !provisioned:
		return invalidParameter("ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED")
	}
	for _, x := range globalIndexes.of(t) {
		switch provisioned := x.Throughput.Provisioned.Read > 0; {
		case t.OnDemand && provisioned:
			return invalidParameter("ProvisionedThroughput should not be specified for index: %s when BillingMode is PAY_PER_REQUEST", x.Name)
		case !t.OnDemand && !provisioned:
			return invalidParameter("ProvisionedThroughput must be specified for index: %s", x.Name)
		}
	}
	return nil
}
