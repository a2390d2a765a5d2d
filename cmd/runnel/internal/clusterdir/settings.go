package clusterdir

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/spelling"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/stream"
)

var (
	// carried lists the settings whose files travel in the bundles. Other paths name programs and directories on the nodes.
	carried = []string{"delivery-ca", "delivery-secrets", "iceberg-token", "oidc-keys", "spark-conf", "trino-ca", "trino-password-file", "trino-token-file"}
	// clusterWide lists the other settings that cannot be given for one node.
	clusterWide = []string{"keyring", "replication", "replace-after", "account", "region"}
	// atBootstrap lists the settings that take effect only when a cluster forms.
	atBootstrap = []string{"replication", "replace-after"}
)

// parseKey returns the canonical NAME or NAME@HOST of --set and --unset, and the name.
func (p *plan) parseKey(text string) (key, name string, err error) {
	name, host, forOne := strings.Cut(strings.TrimSpace(text), "@")
	cmd := &cobra.Command{}
	new(config.Server).Settings().Bind(cmd)
	known := config.Names(cmd)
	switch {
	case !slices.Contains(known, name):
		hint := `; "runnel server --help" lists the settings`
		if i := slices.IndexFunc(known, func(k string) bool { return len(name) < 100 && spelling.Distance(k, strings.TrimLeft(name, "-")) < 3 }); i >= 0 {
			hint = fmt.Sprintf("; did you mean %q?", known[i])
		}
		return "", "", fmt.Errorf("unknown setting %.60q%s", name, hint)
	case name == "join" || name == "bootstrap-expect" || strings.HasPrefix(name, "advertise-"):
		return "", "", fmt.Errorf("%s follows from the hosts, and cannot be set", name)
	case security[name] != "" && name != "keyring":
		return "", "", fmt.Errorf("%s cannot be set, because bundles always use their own certificates and strict mode", name)
	case !forOne:
		return name, name, nil
	case slices.Contains(carried, name) || slices.Contains(clusterWide, name):
		return "", "", fmt.Errorf("%s applies to all nodes; remove @HOST", name)
	}
	if host, err = ParseHost(host); err == nil && !slices.Contains(p.Hosts, host) {
		err = fmt.Errorf("%s is not one of the nodes %s", host, strings.Join(p.Hosts, ", "))
	}
	return name + "@" + host, name, err
}

func (f *folder) unset(text string) error {
	key, name, err := f.parseKey(text)
	if _, ok := f.Settings[key]; err == nil && !ok {
		err = fmt.Errorf("%s is not set", key)
	}
	if err == nil {
		delete(f.Settings, key)
		f.dropCarried(name)
	}
	return err
}

func (f *folder) dropCarried(setting string) {
	maps.DeleteFunc(f.carried, func(name string, _ []byte) bool { return strings.HasPrefix(name+"/", bundle.Carried+setting+"/") })
}

// set applies one --set. Its errors do not quote the value, which may contain a password.
func (f *folder) set(text string) error {
	left, value, ok := strings.Cut(text, "=")
	if !ok {
		return fmt.Errorf("write %.60s=VALUE; a switch takes on or off", left)
	}
	key, name, err := f.parseKey(left)
	if err != nil {
		return err
	}
	switch {
	case !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl):
		err = errors.New("the value contains a control character or is not UTF-8")
	case name == "keyring":
		if err = f.importKeyring(value); err == nil {
			return nil
		}
	case slices.Contains(listeners, name):
		if host, port, bad := net.SplitHostPort(value); bad != nil || !validPort(port) || host != "" && !net.ParseIP(host).IsUnspecified() {
			err = errors.New("write :PORT, or 0.0.0.0:PORT to listen on all addresses")
		}
	case slices.Contains(carried, name):
		if name != secretsSetting || value == "" { // a directory adds to the secrets that the folder has
			f.dropCarried(name)
		}
		if value != "" {
			value, err = f.carry(name, value)
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	f.Settings[key] = value
	return nil
}

func (f *folder) importKeyring(file string) (err error) {
	if f.keyring != nil {
		return fmt.Errorf(`the folder has a key ring already; change it with "runnel keyring"`)
	}
	if f.keyring, err = readLocal(file); err == nil {
		_, err = keyring.Parse(f.keyring)
	}
	return err
}

// faultPlace matches the beginning of an error about a line of a generated file, which the operator has not seen.
var faultPlace = regexp.MustCompile(regexp.QuoteMeta(bundle.Config) + `:\d+: `)

// checkConfig checks a node's configuration as far as that is possible on another machine.
func checkConfig(ctx context.Context, text []byte) (*config.Server, error) {
	cfg, _, err := bundle.LoadConfig(bundle.Config, text)
	if err != nil {
		return nil, errors.New(faultPlace.ReplaceAllString(err.Error(), "--set "))
	}
	if path.Dir(cfg.AuditLog) == "/" {
		return nil, fmt.Errorf("--set audit-log: the node must own the directory of %s; use a path such as %s/audit.log", cfg.AuditLog, bundle.LogDir)
	}
	paths := cfg.Paths
	for setting, place := range map[string]string{"delivery-to": cfg.DeliveryTo, "tier-to": cfg.Tier.To} {
		if dir := bundle.Directory(place); dir != "" {
			paths = append(paths, config.Path{Setting: setting, Name: dir})
		} else if err := checkStore(ctx, setting, place); err != nil {
			return nil, err
		}
	}
	for _, p := range paths {
		command := (p.Setting == "duckdb" || p.Setting == "job-python") && !strings.Contains(p.Name, "/") // it is found on PATH
		if p.Setting != "config" && !command && (!path.IsAbs(p.Name) || path.Clean(p.Name) == "/" || strings.ContainsAny(p.Name, `"\`)) {
			return nil, fmt.Errorf("--set %s: %q must be an absolute path on the nodes, below the root and without quotes or backslashes", p.Setting, p.Name)
		}
	}
	return cfg, nil
}

// checkStore checks the URL of an object store. Opening an S3 location sends no request. The other clouds
// look for credentials, which only the nodes have.
func checkStore(ctx context.Context, setting, url string) (err error) {
	cfg := objectstore.Config{Location: url, Setting: "--set " + setting}
	switch {
	case url == "" || strings.HasPrefix(url, "gs://") || strings.HasPrefix(url, "azblob://"):
	case setting == "tier-to":
		_, err = objectstore.OpenFolder(ctx, cfg)
	default:
		_, err = objectstore.Open(ctx, cfg)
	}
	if e, ok := errors.AsType[*stream.Error](err); ok && e.Code == stream.CodeInvalidArgument {
		return err
	}
	return nil // any other error is about this machine's AWS configuration
}
