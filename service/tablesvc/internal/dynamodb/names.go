package dynamodb

import (
	"context"
	"regexp"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	minNameLength = 3
	maxNameLength = 255
)

var (
	// Terraform builds ARNs without an account if it has skip_requesting_account_id.
	arnPattern = regexp.MustCompile(`^arn:[a-z-]+:([a-z]+):([a-z0-9-]+):(\d{12})?:([a-z]+)/([a-zA-Z0-9_.-]+)$`)

	errNoTable = &awsapi.Error{Code: awsapi.CodeResourceNotFound, Message: "Requested resource not found"}
)

func isName[T string | []byte](name T) bool {
	for i := range len(name) {
		switch c := name[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '.', c == '-':
		default:
			return false
		}
	}
	return len(name) > 0
}

// TableARN returns the canonical ARN of a table. Policies see only this spelling.
func TableARN(realm stream.Realm, name string) string {
	return awsarn.New("dynamodb", realm, "table/"+name)
}

func indexARN(tableARN, index string) string { return tableARN + "/index/" + index }

// nameInARN returns the name of a resource, which must be in the caller's account and region.
func nameInARN(realm stream.Realm, arn, service, kind string) (string, error) {
	parts := arnPattern.FindStringSubmatch(arn)
	switch {
	case parts == nil || parts[1] != service || parts[4] != kind:
		return "", awsapi.Validation("Invalid ARN: expected arn:aws:" + service + ":REGION:ACCOUNT:" + kind + "/NAME, not " + arn)
	case parts[3] != "" && parts[3] != realm.Account:
		return "", &awsapi.Error{Code: awsapi.CodeAccessDenied, Message: "The " + kind + " must be in the caller's account: " + arn}
	case parts[2] != realm.Region:
		return "", awsapi.Validation("The " + kind + " must be in the request's region, " + realm.Region + ": " + arn)
	}
	return parts[5], nil
}

// tableName returns the name of the table that a request gives by name or ARN.
func tableName(realm stream.Realm, name string) (_ string, err error) {
	if awsarn.Is(name) {
		if name, err = nameInARN(realm, name, "dynamodb", "table"); err != nil {
			return "", err
		}
	}
	var constraint string
	switch {
	case !isName(name):
		constraint = "Member must satisfy regular expression pattern: " + namePattern.Text
	case len(name) < minNameLength:
		constraint = "Member must have length greater than or equal to 3"
	case len(name) > maxNameLength:
		constraint = shape.TooLong(maxNameLength)
	default:
		return name, nil
	}
	return "", violation("'"+name+"'", "tableName", constraint)
}

// subject returns the name of the one table that a request is about.
func subject(r *awsapi.Request) (string, error) {
	if r.Shape.Index([]byte("ResourceArn")) >= 0 {
		return nameInARN(r.Caller.Realm, r.Text("ResourceArn"), "dynamodb", "table")
	}
	return tableName(r.Caller.Realm, r.Text("TableName"))
}

// tableResource is the access rule of an operation on one table or index.
func tableResource(r *awsapi.Request) (string, error) {
	name, err := subject(r)
	arn := TableARN(r.Caller.Realm, name)
	if index := member(r.Struct, "IndexName"); index.Set {
		arn = indexARN(arn, index.View())
	}
	return arn, err
}

// table returns the definition for an item operation on one table.
func (c call) table(ctx context.Context) (*store.Table, error) {
	name, err := subject(c.Request)
	if err != nil {
		return nil, err
	}
	return c.tableNamed(ctx, name)
}

// authorizedTable is the access rule of batches and transactions, which need a right for each table.
// They must obtain every table through it.
func (c call) authorizedTable(ctx context.Context, action, nameOrARN string) (*store.Table, error) {
	name, err := tableName(c.Caller.Realm, nameOrARN)
	if err != nil {
		return nil, err
	}
	if err := c.Authorize("dynamodb:"+action, TableARN(c.Caller.Realm, name)); err != nil {
		return nil, err
	}
	return c.tableNamed(ctx, name)
}

func (c call) tableNamed(ctx context.Context, name string) (*store.Table, error) {
	t, err := c.session.Table(ctx, name)
	if err != nil && stream.CodeOf(err) == stream.CodeNotFound {
		return nil, errNoTable
	}
	return t, err
}

// describe returns the current definition of the request's table.
func (c call) describe(ctx context.Context) (*store.Table, error) {
	name, err := subject(c.Request)
	if err != nil {
		return nil, err
	}
	return c.session.Describe(ctx, name)
}

// alter changes the definition of the request's table.
func (c call) alter(ctx context.Context, change func(*store.Table) error) (*store.Table, error) {
	name, err := subject(c.Request)
	if err != nil {
		return nil, err
	}
	return c.session.Alter(ctx, name, change)
}
