package doctor

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/runnel-io/runnel/internal/config"
)

const (
	fewFiles    = 10_000 // a file for each table of the store, and one for each connection
	slowSync    = 20 * time.Millisecond
	fullPart    = 20 // one part in so many of the disk is kept free: puts are refused then
	fillingPart = 6  // a day to react, for most
)

// Unsound are the faults of settings that could not be read.
func Unsound(err error) []Finding {
	var faults config.Faults
	if !errors.As(err, &faults) {
		faults = config.Faults{err}
	}
	var f findings
	for _, fault := range faults {
		f.add("settings", Fail, fault.Error(), `correct the setting; see "runnel server --help"`)
	}
	return f
}

// Configuration looks at the settings of a node, the files that they name, and the machine.
func Configuration(cfg *config.Server, m Machine) []Finding {
	var f findings
	f.machine(cfg, m)
	f.certificates(cfg, m.Now())
	f.secrets(cfg)
	f.cluster(cfg)
	f.access(cfg)
	return f
}

func (f *findings) machine(cfg *config.Server, m Machine) {
	switch most, err := m.OpenFiles(); {
	case err != nil:
		f.add("open files", Warn, err.Error(), "")
	case most < fewFiles:
		f.add("open files", Warn, fmt.Sprintf("the limit is only %d open files", most), "raise it to 1048576 with systemd's LimitNOFILE or ulimit -n")
	default:
		f.ok("open files", "the limit is %d", most)
	}
	dir, err := nearest(cfg.DataDir)
	if err != nil {
		f.add("data directory", Fail, err.Error(), "choose another directory with --data-dir")
		return
	}
	f.disk(dir, m)
	const otherUser = "run this command as the node's user, or choose another directory with --data-dir"
	switch l, err := m.Sync(dir); {
	case err != nil:
		f.add("disk sync", Fail, err.Error(), otherUser)
	case l.Median > slowSync:
		f.add("disk sync", Warn, fmt.Sprintf("%s: median %s, maximum %s", dir, short(l.Median), short(l.Worst)), "every put waits for a sync: use a dedicated local SSD")
	default:
		f.ok("disk sync", "median %s, maximum %s", short(l.Median), short(l.Worst))
	}
}

func (f *findings) disk(dir string, m Machine) {
	switch name, err := m.FileSystem(dir); {
	case err != nil:
		f.add("file system", Fail, err.Error(), "")
	case name == "tmpfs" || name == "ramfs":
		f.add("file system", Fail, dir+" is in memory ("+name+"): a reboot loses all data", "set --data-dir to a directory on a disk")
	case name == "nfs" || name == "smb" || name == "fuse":
		f.add("file system", Warn, dir+" is on "+name+", where a sync may not be durable", "use a local disk")
	case name == "overlay":
		f.add("file system", Warn, dir+" is in a container's writable layer and is deleted with the container", "mount a volume there")
	case name == "":
		f.ok("file system", "unknown type")
	default:
		f.ok("file system", "%s", name)
	}
	free, total, err := m.Space(dir)
	if err != nil || total == 0 {
		f.add("disk space", Warn, fmt.Sprintf("cannot read the free space of %s: %v", dir, err), "")
		return
	}
	seen := fmt.Sprintf("%.1f of %.1f GiB are free", float64(free)/(1<<30), float64(total)/(1<<30))
	switch {
	case free < total/fullPart:
		f.add("disk space", Fail, seen+": puts are rejected", "free space or enlarge the disk: 5% is reserved")
	case free < total/fillingPart:
		f.add("disk space", Warn, seen, "free space or enlarge the disk: puts are rejected when less than 5% is free")
	default:
		f.ok("disk space", "%s", seen)
	}
}

func short(d time.Duration) string { return d.Round(10 * time.Microsecond).String() }

