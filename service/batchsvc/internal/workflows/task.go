package workflows

import (
	"context"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

// task is work for the driver: an active schedule, or an unfinished run. Only these small rows are kept in memory.
type task struct {
	Realm    stream.Realm `json:"realm"`
	Workflow string       `json:"workflow,omitempty"`
	Cluster  string       `json:"cluster"`

	Run  string `json:"run,omitempty"`
	Stop bool   `json:"stop,omitempty"`

	Trigger string              `json:"trigger,omitempty"`
	DueMs   int64               `json:"dueMs,omitempty"`
	Owner   principal.Principal `json:"owner,omitzero"`
}

// name is both the task's key and what the operator sees after a restore.
func (t *task) name() string {
	switch {
	case t.Run == "":
		return "trigger " + t.Trigger
	case t.Workflow == "":
		return "run " + t.Run + " of a trigger"
	}
	return "workflow " + t.Workflow + ", run " + t.Run
}

func (r *run) task() *task {
	return &task{Realm: r.Realm, Workflow: r.Workflow, Run: r.ID, Stop: r.Status == stopping}
}

var (
	taskRows = resource.Definition[task]{Partition: runs.Partition, Kind: "workflow-task", Watched: true}

	hold = restorehold.Hold[task]{
		Type:    "Glue",
		Key:     func(t *task) (stream.Realm, string) { return t.Realm, t.name() },
		Cluster: func(t *task) *string { return &t.Cluster },
		Obstacle: func(env *service.Env, t *task) string {
			if t.Run == "" && principal.IsKeyError(env.Guard.Good(t.Owner.Caller(t.Realm))) {
				return "backups omit the access key that it acts with; with a new key, call StartTrigger for it and for the conditional triggers that follow it"
			}
			return ""
		},
	}
)

// PausedByRestore returns the schedules and runs in a data directory that a restore has paused.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return hold.In(taskRows, read, cluster)
}

// putTask also resumes a task that a restore has paused.
func (s *Service) putTask(ctx context.Context, txn *kv.Txn, t *task) error {
	t.Cluster = restorehold.Cluster(s.env)
	_, err := s.tasks.In(txn).Change(ctx, t.Realm, t.name(), func(*task, *kv.Txn) (*task, error) { return t, nil })
	return err
}

func (s *Service) deleteTask(ctx context.Context, txn *kv.Txn, t *task) error {
	_, err := s.tasks.In(txn).Change(ctx, t.Realm, t.name(), func(*task, *kv.Txn) (*task, error) { return nil, nil })
	return err
}

// plan stores the next time of a trigger, or deletes its task if it has none. With keepDue, a time that is
// already stored stays, so that an update cannot skip a run that is due.
func (s *Service) plan(ctx context.Context, txn *kv.Txn, of stream.Realm, t *trigger, keepDue bool) error {
	if t.Type != scheduled {
		return nil
	}
	next := &task{Realm: of, Workflow: t.Workflow, Trigger: t.Name, Owner: t.Owner, Cluster: restorehold.Cluster(s.env)}
	next.DueMs, _ = t.nextTime(s.env.Now()) // a stored schedule fails only after its last time
	_, err := s.tasks.In(txn).Change(ctx, of, next.name(), func(old *task, _ *kv.Txn) (*task, error) {
		if keepDue && old != nil {
			next.DueMs = old.DueMs
		}
		if t.State != activated || next.DueMs == 0 {
			return nil, nil
		}
		return next, nil
	})
	return err
}
