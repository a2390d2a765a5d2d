package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"time"
)

// Node is what every node can be told.
type Node struct {
	DataDir string

	// Where to listen, host:port.
	HTTP, GRPC, Admin string

	HTTPCert, HTTPKey string // files; both or none
	GRPCCert, GRPCKey string // files; both or none
	GRPCClientCA      string // file; "" = no certificates of clients

	Quotas         bool          // the rates of Kinesis, of shards and of the control plane
	Unlimited      bool          // registered consumers may ask for no rate
	LifecycleDelay time.Duration // how long CREATING, UPDATING and DELETING last at least
	ShardLimit     int           // open shards of the account

	Region, Account string // of callers who name no others

	Auth     string // off, form or strict
	AuditLog string // file of control-plane calls, "" = none

	CORSOrigins []string // allowed in browsers, besides loopback origins

	Keyring string // file of the keys that streams are encrypted with

	DeliveryTo     string // where the buckets of delivery streams are; "" is below DataDir
	DeliveryMemory int    // MiB
	DeliveryLocal  bool   // they may connect to this machine
	DeliveryCA     string // file of additional certificate authorities, "" = none
	Functions      string // directory of functions that they may call, "" = none
	LambdaEndpoint string // URL of a server that has more, "" = none
	IcebergCatalog string // URL of a catalog, "" = none
	IcebergToken   string // file of the token or password that it wants, "" = none

	TraceTo         string  // URL of an OpenTelemetry collector, "" = nothing is traced
	TraceSample     float64 // part of the calls
	DeliverySecrets string  // directory of their secrets, "" = none

	TrimAfterClockJump bool
	PackFrom           int // blocks a second; 0: never
	Pprof              bool

	LogLevel  slog.Level
	LogFormat string // text or json
}

