// Package strictauth keeps a node from serving without --auth strict in a cluster that requires it.
//
// The metadata accepts the requirement only if the latest process of every member has confirmed strict
// mode. So a node without strict mode is safe once the metadata has its start and no requirement:
//
//   - A node that has never confirmed needs no check at its start, because it has blocked the requirement
//     ever since it joined. It serves without a quorum, as any node does.
//   - A node that has confirmed may have missed the requirement while it was down. It notes that on its
//     disk first, and when it starts in another mode it waits for the cluster.
//   - A joining node is checked by the member that admits it.
package strictauth

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// modeFile holds confirmedMode while the metadata may count this node as strict.
	modeFile      = "auth-mode"
	confirmedMode = "strict\n"

	retryDelay = 200 * time.Millisecond
	// confirmWait is how long Set waits for nodes that have just started, or have just learned of the format version.
	confirmWait = 3 * time.Second
)

// ErrRequired is why a node without strict mode must not serve.
var ErrRequired = stream.Errorf(stream.CodeInvalidArgument,
	`the cluster requires --auth strict; start the node with it, or first run "runnel cluster strict-auth lift" against a node that has it`)

var errWaiting = errors.New("this node ran with --auth strict before, and serves without it only after a majority of the nodes has confirmed that the cluster does not require it")

type confirmRequest struct {
	Node  string `json:"Node"`
	Start uint64 `json:"Start"`
}

type setRequest struct {
	Required bool `json:"Required"`
}

var (
	confirmCall = cluster.Call[confirmRequest, cluster.Empty]{Name: "auth.confirm", Idempotent: true}
	setCall     = cluster.Call[setRequest, cluster.Empty]{Name: "auth.require", Idempotent: true}
)

// Enforcer is one node's part in the requirement. It is safe for concurrent use.
type Enforcer struct {
	cluster *cluster.Cluster
	strict  bool // this node's mode
	waiting atomic.Bool
}

// Register returns the enforcer of a cluster that is about to open.
func Register(c *cluster.Cluster, strict bool) *Enforcer {
	propose := func(ctx context.Context, cmd metadata.Command) (cluster.Empty, error) {
		_, err := c.ProposeMetadata(ctx, cmd)
		return cluster.Empty{}, err
	}
	cluster.Handle(c, confirmCall, func(ctx context.Context, r confirmRequest) (cluster.Empty, error) {
		return propose(ctx, &metadata.ConfirmStrictAuth{Node: r.Node, Start: r.Start})
	})
	cluster.Handle(c, setCall, func(ctx context.Context, r setRequest) (cluster.Empty, error) {
		return propose(ctx, &metadata.RequireStrictAuth{On: r.Required})
	})
	return &Enforcer{cluster: c, strict: strict}
}

// Admit returns nil once this node may serve, and ErrRequired if it must not.
func (e *Enforcer) Admit(ctx context.Context) error {
	if e.strict {
		return nil
	}
	c := e.cluster
	confirmed, err := e.hasConfirmed()
	if err != nil || !confirmed && !c.Topology().RequiresStrictAuth() {
		return err
	}
	e.waiting.Store(true)
	c.Logger().Info("waiting for the cluster to confirm that it does not require --auth strict")
	for !e.announced(c.Topology()) || c.ReadBarrier(ctx) != nil {
		if err := c.Unfit(); err != nil {
			return err
		}
		if !retry.Sleep(ctx, retryDelay) {
			return fmt.Errorf("%w: %w", ctx.Err(), errWaiting)
		}
	}
	if c.Topology().RequiresStrictAuth() {
		return ErrRequired
	}
	e.waiting.Store(false)
	return c.Store().WriteFile(modeFile, nil)
}

// Waiting returns why Admit has not returned nil yet, or nil.
func (e *Enforcer) Waiting() error {
	if e.waiting.Load() {
		return errWaiting
	}
	return nil
}

// hasConfirmed reports true for a corrupt file, which is the safe answer.
func (e *Enforcer) hasConfirmed() (bool, error) {
	b, err := e.cluster.Store().ReadFile(modeFile)
	switch {
	case errors.Is(err, storage.ErrNotFound):
		return false, nil
	case errors.Is(err, storage.ErrCorrupt):
		return true, nil
	}
	return len(b) > 0, err
}

// announced reports whether t has the start of this process.
func (e *Enforcer) announced(t *metadata.Topology) bool {
	me, ok := t.Node(e.cluster.NodeID())
	return e.cluster.Standalone() || ok && me.Start == e.cluster.Self().Start
}

