package dynamodb

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

func (s service) createTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateTable", Doc: "Creates a table.",
		Notes: []string{"the response says `CREATING`, but the table is already active."},
		Input: shapes.Structure("CreateTableInput", append([]shape.Member{
			tableMember, keySchemaMember, shapes.Required("AttributeDefinitions", attributeDefinitions, "exactly the keys of the table and its indexes"),
			shapes.Optional(localIndexes.member, &shape.Shape{Kind: shape.List, Element: localIndex}, "at most 5"), shapes.Optional(globalIndexes.member, &shape.Shape{Kind: shape.List, Element: globalIndex}, "at most 20"),
			shapes.Optional("Tags", tagList, "needs `dynamodb:TagResource`"),
			shapes.Unsupported("ResourcePolicy", anyText), shapes.Unsupported("GlobalTableSourceArn", anyText), shapes.Unsupported("VectorIndexes", documents),
		}, settingsMembers...)...),
		Errors: []string{awsapi.CodeResourceInUse, awsapi.CodeLimitExceeded}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			t, err := c.parseTable()
			if err != nil {
				return nil, err
			}
			if len(t.Tags) > 0 {
				if err := c.Authorize("dynamodb:TagResource", TableARN(c.Caller.Realm, t.Name)); err != nil {
					return nil, err
				}
			}
			if err := c.setEncryption(ctx, t); err != nil {
				return nil, err
			}
			return c.description("TableDescription", t, statusCreating, nil), c.session.Create(ctx, t)
		}),
	}
}

func (c call) parseTable() (t *store.Table, err error) {
	t = &store.Table{}
	if t.Name, err = subject(c.Request); err != nil {
		return nil, err
	}
	defined, err := parseDefinitions(c.Struct)
	if err != nil {
		return nil, err
	}
	if c.Len("KeySchema") > len(defined) {
		return nil, awsapi.Validation("Invalid KeySchema: Some index key attribute have no definition")
	}
	if t.Key, err = defined.schema(c.Struct); err != nil {
		return nil, err
	}
	if err := setSettings(t, c.Struct); err != nil {
		return nil, err
	}
	for _, kind := range indexKinds {
		if c.Has(kind.member) && c.Len(kind.member) == 0 {
			return nil, invalidParameter("List of %s is empty", kind.member)
		}
		for _, in := range c.List(kind.member) {
			if err := kind.add(t, defined, in); err != nil {
				return nil, err
			}
		}
	}
	if used := definitionsOf(t); len(used) != len(defined) && len(t.Indexes) == 0 {
		return nil, invalidParameter("Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions")
	} else if len(used) != len(defined) {
		return nil, invalidParameter("Some AttributeDefinitions are not used. AttributeDefinitions: %s, keys used: %s", defined, used)
	}
	if err := c.addTags(t); err != nil {
		return nil, err
	}
	return t, checkBilling(t)
}

// measure returns the request's table and its sizes.
func (c call) measure(ctx context.Context) (*store.Table, map[string]store.Size, error) {
	t, err := c.describe(ctx)
	if err != nil {
		return nil, nil, err
	}
	sizes, err := c.session.Sizes(ctx, t)
	return t, sizes, err
}

func (s service) describeTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeTable", Doc: "Returns a table's definition and size.",
		Notes:  []string{"item counts and sizes are exact and current."},
		Input:  shapes.Structure("DescribeTableInput", tableMember),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			t, sizes, err := c.measure(ctx)
			if err != nil {
				return nil, err
			}
			return c.description("Table", t, statusActive, sizes), nil
		}),
	}
}

