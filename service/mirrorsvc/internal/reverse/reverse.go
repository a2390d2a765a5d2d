// Package reverse prepares a stream of a former primary for a mirror of the new one. A stream that the new primary
// continues is kept, and rejoins that mirror. One that has diverged is exported and deleted, and copied again.
//
// The package keeps no state. Each step can be repeated, and the only destructive ones come after the export has
// been read back, so a call that has failed at any point is finished by the next.
package reverse

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Source is the new primary.
type Source interface {
	mirror.Source
	Inspect(ctx context.Context, name string) (mirror.Local, error)
	Progress(ctx context.Context, of mirror.Stream) ([]mirror.Progress, error)
	Snapshot(ctx context.Context, of mirror.Stream) ([]byte, error)
}

// Standby stops, adopts and removes the local resources that read a stream. snapshot is the new primary's.
type Standby interface {
	Stop(ctx context.Context, name string) error
	CheckRemove(ctx context.Context, name string, snapshot []byte) error
	Remove(ctx context.Context, name string, snapshot []byte) error
	Adopt(ctx context.Context, name string, snapshot []byte) error
}

// Config is what a reversal works with.
type Config struct {
	Broker  *broker.Broker
	Source  Source
	Standby Standby
	Memory  mirror.Budget
	// Export is an absolute directory on this node, or the URL of a bucket. It may be empty if the new
	// primary has every record.
	Export string
	// ClearText allows the export of records that are stored encrypted.
	ClearText bool
	// AcceptsEncrypted says that the new mirror has a key, or may store its copies in clear text.
	AcceptsEncrypted bool
	// CopiesPolicy says that the new mirror copies resource policies.
	CopiesPolicy bool
}

// Result says what has happened to a stream.
type Result struct {
	// These describe its export. They are zero if there was nothing to export.
	Records, Bytes uint64
	Location       string

	// Kept is the ID of a stream that has only been stopped, and Source is the identity of the one that it must rejoin.
	Kept   stream.StreamID
	Source string
	// ReplacedBecause says why the call has deleted the stream.
	ReplacedBecause string
}

// reversal is the state of one stream on both sides.
type reversal struct {
	Config
	name          string
	local, remote mirror.Local
	removed       bool // by an earlier call, or it never existed here; the fields below are then unset
	snapshot      []byte
	// By shard, the last record here, and the last that the new primary has copied.
	last, copied map[uint32]stream.Position
	diverged     string // why the stream cannot be kept, or ""
}

// Check returns the error that Prepare would, as far as that is known without reading records. It changes nothing.
func Check(ctx context.Context, cfg Config, local, remote string) error {
	_, err := inspect(ctx, cfg, local, remote)
	return err
}

// Prepare stops writes to the local stream. Unless it can be kept, it then exports the records that the remote
// stream lacks, and deletes it. If that has been done already, it returns the export that it finds.
func Prepare(ctx context.Context, cfg Config, local, remote string) (Result, error) {
	r, err := inspect(ctx, cfg, local, remote)
	if err != nil {
		return Result{}, err
	}
	files, err := openExports(ctx, cfg.Export, r.remote)
	if err != nil {
		return Result{}, err
	}
	defer files.close()
	if !r.removed {
		if r, err = r.stop(ctx); err != nil {
			return Result{}, err
		}
	}
	var result Result
	switch {
	case r.removed:
		result, err = files.latest(ctx)
	case r.diverged == "":
		return r.keep(ctx, files)
	default:
		if result, err = files.write(ctx, func(w io.Writer) error { return r.export(ctx, w) }); err == nil {
			result.ReplacedBecause, err = r.diverged, r.remove(ctx)
		}
	}
	if err != nil {
		return result, err
	}
	return result, r.awaitDeletion(ctx)
}