// Run confirms this node's strict mode to the cluster. On a node in another mode, it returns ErrRequired
// if the metadata has the requirement after all, as when the node's own copy is replaced while parts of
// a backup form a cluster. It returns nil when ctx ends.
func (e *Enforcer) Run(ctx context.Context) error {
	for c := e.cluster; ctx.Err() == nil; {
		t := c.Topology()
		switch {
		case !e.strict && t.RequiresStrictAuth():
			// A node that replays the log also passes requirements that were lifted later.
			if c.ReadBarrier(ctx) == nil && c.Topology().RequiresStrictAuth() {
				return ErrRequired
			}
			retry.Sleep(ctx, retryDelay)
		case e.strict && !c.Standalone() && t.Version >= metadata.VersionStrictAuth && e.announced(t) && !t.RunsStrictAuth(c.NodeID()):
			if err := e.confirm(ctx, t.Version); err != nil {
				c.Logger().Debug("cannot confirm strict mode to the cluster; will retry", "error", err)
			}
			retry.Sleep(ctx, retryDelay)
		default:
			select {
			case <-t.Superseded():
			case <-ctx.Done():
			}
		}
	}
	return nil
}

// confirm first makes sure that this directory cannot serve unchecked: an older binary rejects the
// raised store, and this one finds modeFile.
func (e *Enforcer) confirm(ctx context.Context, version uint32) error {
	c := e.cluster
	if err := c.Store().RaiseFormat(version); err != nil {
		return err
	}
	if b, err := c.Store().ReadFile(modeFile); err != nil || string(b) != confirmedMode {
		if err := c.Store().WriteFile(modeFile, []byte(confirmedMode)); err != nil {
			return err
		}
	}
	_, err := cluster.AtLeader(ctx, c, raftlog.MetadataGroup, confirmCall, confirmRequest{c.NodeID(), c.Self().Start})
	return err
}

// Required reports whether the cluster requires strict mode now.
func (e *Enforcer) Required(ctx context.Context) (bool, error) {
	err := e.cluster.ReadBarrier(ctx)
	return e.cluster.Topology().RequiresStrictAuth(), err
}

// Set records or lifts the requirement.
func (e *Enforcer) Set(ctx context.Context, required bool) error {
	if current, err := e.Required(ctx); err != nil || current == required {
		return err
	}
	if required && !e.strict { // the state machine checks only members, and a standalone node is none
		return stream.Errorf(stream.CodeInUse, "node %s does not run with --auth strict; restart every node with it first", e.cluster.NodeID())
	}
	if err := e.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, "enforcing strict mode"); err != nil {
		return err
	}
	for began := time.Now(); ; {
		_, err := cluster.AtLeader(ctx, e.cluster, raftlog.MetadataGroup, setCall, setRequest{required})
		if stream.CodeOf(err) != stream.CodeInUse || time.Since(began) >= confirmWait || !retry.Sleep(ctx, retryDelay) {
			return err
		}
	}
}

// Require records the requirement as soon as the cluster accepts it, or returns when ctx ends.
func (e *Enforcer) Require(ctx context.Context) {
	const warnAfter = 10 // failures; the first ones are normal while a cluster forms
	for failures := 0; ; failures++ {
		var err error
		if e.cluster.Standalone() || e.cluster.Topology().Formed {
			if err = e.Set(ctx, true); err == nil {
				return
			}
		} else {
			failures = 0
		}
		if failures == warnAfter {
			e.cluster.Logger().Warn("cannot record that the cluster requires --auth strict; will retry", "error", err)
		}
		if !retry.Sleep(ctx, retry.Backoff(retryDelay, 30*time.Second, failures)) {
			return
		}
	}
}

// JoinWithout runs join for a node without strict mode, and returns ErrRequired if that node must not serve.
// The first check keeps it from becoming a member. The second one is decisive, because a requirement can
// be recorded until the node is a member, and not afterwards.
func (e *Enforcer) JoinWithout(ctx context.Context, node string, join func() error) error {
	check := func() error {
		required, err := e.Required(ctx)
		if err == nil && required {
			return ErrRequired
		}
		if err != nil && e.cluster.MetadataLeader() == "" {
			return stream.Wrap(stream.CodeUnavailable, err, "the metadata group has no leader right now: a majority of its nodes must be running")
		}
		return err
	}
	t := e.cluster.Topology()
	if _, member := t.Node(node); !member || t.RequiresStrictAuth() {
		if err := check(); err != nil {
			return err
		}
	}
	if err := join(); err != nil {
		return err
	}
	return check()
}