func (s service) updateTable() awsapi.Operation {
	indexUpdate := shapes.Structure("GlobalSecondaryIndexUpdate",
		shapes.Optional("Create", globalIndex, ""),
		shapes.Optional("Update", shapes.Structure("UpdateGlobalSecondaryIndexAction", append([]shape.Member{indexNameMember}, throughputMembers...)...), ""),
		shapes.Optional("Delete", shapes.Structure("DeleteGlobalSecondaryIndexAction", indexNameMember), ""))
	return awsapi.Operation{
		Name: "UpdateTable", Doc: "Changes a table's settings, or creates or deletes a global index.",
		Notes: []string{"changes take effect at once, except that a new index is `CREATING` until it holds the existing items."},
		Input: shapes.Structure("UpdateTableInput", append([]shape.Member{
			tableMember, shapes.Optional("AttributeDefinitions", attributeDefinitions, "the keys of a new index"),
			shapes.Optional("GlobalSecondaryIndexUpdates", &shape.Shape{Kind: shape.List, Element: indexUpdate}, "at most one may create or delete an index"),
			shapes.Unsupported("ReplicaUpdates", documents), shapes.Unsupported("MultiRegionConsistency", anyText),
			shapes.Unsupported("GlobalTableWitnessUpdates", documents), shapes.Unsupported("DisassociationProtectionEnabled", boolean),
			shapes.Unsupported("VectorIndexUpdates", documents),
		}, settingsMembers...)...),
		Errors: []string{awsapi.CodeResourceNotFound, awsapi.CodeLimitExceeded}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			if c.Len("GlobalSecondaryIndexUpdates") == 0 && !slices.ContainsFunc(settingsMembers, func(m shape.Member) bool { return c.Has(m.Name) }) {
				return nil, awsapi.Validation("At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates or SSESpecification or ReplicaUpdates is required")
			}
			_, sizes, err := c.measure(ctx)
			if err != nil {
				return nil, err
			}
			t, err := c.alter(ctx, func(t *store.Table) error {
				if err := c.updateDefinition(t); err != nil {
					return err
				}
				return c.setEncryption(ctx, t)
			})
			if err != nil {
				return nil, err
			}
			return c.description("TableDescription", t, statusActive, sizes), nil
		}),
	}
}

func (c call) updateDefinition(t *store.Table) error {
	defined, err := parseDefinitions(c.Struct)
	if err != nil {
		return err
	}
	for _, existing := range definitionsOf(t) {
		if a, found := defined.find(existing.Name); found && a != existing {
			return invalidParameter("Cannot change the type of key attribute %s from %s to %s", a.Name, existing.Type, a.Type)
		}
	}
	before := t.Throughput.Provisioned
	if err := setSettings(t, c.Struct); err != nil {
		return err
	}
	if c.Has("ProvisionedThroughput") && !t.OnDemand && t.Throughput.Provisioned == before && c.Len("GlobalSecondaryIndexUpdates") == 0 {
		return awsapi.Validation("The provisioned throughput for the table will not change. The requested value equals the current value.")
	}
	structural := 0
	for _, update := range c.List("GlobalSecondaryIndexUpdates") {
		if !update.Has("Update") {
			structural++
		}
		if structural > 1 {
			return &awsapi.Error{Code: awsapi.CodeLimitExceeded, Message: "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table"}
		}
	}
	for _, update := range c.List("GlobalSecondaryIndexUpdates") {
		if err := updateIndex(t, defined, update); err != nil {
			return err
		}
	}
	return checkBilling(t)
}

func updateIndex(t *store.Table, defined definitions, update shape.Struct) error {
	action := only(update)
	if action == "" {
		return invalidParameter("A GlobalSecondaryIndexUpdate must contain exactly one of Update, Create and Delete")
	}
	in := update.Inner(action)
	switch x := t.Index(in.Text("IndexName")); {
	case action == "Create" && x != nil:
		return awsapi.Validation("Attempting to create an index which already exists")
	case action == "Create":
		return globalIndexes.add(t, defined, in)
	case x == nil || x.Local:
		return &awsapi.Error{Code: awsapi.CodeResourceNotFound, Message: "Requested resource not found: Index " + in.Text("IndexName") + " for table " + t.Name}
	case action == "Update":
		setThroughput(&x.Throughput, in)
	default:
		t.Indexes = slices.DeleteFunc(t.Indexes, func(other *store.Index) bool { return other == x })
	}
	return nil
}

func (s service) deleteTable() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeleteTable", Doc: "Deletes a table and its items, unless it has deletion protection.",
		Notes:  []string{"the response says `DELETING`, but the table is already gone."},
		Input:  shapes.Structure("DeleteTableInput", tableMember),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			t, sizes, err := c.measure(ctx)
			if err != nil {
				return nil, err
			}
			if t, err = c.session.Drop(ctx, t.Name); err != nil {
				return nil, err
			}
			return c.description("TableDescription", t, statusDeleting, sizes), nil
		}),
	}
}

func (s service) listTables() awsapi.Operation {
	const maxNames = 100
	return awsapi.Operation{
		Name: "ListTables", Doc: "Returns table names in ascending order.",
		Input: shapes.Structure("ListTablesInput",
			shapes.Optional("ExclusiveStartTableName", plainName, "the previous page's LastEvaluatedTableName"), shapes.Optional("Limit", shapes.Integer(1, maxNames), "")),
		Resource: awsapi.WholeAccount,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			names, more, err := c.session.List(ctx, c.Text("ExclusiveStartTableName"), int(c.Int("Limit", maxNames)))
			return func(o shape.Out) {
				o.Texts("TableNames", names...)
				if more {
					o.Text("LastEvaluatedTableName", names[len(names)-1])
				}
			}, err
		}),
	}
}
