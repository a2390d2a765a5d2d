package bucketcheck

import (
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestJudge(t *testing.T) {
	t.Parallel()
	down, older := stream.Errorf(stream.CodeUnavailable, "down"), stream.Errorf(stream.CodeInvalidArgument, "unknown peer call")
	for name, c := range map[string]struct {
		second  probeResponse
		errs    []error
		decided bool
		problem string
	}{
		"one node is down":          {errs: []error{nil, nil, down}, decided: true},
		"a majority is down":        {errs: []error{nil, down, down}},
		"the others are older":      {errs: []error{nil, older, older}, decided: true},
		"a node has no buckets":     {second: probeResponse{Abstains: true}, errs: []error{nil, nil, down}, decided: true},
		"one node outvotes the two": {second: probeResponse{Problem: "differs"}, errs: []error{nil, nil, nil}, decided: true, problem: "node b differs"},
	} {
		v, decided := judge(probe{Writer: "a"}, []string{"a", "b", "c", "d"}, []string{"a", "b", "c"}, []probeResponse{{}, c.second, {}, {}}, append(c.errs, down))
		if decided != c.decided || v.Problem != c.problem {
			t.Errorf("%s: got %+v, %v", name, v, decided)
		}
	}
}
