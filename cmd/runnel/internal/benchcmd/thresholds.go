package benchcmd

import (
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
	"github.com/runnel-io/runnel/internal/config"
)

// thresholdSetting is --threshold. It is parsed after the other settings, which decide what a load measures.
type thresholdSetting struct {
	settings *config.Settings
	setting  *config.Setting
}

func addThresholds(s *config.Settings) thresholdSetting {
	return thresholdSetting{s, s.Add(config.Setting{
		Name: "threshold", Parse: func(string) error { return nil },
		Usage: "`LIMITS` that must hold, or the exit code is 11, such as 'put.p99<50ms, put.rejected<1%, put.rate>900, read.lag<1000'; may be repeated",
	})}
}

// allowRepeats makes a repeated flag add to the list. Otherwise the last one would silently replace the others.
func (t thresholdSetting) allowRepeats(cmd *cobra.Command) {
	f := cmd.Flags().Lookup(t.setting.Name)
	f.Value = &listFlag{flagValue: f.Value}
}

type flagValue interface {
	flag.Value
	Type() string
}

type listFlag struct {
	flagValue
	items []string
}

func (l *listFlag) Set(text string) error {
	l.items = append(l.items, text)
	return l.flagValue.Set(strings.Join(l.items, ", "))
}

func (t thresholdSetting) parse(load scenario.Traits) ([]threshold.Threshold, error) {
	if t.setting.Text == "" && t.settings.FromFlag(t.setting.Name) { // probably an unset variable in a script
		return nil, errors.New("--threshold: the list is empty")
	}
	thresholds, err := threshold.Parse(t.setting.Text, load)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", t.setting.Place(), err)
	}
	return thresholds, nil
}

// verdictOutcome returns the error for a report that failed a threshold, or nil.
func verdictOutcome(r *figures.Report) error {
	var err error
	switch failed := strings.Join(threshold.Failed(r.Verdicts), ", "); {
	case r.Search != nil && r.Search.Rate == 0:
		err = errors.New("the search found no rate that meets the thresholds")
	case failed != "":
		err = fmt.Errorf("thresholds not met: %s", failed)
	default:
		return nil
	}
	return &cli.Failure{Code: cli.ExitThreshold, Err: err}
}
