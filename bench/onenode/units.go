package main

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
)

func perSecond(v float64) string { return grouped(v) + "/s" }

func megabytesPerSecond(v float64) string { return fmt.Sprintf("%.0f MB/s", v/1e6) }

func mebibytes(v float64) string { return fmt.Sprintf("%.0f MiB", v/(1<<20)) }

func ratio(v float64) string { return fmt.Sprintf("%.2f", v) }

// seconds prints a number of seconds in the unit that suits it.
func seconds(v float64) string { return took(time.Duration(v * float64(time.Second))) }

func took(d time.Duration) string { return figures.Took(d) }

func grouped(v float64) string { return figures.Grouped(v) }
