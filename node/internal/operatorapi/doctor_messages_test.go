package operatorapi

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/client"
)

func TestReplicaStatesAndLag(t *testing.T) {
	var s client.ClusterStatus
	err := json.Unmarshal([]byte(`{
		"Groups": [{"ID": 1, "Leader": "a", "Last": 100, "Wanted": ["planned"], "Members": [
			{"Node": "a", "Voter": true}, {"Node": "ahead", "Voter": true}, {"Node": "new"}, {"Node": "lost", "Voter": true}]}],
		"Nodes": [
			{"ID": "a", "Reached": true, "Replicas": [{"Group": 1, "State": "leader", "Last": 100}]},
			{"ID": "ahead", "Reached": true, "Replicas": [{"Group": 1, "State": "follower", "Last": 103}]},
			{"ID": "new", "Reached": true, "Replicas": [{"Group": 1, "State": "follower", "Applied": 60}]},
			{"ID": "lost"}, {"ID": "planned", "Reached": true}, {"ID": "other", "Reached": true}]}`), &s)
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, r := range groupMessages(&s, nil)[0].GetReplicas() {
		got += fmt.Sprintf(" %s:%s", r.GetNode(), r.GetState())
		if r.LagEntries != nil {
			got += fmt.Sprintf(":%d", r.GetLagEntries())
		}
	}
	if want := " a:leader:0 ahead:follower:0 new:learner:40 lost:unreachable planned:missing"; got != want {
		t.Errorf("got%s\nwant%s", got, want)
	}
}
