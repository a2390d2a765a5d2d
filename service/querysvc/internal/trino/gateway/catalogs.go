package gateway

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/stream"
)

// Connector is one of Trino's connectors.
type Connector string

// The connectors that tables need.
const (
	Hive    Connector = "hive"
	Iceberg Connector = "iceberg"
)

// Every cache that outlives a statement must be off, because the next statement has another caller.
const (
	commonProperties = `fs.native-s3.enabled=true fs.hadoop.enabled=false fs.cache.enabled=false
		s3.path-style-access=true s3.region=us-east-1 s3.socket-read-timeout=10m s3.max-error-retries=10
		hive.metastore.glue.region=us-east-1 hive.metastore.glue.max-error-retries=5`
	hiveProperties = `hive.metastore=glue hive.metastore-cache-ttl=0s hive.metastore-stats-cache-ttl=0s
		hive.metastore.glue.partitions-segments=1 hive.split-loader-concurrency=16 hive.recursive-directories=true
		hive.partition-projection-enabled=true hive.ignore-absent-partitions=true
		hive.parquet.time-zone=UTC hive.orc.time-zone=UTC hive.rcfile.time-zone=UTC hive.ignore-corrupted-statistics=true
		hive.non-managed-table-writes-enabled=true hive.collect-column-statistics-on-write=false
		hive.temporary-staging-directory-enabled=false`
	icebergProperties = `iceberg.catalog.type=glue iceberg.metadata-cache.enabled=false iceberg.allowed-extra-properties=*`
)

// trinoCatalog is a catalog that this node has created. Creation is slow, so statements reuse them.
type trinoCatalog struct {
	name, secret string
	connector    Connector
	session      *Session  // nil while it is idle; guarded by Gateway.mu
	restsUntil   time.Time // it serves no request before
}

// prefix begins the names of this node's catalogs, including those from before a restart.
func (g *Gateway) prefix() string {
	sum := sha256.Sum256([]byte(g.cfg.NodeID + " " + g.cfg.Endpoint))
	return fmt.Sprintf("runnel_%x_", sum[:6])
}

// lend gives a session an idle catalog, or a new one.
func (g *Gateway) lend(ctx context.Context, s *Session, connector Connector) (*trinoCatalog, error) {
	c, isNew := g.reserve(s, connector)
	if !isNew {
		return c, nil
	}
	err := g.dropUnknown(ctx)
	if err == nil {
		_, err = g.cfg.Client.Run(ctx, trinoclient.Statement{SQL: c.definition(g.cfg.Endpoint)})
	}
	if err != nil {
		g.forget(func(other *trinoCatalog) bool { return other == c })
	}
	if e, ok := errors.AsType[*trinoclient.Error](err); ok && e.ErrorName != "SERVER_STARTING_UP" {
		err = stream.Errorf(stream.CodeUnavailable, "cannot create a catalog in Trino, which needs catalog.management=dynamic and the %s connector: %.1000s",
			connector, strings.ReplaceAll(e.Message, c.secret, "***"))
	}
	return c, err
}

func (g *Gateway) reserve(s *Session, connector Connector) (c *trinoCatalog, isNew bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.catalogs {
		if c.session == nil && c.connector == connector {
			c.session = s
			return c, false
		}
	}
	c = &trinoCatalog{name: g.prefix() + strings.ToLower(rand.Text()), secret: rand.Text(), connector: connector, session: s}
	g.catalogs[c.name] = c
	return c, true
}

func (c *trinoCatalog) definition(endpoint string) string {
	endpoint = strings.TrimSuffix(endpoint, "/") + Path + c.name
	own := map[Connector]string{Hive: hiveProperties, Iceberg: icebergProperties}[c.connector]
	properties := slices.Concat(strings.Fields(commonProperties), strings.Fields(own), []string{
		"s3.endpoint=" + endpoint, "s3.aws-access-key=trino", "s3.aws-secret-key=" + c.secret,
		"hive.metastore.glue.endpoint-url=" + endpoint, "hive.metastore.glue.aws-access-key=trino", "hive.metastore.glue.aws-secret-key=" + c.secret,
	})
	for i, property := range properties {
		name, value, _ := strings.Cut(property, "=")
		properties[i] = trinoclient.Identifier(name) + " = " + trinoclient.Literal(value)
	}
	return fmt.Sprintf("CREATE CATALOG %s USING %s WITH (%s)", c.name, c.connector, strings.Join(properties, ", "))
}

// forget makes catalogs useless at once. The next dropUnknown removes them from Trino.
func (g *Gateway) forget(matches func(*trinoCatalog) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.catalogs, func(_ string, c *trinoCatalog) bool { return matches(c) })
}

func (g *Gateway) existing(ctx context.Context) ([]string, error) {
	return g.cfg.Client.Texts(ctx, "SHOW CATALOGS LIKE "+trinoclient.Literal(g.prefix()+"%"))
}

// Lost reports whether Trino lacks one of the catalogs, as it does after a restart. If so, no statement
// gets such a catalog again.
func (g *Gateway) Lost(ctx context.Context, catalogs []string) bool {
	existing, err := g.existing(ctx)
	lost := func(name string) bool { return err == nil && !slices.Contains(existing, name) }
	// A catalog that is lent may still be under construction.
	g.forget(func(c *trinoCatalog) bool {
		return lost(c.name) && (c.session == nil || slices.Contains(catalogs, c.name))
	})
	return slices.ContainsFunc(catalogs, lost)
}

func (g *Gateway) dropUnknown(ctx context.Context) error {
	names, err := g.existing(ctx)
	g.mu.Lock()
	names = slices.DeleteFunc(names, func(name string) bool { return g.catalogs[name] != nil })
	g.mu.Unlock()
	for i := 0; i < len(names) && err == nil; i++ {
		_, err = g.cfg.Client.Run(ctx, trinoclient.Statement{SQL: "DROP CATALOG IF EXISTS " + trinoclient.Identifier(names[i])})
	}
	return err
}

// Close drops the node's catalogs.
func (g *Gateway) Close(ctx context.Context) error {
	g.forget(func(*trinoCatalog) bool { return true })
	return g.dropUnknown(ctx)
}
