-- Redshift's functions and system tables; see docs/internals/formats/warehouse.md. @schema stands for the schema's quoted name.
-- Users' views and defaults depend on these objects, so a later version may replace them but not drop them.

GRANT USAGE ON SCHEMA @schema TO PUBLIC;

CREATE OR REPLACE FUNCTION @schema.getdate() RETURNS timestamp LANGUAGE sql STABLE PARALLEL SAFE
AS $$ SELECT date_trunc('second', statement_timestamp()::timestamp) $$;

CREATE OR REPLACE FUNCTION @schema.moment(text) RETURNS timestamp LANGUAGE sql STABLE PARALLEL SAFE AS 'SELECT $1::timestamp';
CREATE OR REPLACE FUNCTION @schema.moment(timestamptz) RETURNS timestamp LANGUAGE sql STABLE PARALLEL SAFE AS 'SELECT $1::timestamp';
CREATE OR REPLACE FUNCTION @schema.moment(date) RETURNS timestamp LANGUAGE sql IMMUTABLE PARALLEL SAFE AS 'SELECT $1::timestamp';
CREATE OR REPLACE FUNCTION @schema.moment(timestamp) RETURNS timestamp LANGUAGE sql IMMUTABLE PARALLEL SAFE AS 'SELECT $1';
CREATE OR REPLACE FUNCTION @schema.moment(time) RETURNS time LANGUAGE sql IMMUTABLE PARALLEL SAFE AS 'SELECT $1';
CREATE OR REPLACE FUNCTION @schema.moment(timetz) RETURNS timetz LANGUAGE sql IMMUTABLE PARALLEL SAFE AS 'SELECT $1';

-- The part is a constant, so the planner calls these two functions once, and reduces each CASE to one branch.
CREATE OR REPLACE FUNCTION @schema.unit(part text) RETURNS interval LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $$ SELECT (CASE part WHEN 'quarter' THEN '3 months' ELSE '1 ' || part END)::interval $$;

CREATE OR REPLACE FUNCTION @schema.time_part(part text) RETURNS text LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE AS $$
BEGIN
    IF @schema.unit(part) > interval '1 hour' THEN
        RAISE 'a time of day has no date part "%"', part USING ERRCODE = 'invalid_parameter_value';
    END IF;
    RETURN part;
END $$;

-- DATEDIFF counts the boundaries between two times. A week begins on Sunday.
CREATE OR REPLACE FUNCTION @schema.date_diff(part text, a timestamp, b timestamp) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
SELECT CASE
    WHEN part IN ('millennium', 'century', 'decade', 'year') THEN (date_part(part, b) - date_part(part, a))::bigint
    WHEN part IN ('quarter', 'month') THEN
        ((date_part('year', b) - date_part('year', a)) * CASE part WHEN 'month' THEN 12 ELSE 4 END + date_part(part, b) - date_part(part, a))::bigint
    WHEN part = 'week' THEN (b::date - a::date - date_part('dow', b)::integer + date_part('dow', a)::integer) / 7
    WHEN part = 'day' THEN b::date - a::date
    ELSE (extract(epoch FROM date_trunc(part, b) - date_trunc(part, a)) / extract(epoch FROM @schema.unit(part)))::bigint
END $$;

CREATE OR REPLACE FUNCTION @schema.date_diff(part text, a time, b time) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $$ SELECT @schema.date_diff(@schema.time_part(part), date 'epoch' + a, date 'epoch' + b) $$;

CREATE OR REPLACE FUNCTION @schema.date_diff(part text, a timetz, b timetz) RETURNS bigint LANGUAGE sql STABLE PARALLEL SAFE
AS $$ SELECT @schema.date_diff(part, (a AT TIME ZONE 'UTC')::time, (b AT TIME ZONE 'UTC')::time) $$;

-- In Redshift, February 29 plus one year is March 1, but plus 12 months it is February 28.
CREATE OR REPLACE FUNCTION @schema.date_add(part text, n bigint, t timestamp) RETURNS timestamp LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
SELECT CASE
    WHEN part IN ('millennium', 'century', 'decade', 'year') THEN date_trunc('month', t) + n * @schema.unit(part) + (t - date_trunc('month', t))
    ELSE t + n * @schema.unit(part)
END $$;

CREATE OR REPLACE FUNCTION @schema.date_add(part text, n bigint, t time) RETURNS time LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $$ SELECT t + n * @schema.unit(@schema.time_part(part)) $$;

CREATE OR REPLACE FUNCTION @schema.date_add(part text, n bigint, t timetz) RETURNS timetz LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $$ SELECT t + n * @schema.unit(@schema.time_part(part)) $$;

-- MEDIAN is an ordinary aggregate, because percentile_cont has no window form and converts decimals to floats.
DO $do$
DECLARE
    m record;
