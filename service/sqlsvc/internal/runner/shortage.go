package runner

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/internal/host/memory"
)

// shortage ends a session whose memory is temporarily in other use. Unlike a failure, it does not stop
// the application.
type shortage struct {
	bytes    int64    // that the session needed
	activity Activity // when it ended
}

func (s *shortage) Error() string {
	return fmt.Sprintf("it waits for memory for at least %d bytes of state and code; reduce the node's other work, or %s", s.bytes, memory.Remedy)
}

// awaitMemory reports an application as blocked until there is room for it or ctx ends. An earlier
// attempt would only replay the checkpoint in vain, or displace another application.
func (r *Runner) awaitMemory(ctx context.Context, id string, s *shortage) {
	defer r.showWaiting(id, s.activity, s.Error())()
	for pause := backoff(0); pause.wait(ctx); {
		if r.budget.hasRoom(s.bytes) {
			return
		}
	}
}
