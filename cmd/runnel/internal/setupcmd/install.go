package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clusterdir"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// installer is the state of "runnel cluster install".
type installer struct {
	cli.Stdio
	bundle.Options
	host        string
	start, wait bool
	timeout     time.Duration
}

// Install returns "runnel cluster install".
func Install(std cli.Stdio) *cobra.Command {
	i, s := &installer{Stdio: std}, &config.Settings{}
	addSwitch := func(name, preset, usage string, p *bool) {
		s.Add(config.Setting{Name: name, FlagOnly: true, Bool: true, Default: preset, Usage: "`on|off`: " + usage, Parse: config.Switch(p)})
	}
	addSwitch("start", "on", "enable and start runnel.service", &i.start)
	addSwitch("wait", "on", "wait until the node is ready, or is waiting for the other nodes", &i.wait)
	addSwitch("keep-data", "off", "accept data that is not known to be this node's, such as a restored backup", &i.KeepData)
	addSwitch("overwrite", "off", "replace files that were edited or are newer than the bundle; edited files and the key ring are copied first", &i.Overwrite)
	addSwitch("bootstrap", "off", "let all nodes of the folder form a new cluster, as after a restore, even if nodes were added or removed", &i.Bootstrap)
	s.Add(config.Setting{Name: "timeout", FlagOnly: true, Usage: "maximum `DURATION` to wait for the node", Default: "5m", Parse: config.Duration(&i.timeout, time.Second, 24*time.Hour)})
	s.Add(config.Setting{Name: "host", FlagOnly: true, Usage: "`HOST` by which the other nodes know this machine, if that is not one of its own addresses", Parse: cli.AnyText(&i.host)})
	s.Add(config.Setting{Name: "prefix", FlagOnly: true, Usage: "install below `DIR` for the current user, and start nothing", Parse: cli.OptionalValue(i.setPrefix)})
	cmd := &cobra.Command{
		Use:   "install BUNDLE",
		Short: "Install a node's bundle on this machine and start the node",
		Long: `Install a bundle from "runnel cluster init" in /etc/runnel, and start the node with the Debian package's unit. Run it
as root on each machine. BUNDLE may be - for standard input.

The command is safe to repeat. It restarts a running node only if its settings or variables have changed, and not for
new certificates. In a running cluster, install on one node at a time, but install a new key ring on all at once.

It changes nothing and exits with code 10 if the bundle is for another machine, if the data may belong to another
cluster, or if it would undo a change.`,
		Example: "  sudo runnel cluster install 10.0.0.1.tar\n  ssh root@10.0.0.1 runnel cluster install - < runnel-cluster/bundles/10.0.0.1.tar",
		Args:    cli.OneArg("specify one bundle file"),
	}
	return bindFlags(cmd, s, func(ctx context.Context, args []string) error { return i.run(ctx, args[0]) })
}

// plainPath matches a path that needs no quotes in a configuration file.
var plainPath = regexp.MustCompile(`^[\pL\pN/_.+@~-]+$`)

func (i *installer) setPrefix(dir string) (err error) {
	if dir, err = filepath.Abs(dir); err == nil && !plainPath.MatchString(dir) {
		err = fmt.Errorf("%q must consist of letters, digits and any of /_.+@~-", dir)
	}
	i.Prefix = strings.TrimSuffix(dir, "/")
	return err
}

