package parts

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const mib = 1 << 20

// restored returns five nodes with 70 MiB each. The first three have a backup of ten groups of 10 MiB.
func restored() (offers []Offer) {
	for i, id := range []string{"e", "d", "c", "b", "a"} {
		o := Offer{Member: Member{ID: id, Peer: id + ":1", Supports: 6}, SpareBytes: 70 * mib}
		if i < 3 {
			o.Part = &Part{Number: i + 1, Count: 3, Backup: "B", Cluster: id, Version: 5, MustFit: true, Replicas: []Replica{{}}}
		}
		offers = append(offers, o)
	}
	for group := uint32(1); group <= 10; group++ {
		o := &offers[group%3]
		o.Part.Replicas = append(o.Part.Replicas, Replica{Group: group, Bytes: 10 * mib, Next: uint64(group)})
		o.SpareBytes -= 10 * mib
		offers[0].Part.Required = append(offers[0].Part.Required, group)
	}
	return offers
}

func TestDecideSpreadsReplicas(t *testing.T) {
	offers := restored()
	plan, err := Decide(offers, 5, 3)
	if err != nil || plan.Founder != "e" || plan.Cluster != "e" || plan.Floor != 10 || len(plan.Groups) != 10 {
		t.Fatalf("got %+v, %v", plan, err)
	}
	held := map[string]int{}
	for _, g := range plan.Groups {
		if len(slices.Compact(g.Nodes)) != 3 || g.Source != offers[g.ID%3].ID || !slices.Contains(g.Nodes, g.Source) {
			t.Errorf("got %+v", g)
		}
		for _, node := range g.Nodes {
			if held[node]++; held[node] > 7 {
				t.Errorf("node %s is overfull", node)
			}
		}
	}
	slices.Reverse(offers)
	if again, _ := Decide(offers, 5, 3); !reflect.DeepEqual(plan, again) {
		t.Errorf("the plan depends on the order of the offers: %+v", again)
	}
}

func TestDecideKeepsZonesApart(t *testing.T) {
	offers := restored()
	for i, zone := range []string{"x", "x", "y", "y", "z"} {
		offers[i].Zone = zone
	}
	offers[1].Part.MustFit = false
	plan, err := Decide(offers, 5, 3)
	if err != nil || !strings.Contains(plan.Shortage, "a:1 would hold 100 MiB") {
		t.Errorf("the only node of a zone must hold every group: got %+v, %v", plan, err)
	}
}

func TestDecideRejects(t *testing.T) {
	for _, c := range []struct {
		found, expect int
		change        func([]Offer)
		want          string
	}{
		{2, 5, nil, "waiting for more nodes: found 2 of 5; missing parts [3] of backup B"},
		{4, 5, nil, "waiting for more nodes: found 4 of 5, with all parts"},
		{2, 2, nil, "there are 3 parts of backup B, but --bootstrap-expect is 2"},
		{5, 4, nil, "found 5 nodes, but --bootstrap-expect is 4"},
		{3, 3, nil, "3 replicas of 100 MiB do not fit on 3 nodes"},
		{5, 5, func(o []Offer) { o[1].Part = nil }, "parts [2] of backup B are missing"},
		{2, 5, func(o []Offer) { o[1].Part.Number = 1 }, "d:1 and e:1 both have part 1/3 of backup B"},
		{2, 5, func(o []Offer) { o[1].Part.Count = 4 }, "d:1 has part 2/4 of backup B"},
		{2, 5, func(o []Offer) { o[1].Part.Backup = "C" }, "d:1 has part 2/3 of backup C"},
		{2, 5, func(o []Offer) { o[1].Part.Backup = "" }, "d:1 has part 2/3 of the survivors"},
		{5, 5, func(o []Offer) { o[4].Supports = 0 }, "a:1 supports only version 0"},
		{5, 5, func(o []Offer) { o[1].Part.Replicas[1].State = Unreadable }, "replica of groups [1]"},
		{5, 5, func(o []Offer) { o[1].Part.Replicas[1].State = Unconfirmed }, "replica of groups [1]"},
	} {
		offers := restored()
		if c.change != nil {
			c.change(offers)
		}
		_, err := Decide(offers[:c.found], c.expect, 3)
		if !strings.Contains(fmt.Sprint(err), c.want) || errors.Is(err, ErrWaiting) != strings.HasPrefix(c.want, "waiting") {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestBestReplicaAndItsFollowers(t *testing.T) {
	replicas := map[string]Replica{
		"best":                {EndTerm: 3, EndIndex: 20, Last: 20, Term: 3},
		"prefix":              {EndTerm: 3, EndIndex: 15, Last: 15, Term: 9},
		"deposed leader":      {EndTerm: 2, EndIndex: 30, Last: 30, Term: 2},
		"heard a later term":  {EndTerm: 2, EndIndex: 10, Last: 10, Term: 4},
		"recovered by itself": {EndTerm: 3, EndIndex: 15, Last: 17, Term: 4},
		"quarantined":         {EndTerm: 3, EndIndex: 20, Last: 20, Term: 3, State: Quarantined},
		"discarded":           {EndTerm: 3, EndIndex: 25, Last: 25, Term: 3, State: Discarded},
	}
	var offers []Offer
	for id, metadata := range replicas {
		data := metadata
		data.Group = 1
		p := &Part{Number: len(offers) + 1, Count: len(replicas), Replication: 3, Kinds: map[uint32]uint8{1: 0}, Replicas: []Replica{metadata, data}}
		offers = append(offers, Offer{Member: Member{ID: id}, Part: p})
	}
	plan, err := Decide(offers, len(offers), 1)
	if err != nil {
		t.Fatal(err)
	}
	g, want := plan.Groups[0], []string{"best", "deposed leader", "prefix"}
	slices.Sort(g.Followers)
	if plan.Founder != "best" || g.Source != "best" || !slices.Equal(g.Followers, want[1:]) || !slices.Equal(g.Nodes, want) {
		t.Errorf("got %+v", plan)
	}
}

// Machines with different releases must split a backup in the same way.
func TestSplitIsStable(t *testing.T) {
	if got, want := Split([]int64{3, 9, 3, 1, 5, 4}, 3), []int{3, 1, 2, 3, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestParse(t *testing.T) {
	if number, count, err := Parse("2/5"); number != 2 || count != 5 || err != nil {
		t.Errorf("got %d/%d, %v", number, count, err)
	}
	for _, text := range []string{"", "2", "0/3", "4/3", "-1/3", "1/257", "1/2/3", "a/b"} {
		if _, _, err := Parse(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

// Offers come from other nodes.
func FuzzDecide(f *testing.F) {
	seed, _ := json.Marshal(restored()[2])
	f.Add(seed)
	f.Fuzz(func(t *testing.T, text []byte) {
		offers := restored()
		offers[2] = Offer{}
		_ = json.Unmarshal(text, &offers[2])
		offers[2].ID = "c"
		plan, err := Decide(offers, 5, 3)
		if err == nil && (!plan.Includes(plan.Founder) || len(plan.Groups) < 10) {
			t.Errorf("got %+v", plan)
		}
	})
}
