package benchcmd

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/config"
)

// bench is the state of one load command.
type bench struct {
	std      Stdio
	remote   Remote
	settings *config.Settings
	load     string
	target
	run   scenario.Config
	files reportFiles
}

func newLoad(std Stdio, remote Remote, l loadCommand) *cobra.Command {
	b := &bench{std: std, remote: remote, settings: remote.Settings(), load: l.name}
	b.run.Readers, b.run.Idle = 1, 200*time.Millisecond // for the loads without these settings
	b.targetSettings()
	b.settings.Add(config.Setting{Name: "duration", Usage: "`DURATION` of the run; 0s runs until Ctrl-C", Default: l.duration, Parse: config.Duration(&b.run.Duration, 0, 10*365*24*time.Hour)})
	b.recordSettings()
	l.settings(b)
	b.files.add(b.settings)
	cmd := &cobra.Command{Use: l.name, Short: l.short, Long: l.long, Example: l.example, Args: cobra.NoArgs}
	b.settings.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := b.settings.Load(cli.Sources(cmd), config.Known()...); err != nil {
			return err
		}
		return b.do(cmd.Context())
	}
	return cmd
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
	service, done, err := b.service()
	if err != nil {
		return err
	}
	defer func() { _ = done() }() // it has nothing to lose
	b.run.Service, b.run.Setup = service, b.setup()
	run, err := scenario.New(b.load, b.run)
	if err != nil {
		return cli.Usage("%w", err)
	}
	if err := b.files.create(); err != nil {
		return err
	}
	stop := progress.WatchLoad(b.std.Err, run)
	result, err := run.Do(ctx)
	stop()
	if result == nil {
		if err != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return err
	}
	if werr := b.publish(result); werr != nil {
		return errors.Join(err, werr)
	}
	return outcome(result, err)
}

func (b *bench) publish(r *figures.Report) error {
	if err := b.files.write(r); err != nil {
		return err
	}
	if b.remote.Config().Output == "json" {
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
	return nil
}
