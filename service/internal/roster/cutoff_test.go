package roster

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/links"
)

var fiveNodes = strings.Split("abcde", "")

// linksOfE returns node e's view when the callers have reported that they cannot reach some nodes.
func linksOfE(callers, unreachable string) *links.View {
	var table links.Table
	table.SetMembers("e", fiveNodes, fiveNodes)
	for _, node := range fiveNodes {
		r := links.Report{Node: node, Seq: 1}
		for to := range strings.SplitSeq(unreachable, "") {
			if strings.Contains(callers, node) {
				r.Broken = append(r.Broken, links.Link{To: to, Confirmed: true})
			}
		}
		if table.Merge([]links.Report{r}); node == "e" {
			table.Update(func(own *links.Report) { own.Broken = r.Broken })
		}
	}
	return table.View()
}

func TestOnlyANodeThatOthersCannotCallSeemsCutOff(t *testing.T) {
	for name, c := range map[string]struct{ callers, unreachable, want string }{
		"healthy":              {},
		"a firewall":           {"abcd", "e", "e"},
		"most voters are down": {"de", "abc", ""},
	} {
		for _, node := range fiveNodes {
			if got := seemsCutOff(linksOfE(c.callers, c.unreachable), node); got != (node == c.want) {
				t.Errorf("%s: node %s seems cut off: %t", name, node, got)
			}
		}
	}
}

func TestANodeIsCutOffOnlyIfThatLasts(t *testing.T) {
	var d cutOffDetector
	now := time.Unix(1, 0)
	for _, step := range []struct {
		name  string
		view  *links.View
		lasts time.Duration
		want  bool
	}{
		{"most voters fail, and d has not noticed yet", linksOfE("e", "abc"), 3 * time.Second, false},
		{"d has noticed", linksOfE("de", "abc"), time.Minute, false},
		{"a short outage of e has ended, and the others have not noticed yet", linksOfE("abcd", "e"), 8 * time.Second, false},
		{"they have noticed", linksOfE("", ""), time.Second, false},
		{"a firewall begins", linksOfE("abcd", "e"), cutOffAfter, false},
		{"it stays", linksOfE("abcd", "e"), time.Minute, true},
		{"it is removed", linksOfE("", ""), time.Second, false},
	} {
		for end := now.Add(step.lasts); now.Before(end); now = now.Add(retryInterval) {
			if got := d.observe(step.view, "e", now); got != step.want {
				t.Fatalf("%s: cut off: %t", step.name, got)
			}
		}
	}
}

func TestANodeThatIsCutOffGivesWayOnlyToAnAbleOne(t *testing.T) {
	for name, c := range map[string]struct {
		reports map[string]report
		want    bool
	}{
		"another node is able":        {map[string]report{"a": {}, "e": {}}, false},
		"another node is unavailable": {map[string]report{"a": {Unavailable: true}, "e": {}}, true},
		"no other runs the service":   {map[string]report{"e": {}}, true},
	} {
		o := outlook{
			view:     newView("e", response{}, nil), // as after outageTimeout
			reported: newView("e", response{Version: "1", Reports: c.reports}, nil),
			cutOff:   true,
		}
		if got := o.chosen(hash("group"), len(fiveNodes), false); got != c.want {
			t.Errorf("%s: chosen: %t", name, got)
		}
	}
}
