package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/node/diagnosis"
)

const (
	fewFiles    = 10_000 // a file for each table of the store, and one for each connection
	fullPart    = 20     // one part in so many of the disk is kept free: puts are refused then
	fillingPart = 6      // a day to react, for most
)

// Unsound are the faults of settings that could not be read.
func Unsound(err error) []Finding {
	var faults config.Faults
	if !errors.As(err, &faults) {
		faults = config.Faults{err}
	}
	var f findings
	for _, fault := range faults {
		f.Add("settings", Fail, fault.Error(), `correct the setting; see "runnel server --help"`)
	}
	return f.Findings
}

// Configuration looks at the settings of a node, the files that they name, and the machine.
func Configuration(cfg *config.Server, m Machine) []Finding {
	var f findings
	f.machine(cfg, m)
	f.queries(cfg.Query.DuckDB, m)
	f.trino(cfg.Query.TrinoClient(), cfg.Auth == "strict")
	f.functions(cfg, m)
	f.jobs(cfg)
	f.certificates(cfg, m.Now())
	f.secrets(cfg)
	f.cluster(cfg)
	f.access(cfg)
	return f.Findings
}

func (f *findings) machine(cfg *config.Server, m Machine) {
	switch most, err := m.OpenFiles(); {
	case err != nil:
		f.Add("open files", Warn, err.Error(), "")
	case most < fewFiles:
		f.Add("open files", Warn, fmt.Sprintf("the limit is only %d open files", most), "raise it to 1048576 with systemd's LimitNOFILE or ulimit -n")
	default:
		f.Pass("open files", "the limit is %d", most)
	}
	dir, err := nearest(cfg.DataDir)
	if err != nil {
		f.Add("data directory", Fail, err.Error(), "choose another directory with --data-dir")
		return
	}
	f.disk(dir, m)
	const otherUser = "run this command as the node's user, or choose another directory with --data-dir"
	switch l, err := m.Sync(dir); {
	case err != nil:
		f.Add("disk sync", Fail, err.Error(), otherUser)
	case l.Median > diagnosis.SlowSync:
		f.Add("disk sync", Warn, fmt.Sprintf("%s: median %s, maximum %s", dir, short(l.Median), short(l.Worst)), "every put waits for a sync: use a dedicated local SSD")
	default:
		f.Pass("disk sync", "median %s, maximum %s", short(l.Median), short(l.Worst))
	}
}

func (f *findings) disk(dir string, m Machine) {
	switch name, err := m.FileSystem(dir); {
	case err != nil:
		f.Add("file system", Fail, err.Error(), "")
	case name == "tmpfs" || name == "ramfs":
		f.Add("file system", Fail, dir+" is in memory ("+name+"): a reboot loses all data", "set --data-dir to a directory on a disk")
	case name == "nfs" || name == "smb" || name == "fuse":
		f.Add("file system", Warn, dir+" is on "+name+", where a sync may not be durable", "use a local disk")
	case name == "overlay":
		f.Add("file system", Warn, dir+" is in a container's writable layer and is deleted with the container", "mount a volume there")
	case name == "":
		f.Pass("file system", "unknown type")
	default:
		f.Pass("file system", "%s", name)
	}
	free, total, err := m.Space(dir)
	if err != nil || total == 0 {
		f.Add("disk space", Warn, fmt.Sprintf("cannot read the free space of %s: %v", dir, err), "")
		return
	}
	seen := fmt.Sprintf("%.1f of %.1f GiB are free", float64(free)/(1<<30), float64(total)/(1<<30))
	switch {
	case free < total/fullPart:
		f.Add("disk space", Fail, seen+": puts are rejected", "free space or enlarge the disk: 5% is reserved")
	case free < total/fillingPart:
		f.Add("disk space", Warn, seen, "free space or enlarge the disk: puts are rejected when less than 5% is free")
	default:
		f.Pass("disk space", "%s", seen)
	}
}

func short(d time.Duration) string { return d.Round(10 * time.Microsecond).String() }

// cluster looks for settings of a cluster that do not fit each other.
func (f *findings) cluster(cfg *config.Server) {
	since := len(f.Findings)
	if n := cfg.Expect; n > 0 && n < cfg.Replication {
		odd := n - 1 + n%2 // --replication rejects even numbers
		f.Add("settings", Warn, fmt.Sprintf("--bootstrap-expect %d is less than the replication factor %d", n, cfg.Replication),
			fmt.Sprintf("bootstrap with %d nodes, or set --replication %d", cfg.Replication, odd))
	}
	if n := cfg.Expect; n > 0 && n%2 == 0 {
		f.Add("settings", Warn, fmt.Sprintf("--bootstrap-expect %d: an even number of nodes tolerates no more failures than one node fewer", n), "bootstrap the cluster with an odd number of nodes")
	}
	distant := false
	for _, at := range cfg.Join {
		distant = distant || !local(at)
	}
	for _, a := range []struct{ name, listen, advertise string }{
		{"peer", cfg.Peer, cfg.AdvertisePeer}, {"grpc", cfg.GRPC, cfg.AdvertiseGRPC},
	} {
		if at := reached(a.listen, a.advertise); distant && local(at) {
			f.Add("settings", Fail, fmt.Sprintf("--join lists other machines, but --%s is advertised as the loopback address %s", a.name, at),
				fmt.Sprintf("set --%s or --advertise-%s to an address that the other machines can reach", a.name, a.name))
		}
	}
	f.PassIfNone(since, "settings", "no conflicts")
}

// access is the checklist of a node that strangers may reach.
func (f *findings) access(cfg *config.Server) {
	since := len(f.Findings)
	switch {
	case cfg.PeerCA != "":
	case cfg.Auth == "strict":
		f.WarnOfOpenPeerPort(cfg.Peer)
	case !local(cfg.Peer):
		f.Add("access", Warn, "peer traffic is unencrypted, and any client that reaches "+cfg.Peer+" can act as a node", diagnosis.SetPeerTLS)
	}
	if !local(cfg.GRPC) && cfg.GRPCCert == "" {
		f.Add("access", Warn, "the gRPC API is served without TLS at "+cfg.GRPC, "set --grpc-tls-cert and --grpc-tls-key")
	}
	if !local(cfg.HTTP) && cfg.HTTPCert == "" {
		f.Add("access", Warn, "the AWS API is served without TLS at "+cfg.HTTP, "set --http-tls-cert and --http-tls-key")
	}
	if cfg.Auth != "strict" && !(local(cfg.GRPC) && local(cfg.HTTP)) {
		f.Add("access", Warn, "--auth "+cfg.Auth+": any client that reaches the node can read and write all data", `set --auth strict and create keys with "runnel key create"`)
	}
	if cfg.Auth == "strict" && cfg.AuditLog == "" {
		f.Add("access", Warn, "--auth strict without an audit log", "set --audit-log")
	}
	if cfg.Auth == "strict" && cfg.GRPCCert != "" && cfg.GRPCClientCA == "" {
		f.Add("access", Warn, "remote operators can authenticate only with access keys", "set --grpc-tls-client-ca to accept operator certificates")
	}
	if cfg.Pprof && !local(cfg.Admin) {
		f.Add("access", Warn, "--pprof exposes the node's memory to any client that reaches "+cfg.Admin, "turn off --pprof, or bind --admin to a loopback address")
	}
	f.PassIfNone(since, "access", "--auth %s", cfg.Auth)
}

// reached is the address that others are told.
func reached(listen, advertise string) string { return cmp.Or(advertise, listen) }

// local tells whether only this machine reaches an address.
func local(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}
