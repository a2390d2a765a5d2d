package warehouse

import (
	"context"
	"encoding/json"

	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
	"github.com/runnel-io/runnel/stream"
)

// superuserQuery finds a role of the login that reaches the server's machine. Before PostgreSQL 16, CREATEROLE can
// grant such a role.
const superuserQuery = `SELECT min(rolname::text) FROM pg_roles WHERE pg_has_role(session_user, oid, 'MEMBER') AND (
	rolsuper OR rolname IN ('pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files')
	OR rolcreaterole AND current_setting('server_version_num')::integer < 160000)`

// checkLogin keeps the right to query a warehouse from becoming a shell on its server, which may also be the node's.
func (s *session) checkLogin(ctx context.Context) error {
	if s.server.Login.AllowSuperuser {
		return nil
	}
	row, err := s.queryRow(ctx, 1, superuserQuery)
	if err == nil && row[0] != "" {
		return stream.Errorf(stream.CodeInvalidArgument, "the login of warehouse %s is a superuser or has similar rights, so scripts could run programs and read files "+
			"on its server; use an ordinary user in --warehouses, or add ?superuser=allow to the URL", s.server.Name)
	}
	return err
}

// volatileQuery finds a function that may have an effect. The exceptions are volatile only because their results vary.
const volatileQuery = `SELECT pg_catalog.min(proname::text) FROM pg_catalog.pg_proc
	WHERE proname IN (SELECT n::name FROM pg_catalog.json_array_elements_text($1) AS n) AND provolatile = 'v'
	AND prorettype NOT IN ('trigger'::regtype, 'tsm_handler'::regtype)
	AND NOT (pronamespace = 'pg_catalog'::regnamespace AND proname ~ '^(random(_normal)?|gen_random_uuid|clock_timestamp|timeofday|pg_sleep|pg_.*_size|pg_xact_commit_timestamp)$')`

// volatileCall returns the name of a function in a query that may have an effect, or "". A read-only transaction does
// not stop them all: they can end other sessions, change settings, run SQL from a string, or write through dblink.
func (s *session) volatileCall(ctx context.Context, translated string) (string, error) {
	query, err := redshiftsql.Source{Text: translated}.Parse()
	if err != nil {
		return "", err
	}
	calls := query.Calls()
	if len(calls) == 0 {
		return "", nil
	}
	names, err := json.Marshal(calls)
	if err != nil {
		return "", err
	}
	row, err := s.queryRow(ctx, 1, volatileQuery, string(names))
	if err != nil {
		return "", err
	}
	return row[0], nil
}