// cluster looks for settings of a cluster that do not fit each other.
func (f *findings) cluster(cfg *config.Server) {
	since := len(*f)
	if n := cfg.Expect; n > 0 && n < cfg.Replication {
		f.add("settings", Warn, fmt.Sprintf("--bootstrap-expect %d is less than the replication factor %d", n, cfg.Replication),
			fmt.Sprintf("bootstrap with %d nodes, or set --replication %d", cfg.Replication, n))
	}
	if n := cfg.Expect; n > 0 && n%2 == 0 {
		f.add("settings", Warn, fmt.Sprintf("--bootstrap-expect %d: an even number of nodes tolerates no more failures than one node fewer", n), "bootstrap the cluster with an odd number of nodes")
	}
	distant := false
	for _, at := range cfg.Join {
		distant = distant || !local(at)
	}
	for _, a := range []struct{ name, listen, advertise string }{
		{"peer", cfg.Peer, cfg.AdvertisePeer}, {"grpc", cfg.GRPC, cfg.AdvertiseGRPC},
	} {
		if at := reached(a.listen, a.advertise); distant && local(at) {
			f.add("settings", Fail, fmt.Sprintf("--join lists other machines, but --%s is advertised as the loopback address %s", a.name, at),
				fmt.Sprintf("set --%s or --advertise-%s to an address that the other machines can reach", a.name, a.name))
		}
	}
	f.sound(since, "settings", "no conflicts")
}

const setPeerTLS = `set --peer-ca, --peer-cert and --peer-key on every node; "runnel cert cluster" creates the files`

// strictWithoutPeerTLS warns even for a loopback address: access keys and policies
// do not apply to the peer port, so any process that reaches it bypasses them.
func (f *findings) strictWithoutPeerTLS(peer string) {
	f.add("access", Warn, "--auth strict without peer certificates: any client that reaches "+peer+" can act as a node and read or change all data", setPeerTLS)
}

// access is the checklist of a node that strangers may reach.
func (f *findings) access(cfg *config.Server) {
	since := len(*f)
	switch {
	case cfg.PeerCA != "":
	case cfg.Auth == "strict":
		f.strictWithoutPeerTLS(cfg.Peer)
	case !local(cfg.Peer):
		f.add("access", Warn, "peer traffic is unencrypted, and any client that reaches "+cfg.Peer+" can act as a node", setPeerTLS)
	}
	if !local(cfg.GRPC) && cfg.GRPCCert == "" {
		f.add("access", Warn, "the gRPC API is served without TLS at "+cfg.GRPC, "set --grpc-tls-cert and --grpc-tls-key")
	}
	if !local(cfg.HTTP) && cfg.HTTPCert == "" {
		f.add("access", Warn, "the AWS API is served without TLS at "+cfg.HTTP, "set --http-tls-cert and --http-tls-key")
	}
	if cfg.Auth != "strict" && !(local(cfg.GRPC) && local(cfg.HTTP)) {
		f.add("access", Warn, "--auth "+cfg.Auth+": any client that reaches the node can read and write all data", `set --auth strict and create keys with "runnel key create"`)
	}
	if cfg.Auth == "strict" && cfg.AuditLog == "" {
		f.add("access", Warn, "--auth strict without an audit log", "set --audit-log")
	}
	if cfg.Auth == "strict" && cfg.GRPCCert != "" && cfg.GRPCClientCA == "" {
		f.add("access", Warn, "remote operators can authenticate only with access keys", "set --grpc-tls-client-ca to accept operator certificates")
	}
	if cfg.Pprof && !local(cfg.Admin) {
		f.add("access", Warn, "--pprof exposes the node's memory to any client that reaches "+cfg.Admin, "turn off --pprof, or bind --admin to a loopback address")
	}
	f.sound(since, "access", "--auth %s", cfg.Auth)
}

// reached is the address that others are told.
func reached(listen, advertise string) string {
	if advertise != "" {
		return advertise
	}
	return listen
}

// local tells whether only this machine reaches an address.
func local(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}
