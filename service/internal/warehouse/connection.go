package warehouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

const (
	// maxRowBytes bounds each message from the server. A larger one is rejected by its header, before it is read.
	maxRowBytes   = 8 << 20
	cancelTimeout = 5 * time.Second

	// settings are Redshift's defaults, and what the lexer and the formatting of values rely on.
	settings = `SET TimeZone = 'UTC'; SET DateStyle = 'ISO, MDY'; SET standard_conforming_strings = on; SET bytea_output = hex;
		SET extra_float_digits = 1; SET client_min_messages = error; SET tcp_keepalives_idle = 30; SET statement_timeout = %d`
)

// connection is a session of PostgreSQL. It is never reused, so no script sees the state of another.
type connection struct {
	*pgconn.PgConn
	busy bool // a statement may still be running on the server
}

func connect(ctx context.Context, cfg *Config, server warehouses.Server) (*connection, error) {
	sslMode := "verify-full"
	if server.Host == "localhost" || net.ParseIP(server.Host).IsLoopback() {
		sslMode = "prefer"
	}
	to := postgres.Server{
		At:    definition.Database{Address: net.JoinHostPort(server.Host, server.Port), Name: server.Login.Database, TLS: cmp.Or(server.SSLMode, sslMode)},
		Login: func() (string, string, error) { return server.Login.User, server.Login.Password, nil },
		Dial:  new(net.Dialer).DialContext,
	}
	conn, err := to.Connect(ctx)
	if err != nil {
		return nil, invalid("cannot connect to warehouse %s; check its address, login and sslmode in --warehouses: %s", server.Name, describe(cmp.Or(errors.Unwrap(err), err)))
	}
	conn.Frontend().SetMaxBodyLen(maxRowBytes)
	c := &connection{PgConn: conn}
	// The server's timeout ends the statement of a node that has died. It is later than the node's own.
	if err := c.exec(ctx, fmt.Sprintf(settings, min((cfg.Timeout+cancelTimeout).Milliseconds(), math.MaxInt32))); err != nil {
		c.close(ctx)
		return nil, err
	}
	// This ends it sooner, and also one that catches its cancellation. Not every platform has the setting.
	_ = c.exec(ctx, "SET client_connection_check_interval = '1s'")
	return c, nil
}

// close stops a running statement and rolls back what has not been committed.
func (c *connection) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	if c.busy && !c.IsClosed() { // pgconn cancels by itself when it gives up a connection
		_ = c.CancelRequest(ctx)
	}
	if !c.busy {
		_ = c.Close(ctx)
	}
	_ = c.Conn().Close() // without reading the rest of a result
	if c.IsClosed() {
		select {
		case <-c.CleanupDone():
		case <-ctx.Done():
		}
	}
}

func (c *connection) inTransaction() bool { return c.TxStatus() != 'I' }

// exec runs statements of ours. Users' SQL goes through the extended protocol, which takes only one statement.
func (c *connection) exec(ctx context.Context, statements string) error {
	return c.Exec(ctx, statements).Close()
}

// queryRow returns the first row of a query, with "" for NULL.
func (c *connection) queryRow(ctx context.Context, columns int, query string, parameters ...string) (row []string, err error) {
	result := c.ExecParams(ctx, query, lists.Map(parameters, func(p string) []byte { return []byte(p) }), nil, nil, nil)
	if result.NextRow() {
		row = lists.Map(result.Values(), func(v []byte) string { return string(v) })
	}
	if _, err = result.Close(); err == nil && len(row) != columns {
		err = errors.New("the warehouse sent an unexpected result")
	}
	return row, err
}
