package bucketcheck

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// probeDir is where delivery keeps its temporary files. It exists even if the disk is full, is in no
// bucket, and delivery removes what a crash leaves there.
const probeDir = ".unfinished"

// fileTimeout is below callTimeout, so that a node whose mount hangs notices that itself.
const fileTimeout = 2 * time.Second

var errHangs = errors.New("the directory is not responding")

var probeName = regexp.MustCompile(`^probe-[A-Z2-7]{1,64}$`)

type probe struct {
	Writer string `json:"Writer"`
	Name   string `json:"Name"`
	Remote bool   `json:"Remote"` // the writer uses an object store, and has created no file
}

type probeResponse struct {
	Abstains bool   `json:"Abstains"`
	Problem  string `json:"Problem"` // completes "node N ..."; "" if the node has found the probe
}

// verdict is the result of a round.
type verdict struct {
	probe
	Problem string `json:"Problem"`
	// Nodes are the writer and those that have found the probe or, with a Problem, those that have not.
	Nodes []string `json:"Nodes"`
}

var (
	probeCall   = cluster.Call[probe, probeResponse]{Name: "buckets.probe", Idempotent: true}
	verdictCall = cluster.Call[verdict, cluster.Empty]{Name: "buckets.verdict", Idempotent: true}
)

func (k *Checker) newProbe() probe {
	return probe{Writer: k.cluster.NodeID(), Name: "probe-" + rand.Text(), Remote: k.place.Remote}
}

func (p probe) path() string { return probeDir + "/" + p.Name }

// onDirectory runs f, which uses the directory, for at most fileTimeout. A mount that hangs keeps a
// goroutine, but neither the rounds nor the node's shutdown.
func (k *Checker) onDirectory(ctx context.Context, f func() error) error {
	select {
	case k.looking <- struct{}{}:
	default:
		return errHangs
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-k.looking }()
		done <- f()
	}()
	late := time.NewTimer(fileTimeout)
	defer late.Stop()
	select {
	case err := <-done:
		return err
	case <-late.C:
		return errHangs
	case <-ctx.Done():
		return ctx.Err()
	}
}

// write creates an empty file, which needs no free block. Its result raises or clears this node's alarm.
func (k *Checker) write(ctx context.Context, p probe) error {
	if p.Remote {
		return nil
	}
	err := k.onDirectory(ctx, func() error {
		if err := k.root.MkdirAll(probeDir, 0o755); err != nil {
			return err
		}
		return k.root.WriteFile(p.path(), nil, 0o644)
	})
	if ctx.Err() == nil {
		k.mu.Lock()
		k.unwritable = err
		k.mu.Unlock()
	}
	return err
}

// checkWritable raises or clears this node's alarm. A node that gets the probes of others runs no rounds,
// so it would not otherwise notice that its mount has become read-only, or writable again.
func (k *Checker) checkWritable(ctx context.Context) {
	if p := k.newProbe(); k.write(ctx, p) == nil {
		k.remove(ctx, p)
	}
}

// retryWrite is checkWritable if the last write has failed.
func (k *Checker) retryWrite(ctx context.Context) {
	k.mu.Lock()
	failed := k.unwritable != nil
	k.mu.Unlock()
	if failed {
		k.checkWritable(ctx)
	}
}

// remove also runs while the node shuts down, so that no probe stays behind.
func (k *Checker) remove(ctx context.Context, p probe) {
	if p.Remote {
		return
	}
	if err := k.onDirectory(context.WithoutCancel(ctx), func() error { return k.root.Remove(p.path()) }); err != nil {
		k.cluster.Logger().Warn("cannot remove a probe from the directory of the buckets", "error", err)
	}
}

// serveProbe fails if this node cannot read its directory, so that it counts as a node that is down.
func (k *Checker) serveProbe(ctx context.Context, p probe) (probeResponse, error) {
	if !probeName.MatchString(p.Name) {
		return probeResponse{}, stream.Errorf(stream.CodeValidation, "%.100q is not the name of a probe", p.Name)
	}
	if !k.takesPart() {
		return probeResponse{Abstains: true}, nil
	}
	found := make(chan string, 1)
	err := k.onDirectory(ctx, func() error {
		problem, err := k.look(p)
		found <- problem
		return err
	})
	k.mu.Lock()
	defer k.mu.Unlock()
	if ctx.Err() == nil {
		k.lastRound, k.unusable = time.Now(), err
	}
	if err != nil {
		return probeResponse{}, stream.Errorf(stream.CodeUnavailable, "cannot read the directory of the buckets: %w", err)
	}
	problem := <-found
	if problem == "" {
		k.seen[p.Writer] = p.Name
	}
	return probeResponse{Problem: problem}, nil
}

// look returns why this node does not find a probe, or "".
func (k *Checker) look(p probe) (problem string, _ error) {
	switch {
	case p.Remote && k.place.Remote:
		return "", nil
	case p.Remote:
		return "uses a directory and node " + p.Writer + " an object store", nil
	case k.place.Remote:
		return "uses an object store and node " + p.Writer + " a directory", nil
	case k.replaced():
		return "must be restarted, because " + k.place.Dir + " was mounted, moved or replaced after its start", nil
	}
	_, err := k.root.Stat(p.path())
	if errors.Is(err, fs.ErrNotExist) {
		return "does not see in " + k.place.Dir + " the files that node " + p.Writer + " writes", nil
	}
	return "", err
}

// replaced reports whether the path no longer leads to the directory that the node has opened. Delivery
// and the S3 API keep using the open one, while queries use the path.
func (k *Checker) replaced() bool {
	opened, err := k.root.Stat(".")
	if err != nil {
		return false // look reports it
	}
	current, err := os.Stat(k.place.Dir)
	return errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(opened, current)
}
