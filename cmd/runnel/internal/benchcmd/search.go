package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/ratesearch"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
	"github.com/runnel-io/runnel/internal/config"
)

// searchSettings adds the settings of the search for the highest rate.
func (b *bench) searchSettings() {
	s, highest := b.settings, 0
	s.AddSwitch("search", "find the highest rate that meets --threshold, in steps of --duration that start at --rate", &b.search)
	s.Add(config.Setting{Name: "search-max", Usage: "highest rate that --search tries, in `RECORDS` per second", Default: "10000000", Parse: config.Int(&highest, 1, 1e9)})
	s.Check(func() error {
		b.searchMax = float64(highest)
		switch run := &b.run; {
		case !b.search && s.FromFlag("search-max"):
			return errors.New("--search-max requires --search")
		case !b.search:
			return nil
		case run.Pace.Rate < 1 || run.Pace.Rate != math.Floor(run.Pace.Rate):
			return errors.New("--search starts at --rate, which must be a whole number")
		case run.Pace.Ramp > 0:
			return errors.New("--search holds the rate of each step constant, and cannot be combined with --ramp")
		case run.Duration == 0:
			return errors.New("--search requires a --duration for each step")
		case b.load == "verify" && run.Stream != "":
			return errors.New("verify needs an empty stream for each step of --search, and cannot use --stream")
		}
		return nil
	})
}

func (b *bench) runSearch(ctx context.Context) (*figures.Report, error) {
	return ratesearch.Run(ctx, ratesearch.Config{
		Load: b.run, Traits: b.traits(), Max: b.searchMax, Thresholds: b.thresholds, CPUTime: ratesearch.ProcessCPUTime,
		Run: func(ctx context.Context, cfg scenario.Config) (*figures.Report, error) {
			run, err := scenario.New(b.load, cfg)
			if err != nil {
				return nil, err
			}
			return b.watch(ctx, run)
		},
		Finished: func(step figures.Step) {
			result := "passed"
			if !step.Passed {
				result = "failed " + strings.Join(threshold.Failed(step.Verdicts), ", ")
			}
			fmt.Fprintf(b.std.Err, "%s records/s: %s\n", figures.Grouped(step.Rate), result)
		},
	})
}