BEGIN
    FOR m IN SELECT * FROM (VALUES
        ('int2', 'numeric', '(low::numeric + high) * 0.5'),
        ('int4', 'numeric', '(low::numeric + high) * 0.5'),
        ('int8', 'numeric', '(low::numeric + high) * 0.5'),
        ('numeric', 'numeric', 'low + trim_scale((high - low) * 0.5)'),
        ('float8', 'float8', 'low / 2 + high / 2'),
        ('date', 'date', 'low + (high - low) / 2'),
        ('timestamp', 'timestamp', 'low + (high - low) / 2'),
        ('timestamptz', 'timestamptz', $$(low AT TIME ZONE 'UTC' + (high - low) / 2) AT TIME ZONE 'UTC'$$)
    ) AS medians (input, output, middle) LOOP
        EXECUTE format($f$
            CREATE OR REPLACE FUNCTION @schema.median_of(%1$s[]) RETURNS %2$s LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
                SELECT %3$s FROM (
                    SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY v) AS low, percentile_disc(0.5) WITHIN GROUP (ORDER BY v DESC) AS high
                    FROM unnest($1) AS v) AS middle $$;
            CREATE OR REPLACE AGGREGATE @schema.median(%1$s) (SFUNC = array_append, STYPE = %1$s[], FINALFUNC = @schema.median_of, PARALLEL = SAFE)
        $f$, m.input, m.output, m.middle);
    END LOOP;
END $do$;

CREATE OR REPLACE FUNCTION @schema.pg_last_copy_id() RETURNS bigint LANGUAGE sql STABLE
AS $$ SELECT coalesce(nullif(current_setting('runnel.last_copy_id', true), '')::bigint, -1) $$;

CREATE OR REPLACE FUNCTION @schema.pg_last_copy_count() RETURNS bigint LANGUAGE sql STABLE
AS $$ SELECT coalesce(nullif(current_setting('runnel.last_copy_count', true), '')::bigint, 0) $$;

CREATE SEQUENCE IF NOT EXISTS @schema.loads;
GRANT USAGE ON SEQUENCE @schema.loads TO PUBLIC; -- for a COPY after SET ROLE

CREATE TABLE IF NOT EXISTS @schema.committed_work (id text PRIMARY KEY, began timestamptz NOT NULL);
CREATE INDEX IF NOT EXISTS committed_work_by_time ON @schema.committed_work (began);

CREATE TABLE IF NOT EXISTS @schema.stl_load_commits (
    userid bigint, query bigint, slice integer, name text, filename text, byte_offset integer, lines_scanned bigint,
    errors integer, curtime timestamp, status integer
);
CREATE INDEX IF NOT EXISTS stl_load_commits_by_time ON @schema.stl_load_commits (curtime);

CREATE TABLE IF NOT EXISTS @schema.stl_load_errors (
    userid bigint, slice integer, tbl bigint, starttime timestamp, session integer, query bigint, filename text,
    line_number bigint, colname text, type text, col_length text, position integer, raw_line text, raw_field_value text,
    err_code integer, err_reason text
);
CREATE INDEX IF NOT EXISTS stl_load_errors_by_time ON @schema.stl_load_errors (starttime);

CREATE OR REPLACE VIEW @schema.stl_loaderror_detail AS
SELECT userid, slice, session, query, filename, line_number, colname, raw_field_value AS value, type, col_length
FROM @schema.stl_load_errors;

-- PostgreSQL keeps no history of connections, so this has only the open ones.
CREATE OR REPLACE VIEW @schema.stl_connection_log AS
SELECT 'initiating session'::text AS event, backend_start AT TIME ZONE 'UTC' AS recordtime, coalesce(host(client_addr), '[local]') AS remotehost,
       client_port::text AS remoteport, pid, datname::text AS dbname, usename::text AS username, application_name
FROM pg_stat_activity WHERE client_port IS NOT NULL AND datname = current_database();

-- Delivery streams may log in as other users. Those can log the loads of the tables that they may write, but cannot read the log.
CREATE OR REPLACE FUNCTION @schema.record_load(target oid, load_id bigint, entries json) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    logged timestamp := statement_timestamp() AT TIME ZONE 'UTC';
    loader oid := (SELECT oid FROM pg_roles WHERE rolname = session_user);
BEGIN
    IF session_user <> current_user AND NOT EXISTS (
        SELECT FROM pg_class WHERE oid = target AND pg_get_userbyid(relowner) = current_user AND has_any_column_privilege(loader, oid, 'INSERT')
    ) THEN
        RAISE insufficient_privilege;
    END IF;
    load_id := coalesce(load_id, nextval('@schema.loads'));
    INSERT INTO @schema.stl_load_commits
    SELECT loader, load_id, 0, target::regclass, filename, 0, lines_scanned, errors, logged, 1
    FROM json_populate_recordset(NULL::@schema.stl_load_commits, entries->'commits');
    INSERT INTO @schema.stl_load_errors
    SELECT loader, 0, target, logged, pg_backend_pid(), load_id, filename, line_number, colname, typname,
           substring(format_type(atttypid, atttypmod) FROM '[(](.*)[)]'), NULL, raw_line, raw_field_value, err_code, err_reason
    FROM json_populate_recordset(NULL::@schema.stl_load_errors, entries->'errors')
    LEFT JOIN pg_attribute ON attrelid = target AND attname = colname
    LEFT JOIN pg_type t ON t.oid = atttypid;

    -- At stricter levels, two loads that expire the same entry would conflict.
    IF current_setting('transaction_isolation') = 'read committed' THEN
        DELETE FROM @schema.stl_load_commits WHERE ctid = ANY (ARRAY (
            SELECT ctid FROM @schema.stl_load_commits WHERE curtime < logged - interval '7 days' LIMIT 10000 FOR UPDATE SKIP LOCKED));
        DELETE FROM @schema.stl_load_errors WHERE ctid = ANY (ARRAY (
            SELECT ctid FROM @schema.stl_load_errors WHERE starttime < logged - interval '7 days' LIMIT 10000 FOR UPDATE SKIP LOCKED));
    END IF;
END $$;