func inspect(ctx context.Context, cfg Config, local, remote string) (r *reversal, err error) {
	if dir := strings.TrimPrefix(cfg.Export, "file://"); cfg.Export != "" && !strings.Contains(dir, "://") && !filepath.IsAbs(dir) {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "--export must be an absolute path on the node or the URL of a bucket, not %.200q", cfg.Export)
	}
	r = &reversal{Config: cfg, name: local}
	if r.remote, err = cfg.Source.Inspect(ctx, remote); err != nil {
		return nil, err
	}
	r.local, err = cfg.Broker.Mirrors().Describe(ctx, local)
	if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
		return nil, err
	}
	copying := r.local.Role.State == mirror.Copying
	r.removed = err != nil || copying && r.local.Role.Source == r.remote.Identity
	switch {
	case r.removed:
		return r, nil
	case r.remote.Role.Source != r.local.Identity:
		return nil, stream.Errorf(stream.CodeInvalidArgument,
			"stream %s of the other cluster was not copied from this cluster's stream over gRPC, so it cannot replace it; run the command on the former primary", remote)
	case r.remote.Role.State != mirror.Writable:
		return nil, stream.Errorf(stream.CodeInUse, "stream %s of the other cluster is not writable; promote its mirror first", remote)
	case copying:
		return nil, stream.Errorf(stream.CodeInUse, "stream %s is still being copied from a third cluster; promote its mirror first", local)
	case r.local.KeyID != "" && !cfg.AcceptsEncrypted:
		return nil, stream.Errorf(stream.CodeInvalidArgument, "stream %s is encrypted; name a key for the copied records with --key-id, or give --allow-clear-text", local)
	case r.local.Policy != "" && cfg.CopiesPolicy && r.local.Policy != r.remote.Policy:
		return nil, stream.Errorf(stream.CodeInvalidArgument, "stream %s would lose its resource policy, because the new primary's differs; "+
			"put the policy there or delete it here, and repeat the command", local)
	}
	if err := r.compare(ctx); err != nil {
		return nil, err
	}
	if r.snapshot, err = cfg.Source.Snapshot(ctx, r.remote.Stream); err != nil {
		return nil, err
	}
	return r, cfg.Standby.CheckRemove(ctx, local, r.snapshot)
}

// compare finds out whether the stream can be kept and, if not, whether it may be replaced.
func (r *reversal) compare(ctx context.Context) error {
	theirs, err := r.Source.Progress(ctx, r.remote.Stream)
	if err != nil {
		return err
	}
	ours, err := r.Broker.Mirrors().Progress(ctx, r.local.ID)
	if err != nil {
		return err
	}
	r.last, r.copied = map[uint32]stream.Position{}, map[uint32]stream.Position{}
	for _, p := range theirs {
		r.copied[p.Shard] = p.Copied.Position
	}
	for _, p := range ours {
		r.last[p.Shard] = p.Last.Position
	}
	if r.diverged, err = r.divergence(ctx, ours); err != nil || r.diverged == "" {
		return err
	}
	switch {
	case r.local.Protected:
		return stream.Errorf(stream.CodeInvalidArgument, `stream %s must be replaced, because %s, but it is protected; first run "runnel stream unprotect %[1]s"`, r.name, r.diverged)
	case r.local.Policy != "" && !r.CopiesPolicy:
		return stream.Errorf(stream.CodeInvalidArgument, "stream %s would lose its resource policy, because the new primary has another account or region; "+
			"save the policy and delete it, repeat the command, and put the policy on the copy", r.name)
	case slices.ContainsFunc(ours, r.uncopied):
		return r.checkExport(r.local.KeyID != "")
	}
	return nil
}

// uncopied reports whether a local shard ends in a record that the new primary never got.
func (r *reversal) uncopied(p mirror.Progress) bool {
	return p.Last.Position > r.copied[p.Shard] && !r.expiring(p.Last.ArrivedMs)
}

// stop returns the state after the last write.
func (r *reversal) stop(ctx context.Context) (*reversal, error) {
	if err := r.Broker.Mirrors().StopWrites(ctx, r.local.ID, ""); err != nil {
		return nil, err
	}
	if err := r.Standby.Stop(ctx, r.name); err != nil {
		return nil, err
	}
	return inspect(ctx, r.Config, r.name, r.remote.Name)
}

// remove deletes the local stream, unless either side has changed during the export.
func (r *reversal) remove(ctx context.Context) error {
	now, err := inspect(ctx, r.Config, r.name, r.remote.Name)
	if err != nil || now.removed {
		return err
	}
	if now.local.Role != r.local.Role || now.local.Role.State != mirror.Stopped || now.remote.Identity != r.remote.Identity {
		return stream.Errorf(stream.CodeInUse, "stream %s has changed during its export, and was not replaced; repeat the command", r.name)
	}
	if err := r.Standby.Remove(ctx, r.name, now.snapshot); err != nil {
		return err
	}
	for {
		err := r.Broker.DeleteStream(ctx, r.name, true)
		// An account can delete five streams a second.
		if err == nil || stream.CodeOf(err) != stream.CodeLimitExceeded || !retry.Sleep(ctx, pollEvery) || r.Broker.Incarnation(r.name) != r.local.ID {
			return err
		}
	}
}

const pollEvery = 100 * time.Millisecond

// awaitDeletion returns when the stream's name can be used again.
func (r *reversal) awaitDeletion(ctx context.Context) error {
	if err := r.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	for {
		if info, err := r.Broker.Lookup(r.name); err != nil || info.Status != stream.StatusDeleting {
			return nil
		}
		if err := retry.Wait(ctx, pollEvery); err != nil {
			return err
		}
	}
}
