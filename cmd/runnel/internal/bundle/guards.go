package bundle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/keyring"
)

func refusal(hint, format string, args ...any) error {
	return &cli.Failure{Code: cli.ExitInUse, Err: fmt.Errorf(format+"; nothing was changed", args...), Hint: hint}
}

// CheckMachine returns an error unless the bundle's host is an address of this machine, or a name for one.
func (b *Bundle) CheckMachine(ctx context.Context) error {
	hint := fmt.Sprintf("Install this machine's own bundle. If the other nodes reach it as %s through NAT, add --host %[1]s.", b.Host)
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	wanted, err := net.DefaultResolver.LookupNetIP(ctx, "ip", b.Host)
	if err != nil {
		return refusal("Add the name to DNS, or to /etc/hosts on every node.", "the bundle is for %s, which cannot be resolved: %v", b.Host, err)
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return fmt.Errorf("list this machine's addresses: %w", err)
	}
	var own []string
	for _, addr := range addrs {
		if prefix, err := netip.ParsePrefix(addr.String()); err == nil && !prefix.Addr().IsLinkLocalUnicast() {
			own = append(own, prefix.Addr().String())
		}
	}
	if slices.ContainsFunc(wanted, func(ip netip.Addr) bool { return ip.IsLoopback() || slices.Contains(own, ip.Unmap().String()) }) {
		return nil
	}
	return refusal(hint, "the bundle is for %s, but this machine has the addresses %s", b.Host, strings.Join(own, ", "))
}

// hasData reports whether a data directory has been used.
func hasData(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }), err
}

// checkData rejects data that may belong to another cluster or node, and a configuration that would abandon data.
func (in *Installation) checkData() error {
	for _, dir := range in.sharedDirs() {
		if _, err := os.Stat(dir); err != nil && !within(dir, in.Config.DataDir) {
			return refusal("Mount the shared storage, and let the node's user write to that directory.", "cannot use the directory of delivery-to or tier-to: %v", err)
		}
	}
	dir := in.Config.DataDir
	has, err := hasData(dir)
	if err != nil || in.opts.KeepData {
		return err
	}
	hint := fmt.Sprintf("To start with an empty disk, stop the node and move the contents of %s away.\n"+
		"If the data is this node's own, or was restored for this cluster, add --keep-data.", dir)
	switch {
	case !has:
	case in.last.Cluster != "" && in.last.Cluster != in.next.Cluster:
		return refusal(hint, "%s holds the data of another cluster", dir)
	case in.last.Cluster != "" && in.last.Host != in.next.Host:
		return refusal(hint, "%s holds the data of node %s, but the bundle is for %s", dir, in.last.Host, in.next.Host)
	case in.last.DataDir != dir:
		return refusal(hint, "%s holds data that may belong to another cluster, because no bundle was installed for it", dir)
	default:
		return nil
	}
	previous, err := in.previousDataDir()
	if err == nil && previous != "" && previous != dir {
		if has, err = hasData(previous); has {
			return refusal("Stop the node, move the data to the new directory, and add --keep-data.", "this machine's node has its data in %s, but the bundle would start it in the empty directory %s", previous, dir)
		}
	}
	return err
}

// previousDataDir returns the data directory in the installed configuration, which may be handwritten.
func (in *Installation) previousDataDir() (string, error) {
	text, err := in.existing(Config)
	_, chosen, _ := LoadConfig(Config, text) // its other settings do not matter
	for _, s := range chosen {
		if s.Name == "data-dir" {
			return s.Text, err
		}
	}
	return "", err
}

// checkFiles finds the foreign files, and rejects a bundle that would undo a change.
func (in *Installation) checkFiles() error {
	same := in.last.Cluster == in.next.Cluster
	for _, name := range append(slices.Sorted(maps.Keys(in.files)), in.obsolete()...) {
		data, err := in.existing(name)
		if err != nil {
			return err
		}
		if digest := Digest(data); data != nil && digest != in.next.Files[name] && (!same || digest != in.last.Files[name]) {
			in.foreign = append(in.foreign, name)
		}
	}
	const overwrite = "\nTo replace it anyway and keep a copy, add --overwrite."
	if (same || in.opts.KeepData) && in.dropsSecrets() {
		if !in.opts.Overwrite {
			return refusal(`Copy it to keyring.json in the cluster's folder, and run "runnel cluster bundle".`+overwrite,
				"%s has a secret that the bundle lacks, so encrypted records could become unreadable", in.Path(Keyring))
		}
		in.foreign = append(in.foreign, Keyring)
	}
	switch {
	case !same || in.opts.Overwrite:
	case len(in.foreign) > 0:
		return refusal(`Make the change in the cluster's folder instead, as with "runnel cluster bundle --set NAME=VALUE".`+overwrite, "%s was edited on this machine", in.Path(in.foreign[0]))
	case in.next.Written.Before(in.last.Written):
		return refusal("Copy the current bundle from the cluster's folder, or add --overwrite.",
			"the bundle is from %s, but one from %s is installed", cli.Moment(in.next.Written), cli.Moment(in.last.Written))
	}
	return nil
}

// dropsSecrets reports whether the installed key ring has a secret that the bundle's lacks.
func (in *Installation) dropsSecrets() bool {
	text, _ := in.existing(Keyring)
	old, err := keyring.Parse(text)
	if err != nil {
		return false // there is none, or it is damaged and gets copied as a foreign file
	}
	ring, err := keyring.Parse(in.files[Keyring])
	return err != nil || slices.ContainsFunc(old.Keys, func(was *keyring.Key) bool {
		return !slices.ContainsFunc(ring.Keys, func(k *keyring.Key) bool {
			return k.ID == was.ID && len(k.Versions) >= len(was.Versions) && slices.Equal(k.Versions[:len(was.Versions)], was.Versions)
		})
	})
}

// within reports whether path is dir or lies below it.
func within(path, dir string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}
