package health

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"
)

func TestEveryKindHasAClass(t *testing.T) {
	source, err := os.ReadFile("kinds.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := regexp.MustCompile(`Kind = "(\w+)"`).FindAllStringSubmatch(string(source), -1)
	if !slices.EqualFunc(declared, Classes, func(m []string, c Class) bool { return Kind(m[1]) == c.Kind }) {
		t.Errorf("the kinds are %q, but the classes are %v", declared, Classes)
	}
}

func TestReportIsBounded(t *testing.T) {
	var b Board
	b.Add(func() (all []Condition) {
		for i := range 100 {
			all = append(all, Condition{Kind: QueueStalled, Subject: strconv.Itoa(i), Message: "\n\x1b[2J" + strings.Repeat("é", 5000)})
		}
		return append(all, Condition{Kind: RecordsLost})
	})
	report := b.Report()
	if len(report) != maxPerKind+2 || report[maxPerKind].Message != "80 more of kind queue_stalled" || report[maxPerKind+1].Kind != RecordsLost {
		t.Fatalf("got %d conditions, ending with %+v", len(report), report[len(report)-2:])
	}
	if m := report[0].Message; len(m) > maxTextBytes || !utf8.ValidString(m) || strings.ContainsAny(m, "\n\x1b") {
		t.Errorf("the message is %q", m)
	}
	if got := b.Counts()[QueueStalled]; got != 100 {
		t.Errorf("counted %d conditions", got)
	}
}

func TestPanickingSourceHidesNoOther(t *testing.T) {
	var b Board
	b.Add(func() []Condition { panic("bug") })
	b.Add(func() []Condition { return []Condition{{Kind: Damage}} })
	if got := b.Counts(); got[Damage] != 1 || got[ServiceFailed] != 1 {
		t.Errorf("got %v", got)
	}
}

func TestReportOfAFullPeerExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Disks
		d.SetPeerFull("a", time.Second)
		d.SetPeerFull("b", time.Minute)
		time.Sleep(time.Second)
		if got := d.FullPeers(); !slices.Equal(got, []string{"b"}) {
			t.Errorf("got %v", got)
		}
	})
}
