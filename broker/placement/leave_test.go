package placement

import "testing"

func TestMayLeave(t *testing.T) {
	three := []Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}
	four := append(three[:3:3], Node{ID: "d"})
	states := append(four[:4:4], Node{ID: "g", State: Draining}, Node{ID: "l", State: Lost}, Node{ID: "r", State: Removed})
	for _, c := range []struct {
		name string
		err  error
		want string
	}{
		{name: "drain one of four", err: CanDrain("a", four, []Replicas{{1, []string{"a", "b", "c"}}}, 3)},
		{name: "drain again", err: CanDrain("g", states, nil, 9)},
		{name: "drain a stranger", err: CanDrain("x", four, nil, 1), want: "node x is not a member"},
		{name: "drain the lost", err: CanDrain("l", states, nil, 1), want: "node l is lost and cannot be drained; replace it"},
		{name: "drain the removed", err: CanDrain("r", states, nil, 1), want: "node r was removed"},
		{name: "drain the last", err: CanDrain("a", three[:1], nil, 0), want: "node a is the last active node"},
		{
			name: "drain one of three", err: CanDrain("a", three, nil, 3),
			want: "only 2 active nodes would remain without node a, but every group needs 3 replicas",
		},
		{
			name: "drain without a majority", err: CanDrain("a", states, []Replicas{{7, []string{"a", "l", "r"}}}, 3),
			want: "group 7 has no reachable quorum and cannot be moved off node a",
		},

		{name: "remove the drained", err: CanRemove("g", states, []Replicas{{1, []string{"a", "b", "c"}}})},
		{name: "remove the replaced", err: CanRemove("l", states, nil)},
		{name: "remove again", err: CanRemove("r", states, []Replicas{{1, []string{"r"}}})},
		{name: "remove a stranger", err: CanRemove("x", states, nil), want: "node x is not a member"},
		{name: "remove the last", err: CanRemove("a", three[:1], nil), want: "without node a there is no active node"},
		{name: "remove the active", err: CanRemove("a", states, nil), want: "node a is active and can still be assigned replicas; drain it first"},
		{
			name: "remove a replica", err: CanRemove("l", states, []Replicas{{2, []string{"a", "b", "l"}}}),
			want: "node l still holds replicas of group 2",
		},
		{
			name: "remove a majority",
			err:  CanRemove("g", states, []Replicas{{3, []string{"a", "g", "l"}}, {2, []string{"a", "b", "g"}}, {3, []string{"a", "g"}}}),
			want: "without node g there would be no quorum in group 3",
		},
		{
			name: "remove many replicas",
			err: CanRemove("l", states, []Replicas{
				{6, []string{"a", "b", "l"}},
				{5, []string{"a", "b", "l"}},
				{4, []string{"a", "b", "l"}},
				{3, []string{"a", "b", "l"}},
				{2, []string{"a", "b", "l"}},
				{1, []string{"a", "b", "l"}},
			}),
			want: "node l still holds replicas of groups 1, 2, 3, 4, 5 and 1 more",
		},
	} {
		got := ""
		if c.err != nil {
			got = c.err.Error()
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