// add adds the settings that fill d.
func (d *Node) add(s *Settings, dataDir, keyringUsage, deliveryLocal string) {
	s.Add(Setting{Name: "data-dir", Usage: "`DIR` that keeps everything between runs", Default: dataDir, Parse: Text(&d.DataDir)})
	s.Add(Setting{Name: "http", Usage: "`ADDRESS` of the AWS protocol", Default: "127.0.0.1:4567", Parse: Address(&d.HTTP)})
	s.Add(Setting{Name: "http-tls-cert", Usage: "`FILE` of a certificate (PEM): the AWS protocol is served through TLS", Default: "", Parse: optional(&d.HTTPCert)})
	s.Add(Setting{Name: "http-tls-key", Usage: "`FILE` of its key (PEM)", Default: "", Parse: optional(&d.HTTPKey)})
	s.Check(func() error {
		if (d.HTTPCert != "") != (d.HTTPKey != "") {
			return errors.New("--http-tls-cert and --http-tls-key come together")
		}
		return nil
	})
	s.Add(Setting{Name: "grpc-tls-cert", Usage: "`FILE` of a certificate (PEM): gRPC is served through TLS", Default: "", Parse: optional(&d.GRPCCert)})
	s.Add(Setting{Name: "grpc-tls-key", Usage: "`FILE` of its key (PEM)", Default: "", Parse: optional(&d.GRPCKey)})
	s.Add(Setting{Name: "grpc-tls-client-ca", Usage: "`FILE` of the certificates that sign those of operators (PEM)", Default: "", Parse: optional(&d.GRPCClientCA)})
	s.Check(func() error {
		if given := d.GRPCCert != ""; given != (d.GRPCKey != "") || !given && d.GRPCClientCA != "" {
			return errors.New("--grpc-tls-cert and --grpc-tls-key come together, and --grpc-tls-client-ca with them")
		}
		return nil
	})
	s.Add(Setting{Name: "grpc", Usage: "`ADDRESS` of the gRPC API", Default: "127.0.0.1:7070", Parse: Address(&d.GRPC)})
	s.Add(Setting{Name: "admin", Usage: "`ADDRESS` of health, readiness and metrics", Default: "127.0.0.1:7071", Parse: Address(&d.Admin)})
	s.Add(Setting{Name: "quotas", Usage: "`on|off`: enforce the rates of Kinesis", Default: "on", Parse: Switch(&d.Quotas)})
	s.Add(Setting{
		Name: "unlimited-consumers", Usage: "`on|off`: registered consumers may subscribe at no rate, over gRPC", Default: "off", Bool: true,
		Parse: Switch(&d.Unlimited),
	})
	s.Add(Setting{
		Name: "lifecycle-delay", Usage: "least `DURATION` of CREATING, UPDATING and DELETING", Default: "0s",
		Parse: Duration(&d.LifecycleDelay, 0, time.Hour),
	})
	s.Add(Setting{
		Name: "shard-limit", Usage: "most open `SHARDS` of the account", Default: "20000",
		Parse: Int(&d.ShardLimit, 1, 1_000_000),
	})
	s.Add(Setting{Name: "region", Usage: "`NAME` of the region in ARNs", Default: "us-east-1", Parse: Text(&d.Region)})
	s.Add(Setting{Name: "account", Usage: "twelve `DIGITS` of the account in ARNs", Default: "000000000000", Parse: account(&d.Account)})
	s.Add(Setting{Name: "keyring", Usage: keyringUsage, Default: "", Parse: optional(&d.Keyring)})
	s.Add(Setting{
		Name: "auth", Usage: "`off|form|strict`: callers of the AWS protocol need no signature, any, or that of an access key; strict is for gRPC, too", Default: "form",
		Parse: OneOf(&d.Auth, "off", "form", "strict"),
	})
	s.Add(Setting{
		Name: "cors-origin", Usage: "comma-separated `ORIGINS` of web pages that may call from a browser, e.g. https://app.example.com, or * for all; loopback origins are always allowed",
		Default: "", Parse: origins(&d.CORSOrigins),
	})
	s.Add(Setting{Name: "audit-log", Usage: "`FILE` to which calls of the control plane are appended, a line of JSON each", Default: "", Parse: optional(&d.AuditLog)})
	s.Add(Setting{
		Name: "delivery-to", Usage: "`PLACE` of the buckets of delivery streams: a directory, s3://?region=NAME&endpoint=URL, gs:// or azblob://?account=NAME; by default delivery in the data directory",
		Default: "", Parse: optional(&d.DeliveryTo),
	})
	s.Add(Setting{Name: "delivery-memory", Usage: "most `MIB` of records on their way there", Default: "256", Parse: Int(&d.DeliveryMemory, 16, 1<<20)})
	s.Add(Setting{
		Name: "delivery-local", Usage: "`on|off`: delivery streams may connect to this machine and to link-local addresses", Default: deliveryLocal, Bool: true,
		Parse: Switch(&d.DeliveryLocal),
	})
	s.Add(Setting{
		Name: "delivery-ca", Usage: "`FILE` of CA certificates (PEM) that delivery streams trust in addition to the system's, for every destination",
		Default: "", Parse: optional(&d.DeliveryCA),
	})
	s.Add(Setting{Name: "functions", Usage: "`DIR` of the functions that delivery streams may call: programs that run on this machine", Default: "", Parse: optional(&d.Functions)})
	s.Add(Setting{
		Name: "lambda-endpoint", Usage: "`URL` of a server that speaks the API of AWS Lambda and has more of them; requests are signed if it ends with ?region=NAME",
		Default: "", Parse: optional(&d.LambdaEndpoint),
	})
	s.Add(Setting{
		Name: "iceberg-catalog", Usage: "`URL` of a catalog of Apache Iceberg, whose tables delivery streams append to: one that speaks REST, or postgresql://USER@HOST/DATABASE",
		Default: "", Parse: optionalURL(&d.IcebergCatalog, "http", "https", "postgresql", "postgres"),
	})
	s.Add(Setting{Name: "iceberg-token", Usage: "`FILE` of the bearer token or password that it asks for; it may change", Default: "", Parse: optional(&d.IcebergToken)})
	s.Add(Setting{
		Name: "delivery-secrets", Usage: "`DIR` of the secrets that they may name: a file for each, with the JSON that Firehose has", Default: "", Parse: optional(&d.DeliverySecrets),
	})
	s.Add(Setting{
		Name: "trim-after-clock-jump", Usage: "`on|off`: trim although the clock jumped more than an hour forward while the node was down",
		Default: "off", Bool: true, Parse: Switch(&d.TrimAfterClockJump),
	})
	s.Add(Setting{
		Name: "pack-from", Usage: "`BLOCKS` a second and group from which a stream is stored in packs: cheaper to write, small blocks slower to replay. 2 KiB of large ones count as one; 0 is never",
		Default: "2000", Parse: Int(&d.PackFrom, 0, 1e6),
	})
	s.Add(Setting{Name: "trace-to", Usage: "`URL` of an OpenTelemetry collector (OTLP over HTTP), as http://127.0.0.1:4318; without one nothing is traced", Default: "", Parse: optionalURL(&d.TraceTo, "http", "https")})
	s.Add(Setting{Name: "trace-sample", Usage: "`PART` of the calls to trace, up to 1; those that are part of a trace are traced if that is", Default: "0.01", Parse: part(&d.TraceSample)})
	s.Add(Setting{Name: "pprof", Usage: "`on|off`: serve /debug/pprof at the admin address", Default: "off", Bool: true, Parse: Switch(&d.Pprof)})
	s.Add(Setting{Name: "log-level", Usage: "least `LEVEL` to log: debug, info, warn or error", Default: "info", Parse: Level(&d.LogLevel)})
	s.Add(Setting{Name: "log-format", Usage: "`text|json` on standard error", Default: "text", Parse: OneOf(&d.LogFormat, "text", "json")})
}

