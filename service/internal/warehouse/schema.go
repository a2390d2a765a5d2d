package warehouse

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/delivery/copycommand"
)

//go:embed schema.sql
var schemaSQL string

const (
	schemaVersion = 2
	// schemaComment is followed by the version.
	schemaComment = "Redshift functions and system tables of Runnel, version "

	schemaQuery = `SELECT wanted, pg_get_userbyid(nspowner) = session_user, obj_description(oid, 'pg_namespace')
		FROM CAST('runnel_' || session_user AS name) AS wanted LEFT JOIN pg_namespace ON nspname = wanted`
)

// install creates or upgrades the login's schema, and returns its quoted name. Each login has its own, because
// a function's owner can run code with the rights of its callers.
func (c *connection) install(ctx context.Context) (string, error) {
	schema, missing, err := c.missingObjects(ctx)
	if missing == "" {
		return schema, err
	}
	err = c.exec(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL search_path = pg_catalog; SELECT pg_advisory_xact_lock(hashtext('runnel_' || session_user))")
	if err == nil {
		_, missing, err = c.missingObjects(ctx) // another script may have been first
	}
	if err == nil {
		err = c.exec(ctx, missing+"COMMIT")
	}
	if err != nil {
		_ = c.exec(ctx, "ROLLBACK") // if the connection is broken, the first statement reports it
		return "", fmt.Errorf("cannot create Redshift's functions and system tables (%s); they need PostgreSQL 14 or later, "+
			"and a login that owns the schema %s or has CREATE on the database", describe(err), schema)
	}
	return schema, nil
}

// missingObjects returns the statements that bring the schema up to date.
func (c *connection) missingObjects(ctx context.Context) (schema, statements string, err error) {
	row, err := c.queryRow(ctx, 3, schemaQuery)
	if err != nil {
		return "", "", err
	}
	schema = copycommand.Quote(row[0])
	version, _ := strconv.Atoi(strings.TrimPrefix(row[2], schemaComment))
	switch owned := row[1]; {
	case strings.ContainsAny(row[0], "'$%\n\r"): // the name appears in strings and a comment of schema.sql
		return "", "", errors.New("cannot create Redshift's functions for a login with ', $ or % in its name")
	case owned == "f":
		return "", "", fmt.Errorf("the schema %s is reserved for Redshift's functions, but belongs to another user; drop or rename it", schema)
	case version >= schemaVersion:
		return schema, "", nil
	case owned == "":
		statements = "CREATE SCHEMA @schema;"
	}
	statements += schemaSQL + fmt.Sprintf("COMMENT ON SCHEMA @schema IS '%s%d';", schemaComment, schemaVersion)
	return schema, strings.ReplaceAll(statements, "@schema", schema), nil
}
