package benchcmd

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
	"github.com/runnel-io/runnel/internal/config"
)

// bench is the state of one load command.
type bench struct {
	std      cli.Stdio
	remote   *remote.Remote
	options  []client.Option // of the gRPC clients, beside their credentials
	settings *config.Settings
	load     string
	defaults map[string]string
	target
	run   scenario.Config
	files reportFiles

	workload  *workloadChoice
	sizesFile string

	thresholds []threshold.Threshold
	search     bool
	searchMax  float64
}

func newLoad(std cli.Stdio, l loadCommand) *cobra.Command {
	r := remote.New(std, remote.Cluster, "table", "json")
	b := &bench{std: std, remote: r, settings: r.Settings, load: l.name, defaults: l.defaults}
	b.run.Readers, b.run.Idle = 1, 200*time.Millisecond // for the loads without these settings
	b.targetSettings()
	b.settings.Add(config.Setting{Name: "duration", Usage: "`DURATION` of the run; 0s runs until Ctrl-C", Default: l.duration, Parse: config.Duration(&b.run.Duration, 0, 10*365*24*time.Hour)})
	b.recordSettings()
	l.settings(b)
	if b.traits().Puts {
		b.searchSettings()
	}
	if b.traits().Lag && l.name != "queue" { // a queue is always drained, to verify it
		b.drainSettings()
	}
	limits := addThresholds(b.settings)
	b.settings.Check(func() (err error) {
		b.thresholds, err = limits.parse(b.traits())
		return err
	})
	b.files.add(b.settings)
	cmd := &cobra.Command{Use: l.name, Short: l.short, Long: l.long, Example: l.example, Args: cobra.NoArgs}
	cli.Bind(cmd, b.settings, func(ctx context.Context, _ []string) error {
		if err := r.Prepare(ctx, cmd); err != nil {
			return err
		}
		return b.do(ctx)
	})
	limits.allowRepeats(cmd)
	return cmd
}

// defaultOf returns the load's own default of a setting, or else the common one.
func (b *bench) defaultOf(name, common string) string { return cmp.Or(b.defaults[name], common) }

func (b *bench) traits() scenario.Traits { return scenario.TraitsOf(b.load, b.run) }

// clientOptions returns the options that the load's gRPC clients need beside their credentials.
func (b *bench) clientOptions(ctx context.Context) (opts []client.Option) {
	if b.traits().Pollers > 0 {
		opts = append(opts, client.WithHooks(load.ReadHook()))
	}
	if dial := cli.NetworkOf(ctx).Dial; dial != nil {
		opts = append(opts, client.WithDialOptions(grpc.WithContextDialer(dial)))
	}
	return opts
}

// setup is what the report says of the settings: all that were not left alone, and the protocol.
func (b *bench) setup() (all []figures.Setting) {
	for _, s := range b.settings.Chosen() {
		if s.Name != "endpoint" && s.Name != "output" && !b.files.has(s.Name) {
			all = append(all, figures.Setting{Name: s.Name, Value: s.Text})
		}
	}
	return all
}

func (b *bench) do(ctx context.Context) error {
	if err := b.useRegion(ctx); err != nil {
		return err
	}
	b.options = b.clientOptions(ctx)
	service, done, err := b.service()
	if err != nil {
		return err
	}
	defer func() { _ = done() }() // it has nothing to lose
	b.run.Service, b.run.Setup = service, b.setup()
	if err := b.prepareRecords(ctx); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	run, err := scenario.New(b.load, b.run)
	if err != nil {
		return cli.Usage("%w", err)
	}
	if err := b.files.create(b.std, b.strict(), b.inputs()); err != nil {
		return err
	}
	var result *figures.Report
	if b.search {
		result, err = b.runSearch(ctx)
	} else if result, err = b.watch(ctx, run); result != nil {
		result.Verdicts = threshold.Judge(result, b.thresholds)
	}
	if result == nil {
		if errors.Is(err, scenario.ErrCleanup) {
			return errors.Join(context.Cause(ctx), err)
		}
		return cmp.Or(context.Cause(ctx), err)
	}
	if werr := b.publish(result); werr != nil {
		return errors.Join(err, werr)
	}
	if err := outcome(result, err); err != nil {
		return err
	}
	if result.Interrupted && b.run.Duration > 0 && (b.search || len(b.thresholds) > 0) {
		return &cli.Failure{Code: cli.ExitInterrupted, Err: errors.New("the load was interrupted, so it has not shown that the thresholds hold")}
	}
	return nil
}

// inputs returns the files that the load's records come from.
func (b *bench) inputs() (all usedFiles) {
	all.addPath("the file of --sizes", b.sizesFile)
	for flag, path := range map[string]string{"--samples": b.workload.samples, "--template": b.workload.template} {
		if path != "-" {
			all.addPath("the file of "+flag, path)
		} else if file, ok := b.std.In.(*os.File); ok {
			all.addOpen("the standard input of "+flag, file)
		}
	}
	return all
}

// watch does a run and shows its progress.
func (b *bench) watch(ctx context.Context, run *scenario.Run) (*figures.Report, error) {
	defer progress.WatchLoad(b.std.Err, run)()
	return run.Do(ctx)
}

func (b *bench) publish(r *figures.Report) error {
	if err := b.files.write(r); err != nil {
		return err
	}
	if b.remote.JSON() {
		return r.WriteJSON(b.std.Out)
	}
	return r.Text(b.std.Out)
}

// outcome is what the exit code tells of a load that has a report.
func outcome(r *figures.Report, err error) error {
	switch {
	case errors.Is(err, scenario.ErrBroken):
		return &cli.Failure{Code: cli.ExitCorrupt, Err: err}
	case err != nil:
		return err
	case r.Put != nil && r.Put.Records == 0 && len(r.Put.Errors) > 0:
		return &cli.Failure{Code: cli.ExitFailed, Err: errors.New("no record was stored"), Hint: "See the errors in the report."}
	}
	return verdictOutcome(r)
}