func (i *installer) run(ctx context.Context, file string) error {
	b, err := i.read(file)
	if err != nil {
		return err
	}
	if err := i.checkHost(ctx, b); err != nil {
		return err
	}
	i.Owner, i.start = wholefile.Self, i.start && i.Prefix == ""
	if i.start {
		err = bundle.CheckSystemd(ctx)
	}
	if err == nil && i.Prefix == "" {
		i.Owner, err = bundle.NodeUser()
	}
	if err != nil {
		return err
	}
	in, err := bundle.Prepare(b, i.Options)
	if err == nil && i.start {
		err = in.CheckVisible()
	}
	if err != nil {
		return err
	}
	copies, err := in.Write(time.Now())
	if err == nil && i.Prefix == "" {
		err = in.WriteDropIn()
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(i.Out, "installed the bundle of %s in %s\n", b.Host, in.Path(""))
	if copies != "" {
		fmt.Fprintf(i.Out, "the replaced files are in %s\n", copies)
	}
	if !i.start {
		fmt.Fprintf(i.Out, "start or restart the node as the owner of %s, with the variables in %s:\n  runnel server --config %s\n",
			in.Config.DataDir, in.Path(bundle.Environment), in.Path(bundle.Config))
		return nil
	}
	return i.startNode(ctx, in)
}

func (i *installer) read(file string) (*bundle.Bundle, error) {
	source := i.In
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, cli.Usage("%w", err)
		}
		defer f.Close()
		source = f
	}
	b, err := bundle.Decode(source)
	if err != nil {
		return nil, &cli.Failure{
			Code: cli.ExitUsage, Err: fmt.Errorf("%s is not a usable bundle: %w", file, err), Hint: `Copy bundles/HOST.tar from the folder of "runnel cluster init" again.`,
		}
	}
	return b, nil
}

func (i *installer) checkHost(ctx context.Context, b *bundle.Bundle) error {
	if i.host == "" {
		return b.CheckMachine(ctx)
	}
	host, err := clusterdir.ParseHost(i.host)
	switch {
	case err != nil:
		return cli.Usage("--host: %w", err)
	case host != b.Host:
		return &cli.Failure{Code: cli.ExitInUse, Err: fmt.Errorf("the bundle is for %s, but --host is %s; nothing was changed", b.Host, host)}
	}
	return nil
}

func (i *installer) startNode(ctx context.Context, in *bundle.Installation) error {
	if err := bundle.Enable(ctx); err != nil {
		return err
	}
	running, err := bundle.Running(ctx)
	if err != nil {
		return err
	}
	// A node that is still looking for its cluster also needs a new list of nodes.
	if running && !in.NeedsRestart() && (!in.ConfigChanged || !seeksCluster.MatchString(notReady(ctx, in))) {
		fmt.Fprintln(i.Out, "the node keeps running, and reloads its certificates and key ring")
	} else {
		if err := bundle.Restart(ctx); err != nil {
			return &cli.Failure{Code: cli.ExitFailed, Err: err, Hint: bundle.RecentLog(ctx)}
		}
		if err := in.Started(); err != nil {
			return err
		}
		fmt.Fprintln(i.Out, map[bool]string{false: "started runnel.service", true: "restarted runnel.service"}[running])
	}
	if !i.wait {
		return nil
	}
	return i.await(ctx, in)
}

// These match the reasons that a node gives at /readyz.
var (
	awaitsFounders = regexp.MustCompile(`waiting for \d+ nodes to bootstrap the cluster|waiting for more nodes`)
	seeksCluster   = regexp.MustCompile(awaitsFounders.String() + `|waiting for a cluster to join`)
)

// notReady returns why the node is not ready, or "" if it is.
func notReady(ctx context.Context, in *bundle.Installation) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if _, err := local.AskReady(ctx, in.Config.Admin); err != nil {
		return err.Error()
	}
	return ""
}

func (i *installer) await(ctx context.Context, in *bundle.Installation) error {
	const reportEvery = 10 * time.Second
	began := time.Now()
	for reported := began; ; {
		reason := notReady(ctx, in)
		running, err := bundle.Running(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return err
		case !running:
			return &cli.Failure{Code: cli.ExitFailed, Err: errors.New(`the node has stopped; these are the last lines of "journalctl -u runnel"`), Hint: bundle.RecentLog(ctx)}
		case reason == "":
			fmt.Fprintln(i.Out, "the node is ready")
			return nil
		case awaitsFounders.MatchString(reason):
			fmt.Fprintln(i.Out, `the node is waiting for the other nodes. If they are running already, "runnel health" shows why it cannot reach them.`)
			return nil
		case time.Since(began) > i.timeout:
			return &cli.Failure{
				Code: cli.ExitUnavailable, Err: fmt.Errorf("the node is not ready after %s: %s", config.Short(i.timeout), reason),
				Hint: `It keeps running. Check "runnel health" and "journalctl -u runnel".`,
			}
		case time.Since(reported) > reportEvery:
			reported = time.Now()
			fmt.Fprintln(i.Err, reason)
		}
		retry.Sleep(ctx, 300*time.Millisecond)
	}
}