// listeners are the settings that say where to listen.
func (d *Node) listeners() []listener {
	return []listener{{"http", d.HTTP}, {"grpc", d.GRPC}, {"admin", d.Admin}}
}

type listener struct{ name, addr string }

// distinct finds listeners that would take each other's port.
func distinct(listeners []listener) error {
	taken := map[string]string{}
	var faults []error
	for _, l := range listeners {
		if _, port, _ := net.SplitHostPort(l.addr); port == "0" {
			continue
		}
		if other, ok := taken[l.addr]; ok {
			faults = append(faults, fmt.Errorf("--%s and --%s are both %s", other, l.name, l.addr))
		}
		taken[l.addr] = l.name
	}
	return errors.Join(faults...)
}

// Dev is what `runnel dev` can be told.
type Dev struct {
	Node

	Nodes int // in one process
}

// Settings are the settings that fill d.
func (d *Dev) Settings() *Settings {
	s := &Settings{}
	d.add(s, DefaultDataDir("dev"), "`FILE` of the keys that streams are encrypted with; by default one in the data directory, made when it is missing", "on")
	s.Add(Setting{Name: "nodes", Usage: "`COUNT` of nodes in one process, 1, 3 or 5; the ports of each are 10 above those of the one before", Default: "1", Parse: Int(&d.Nodes, 1, 5)})
	s.Check(func() error { return distinct(d.listeners()) })
	s.Check(func() error {
		if d.Nodes%2 == 0 {
			return fmt.Errorf("--nodes %d: a cluster begins with an odd number of nodes, so that a majority is left when one is lost", d.Nodes)
		}
		return nil
	})
	return s
}

func account(p *string) func(string) error {
	return func(text string) error {
		if _, err := strconv.ParseUint(text, 10, 64); err != nil || len(text) != 12 {
			return fmt.Errorf("%q is not twelve digits", text)
		}
		*p = text
		return nil
	}
}
