package resourcetypes

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
)

const (
	redshiftPort = "5439"
	noWarehouse  = "no PostgreSQL server stands for this cluster; start the nodes with --warehouses default=postgres://HOST:PORT"
)

// redshiftCluster only hands out the address of the operator's server. It never connects to it.
func redshiftCluster() kind {
	return kind{
		support: provider.External,
		unavailable: func(cfg *settings) string {
			if len(cfg.warehouses) == 0 {
				return noWarehouse
			}
			return ""
		},
		properties: `ClusterIdentifier DBName! MasterUsername! MasterUserPassword ClusterType NodeType NumberOfNodes:int Port:int
			AllowVersionUpgrade:bool AquaConfigurationStatus AvailabilityZone AvailabilityZoneRelocation:bool Classic:bool
			ClusterParameterGroupName ClusterSecurityGroups[] ClusterSubnetGroupName ClusterVersion ElasticIp EnhancedVpcRouting:bool
			IamRoles[] MaintenanceTrackName PreferredMaintenanceWindow PubliclyAccessible:bool VpcSecurityGroupIds[]
			-ManageMasterPassword -SnapshotIdentifier -SnapshotClusterIdentifier -OwnerAccount` + tagList,
		inert: "Encrypted KmsKeyId AutomatedSnapshotRetentionPeriod ManualSnapshotRetentionPeriod LoggingProperties MultiAZ",
		name:  naming{path: "ClusterIdentifier", maxLength: 63, lower: true}, attributes: "Endpoint.Address Endpoint.Port Id=name",
		check: func(c *checker) {
			_, served := c.warehouses.For(c.p.Text("ClusterIdentifier"))
			c.rejectIf(!served && len(c.warehouses) > 0 && c.p["ClusterIdentifier"] != provider.Unknown{}, "ClusterIdentifier", noWarehouse)
			c.report("DBName", "the stack creates no database and no user; both must exist on the operator's PostgreSQL server", false)
		},
		derive: func(s *step) object {
			server, ok := s.kind.cfg.warehouses.For(s.name)
			if !ok {
				s.fail(noWarehouse)
			}
			host := strings.TrimSuffix(net.JoinHostPort(server.Host, ""), ":") // templates put it into URLs
			return object{"Endpoint": object{"Address": host, "Port": server.Port}}
		},
	}
}

// warehouseURL adapts a JDBC URL that names a warehouse. Templates know nothing of the operator's sslmode, and
// many spell out Redshift's port instead of reading Endpoint.Port.
func warehouseURL(s *step, jdbc string) string {
	u, err := url.Parse(strings.TrimPrefix(jdbc, "jdbc:"))
	if err != nil {
		return jdbc
	}
	servers := slices.DeleteFunc(slices.Clone(s.kind.cfg.warehouses), func(w warehouses.Server) bool { return w.Host != u.Hostname() })
	for _, server := range servers {
		if server.Port == u.Port() || u.Port() == redshiftPort && len(servers) == 1 {
			if u.Host = net.JoinHostPort(server.Host, server.Port); u.RawQuery == "" && server.SSLMode != "" {
				u.RawQuery = "sslmode=" + server.SSLMode
			}
			return "jdbc:" + u.String()
		}
	}
	return jdbc
}
