package workload

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

var movedShards = regexp.MustCompile(`msg="moved shards".* stream=(\S+) shards=(\d+)`)

// Moves counts the completed moves of shards, by stream.
type Moves map[string]int

// CountMoves reads the logs of the nodes' latest runs, because no client can see a move.
func CountMoves(nodes processes.Cluster) Moves {
	moves := Moves{}
	for _, n := range nodes {
		for _, match := range movedShards.FindAllStringSubmatch(n.Log(), -1) {
			shards, _ := strconv.Atoi(match[2]) // the pattern admits only digits
			moves[match[1]] += shards
		}
	}
	return moves
}

// Include returns an error unless a shard of each stream has moved.
func (m Moves) Include(streams ...string) (err error) {
	for _, name := range streams {
		err = errors.Join(err, atLeast("moved shards of "+name, m[name], 1))
	}
	return err
}

// MoveShards deals each stream's open shards to the groups that have shards, beginning with the group at
// offset. The user's client lists the shards, and the operator's moves them.
func MoveShards(t testing.TB, operator, user *client.Client, offset int, streams ...string) {
	t.Helper()
	status, err := operator.ClusterStatus(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	groups := slices.DeleteFunc(status.Groups, func(g client.GroupStatus) bool { return g.Shards == 0 })
	balancer := runnelv1.NewBalanceServiceClient(operator.ReadConn())
	for _, name := range streams {
		shards, err := user.ListShards(t.Context(), name, client.ShardFilter{})
		if err != nil {
			t.Fatal(err)
		}
		for i, shard := range slices.DeleteFunc(shards, func(s client.ShardInfo) bool { return s.Closed }) {
			move := &runnelv1.MoveShardRequest{Stream: name, Shard: shard.ID, Group: groups[(offset+i)%len(groups)].ID}
			testenv.Eventually(t, "no other operation holds "+name, func() bool {
				_, err = balancer.MoveShard(t.Context(), move)
				return stream.CodeOf(err) != stream.CodeInUse
			})
			if err != nil {
				t.Fatalf("move %v: %v", move, err)
			}
		}
	}
}
