package mirrorcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

const (
	paused    = runnelv1.MirrorState_MIRROR_STATE_PAUSED
	stopped   = runnelv1.MirrorState_MIRROR_STATE_STOPPED
	promoting = runnelv1.MirrorState_MIRROR_STATE_PROMOTING
	aborting  = runnelv1.MirrorState_MIRROR_STATE_ABORTING
	promoted  = runnelv1.MirrorState_MIRROR_STATE_PROMOTED
	dropped   = runnelv1.MirrorState_MIRROR_STATE_DROPPED

	statePrefix = "MIRROR_STATE_"
)

// section is a table that is printed only if it has rows.
type section struct {
	header []string
	rows   [][]any
}

func newSection(header ...string) *section { return &section{header: header} }

// add escapes the cells even for a pipe, because a source's text must not forge a row.
func (s *section) add(cells ...string) {
	s.rows = append(s.rows, lists.Map(cells, func(cell string) any { return termsafe.Line(cell) }))
}

// addIfSet adds a row unless its value is empty.
func (s *section) addIfSet(label, value string) {
	if value != "" {
		s.add(label, value)
	}
}

func printSections(w io.Writer, sections ...*section) error {
	separator := ""
	for _, s := range sections {
		if len(s.rows) == 0 {
			continue
		}
		fmt.Fprint(w, separator)
		separator = "\n"
		t := cli.NewTable(w, s.header...)
		for _, row := range s.rows {
			t.Row(row...)
		}
		if err := t.Flush(); err != nil {
			return err
		}
	}
	return nil
}

func stateText(s runnelv1.MirrorState) string { return strings.TrimPrefix(s.String(), statePrefix) }

// progressCells returns the columns COPIED, PROGRESS, LAG and RECORDS BEHIND.
func progressCells(state runnelv1.MirrorState, p *runnelv1.MirrorProgress) []string {
	if state == promoted || state == dropped {
		return []string{cli.Number(p.GetCopiedRecords()), "-", "-", "-"}
	}
	behind := "unknown"
	if p.GetLagRecords() >= 0 {
		behind = estimate(p, cli.Number(p.GetLagRecords()))
	}
	return []string{cli.Number(p.GetCopiedRecords()), backlogText(p), lagText(p), behind}
}

func lagText(p *runnelv1.MirrorProgress) string {
	lag := time.Duration(p.GetLagMs()) * time.Millisecond
	if lag < time.Minute {
		return fmt.Sprintf("%.1fs", lag.Seconds())
	}
	return cli.Took(lag)
}

func backlogText(p *runnelv1.MirrorProgress) string {
	if p.GetCaughtUp() {
		return "caught up"
	}
	if p.GetLagRecords() < 0 && p.GetBacklogDone() == 0 {
		return "unknown"
	}
	return estimate(p, fmt.Sprintf("%d%%", int(100*p.GetBacklogDone())))
}

func estimate(p *runnelv1.MirrorProgress, figure string) string {
	if p.GetEstimated() {
		return "~" + figure
	}
	return figure
}

func timeText(ms int64) string {
	if ms == 0 {
		return ""
	}
	return cli.Moment(time.UnixMilli(ms))
}

func placeText(p *runnelv1.MirrorPlace) string {
	return cli.Dash(strings.TrimSpace(timeText(p.GetArrivedMs()) + " " + p.GetSequenceNumber()))
}
