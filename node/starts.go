package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/runnel-io/runnel/internal/host/peer"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// startsFile holds "runnel start 1\n", sixteen hexadecimal digits and a line feed: the
// last start, as metadata.Node has it. The store adds a checksum.
const (
	startsFile   = "starts"
	startsHeader = "runnel start 1\n"
)

// nextStart counts a start of the node, durably before anybody hears of it. So a copy
// of the data directory is told from the node, and an old one from a new one.
func nextStart(store *storage.Store) (uint64, error) {
	var last uint64
	b, err := store.ReadFile(startsFile)
	if err == nil {
		if _, err := fmt.Sscanf(string(b), startsHeader+"%016x\n", &last); err != nil {
			return 0, fmt.Errorf("read the start counter: %w: file %s has an unrecognized format", storage.ErrCorrupt, startsFile)
		}
	} else if !errors.Is(err, storage.ErrNotFound) {
		return 0, fmt.Errorf("read the start counter: %w", err)
	}
	next := (last>>32+1)<<32 | uint64(rand.Uint32())
	if err := store.WriteFile(startsFile, fmt.Appendf(nil, "%s%016x\n", startsHeader, next)); err != nil {
		return 0, fmt.Errorf("write the start counter: %w", err)
	}
	return next, nil
}

// ErrRefused is matched when others say that a node is not the one that it says it is.
var ErrRefused = errors.New("the cluster rejected this node")

// vet returns nil if a node that greets, or wants to join, may be the one that it says
// it is. CodeInUse: that one runs elsewhere. CodeAccessDenied: it can never be it.
func (n *Node) vet(ctx context.Context, other *nodev1.Greeting) error {
	id := other.GetNode()
	if caller := peer.Caller(ctx); caller != "" && caller != id {
		return stream.Errorf(stream.CodeAccessDenied, "node %s cannot identify itself as node %s", caller, id)
	}
	if id == n.id {
		if other.GetStart() == n.start {
			return nil
		}
		return duplicate(other, n.cfg.Broker.Advertised.Peer)
	}
	if known, ok := n.nodeOf(id); ok && known.Start != other.GetStart() {
		n.refreshMetadata(ctx) // it may lack that node's last start
	}
	if known, ok := n.nodeOf(id); ok {
		if got, has := peer.CertName(ctx); has && known.CertName != "" && got != known.CertName {
			return stream.Errorf(stream.CodeAccessDenied, "node %s has a certificate for %q, but is registered with one for %q", id, got, known.CertName)
		}
		if known.Outdates(other.GetStart()) {
			return stream.Errorf(stream.CodeAccessDenied, "node %s has since run with newer data, so the process at %s has a stale copy; restart that process with an empty data directory",
				id, other.GetAddress())
		}
	}
	if at := n.whereIs(id); at != "" && other.GetAddress() != "" && at != other.GetAddress() && n.runsAt(ctx, at, other) {
		return duplicate(other, at)
	}
	return nil
}

// refreshMetadata tries a brief read barrier. It may fail, because nodes greet each other before they can
// elect a leader. The metadata leader checks the start again when it is announced.
func (n *Node) refreshMetadata(ctx context.Context) {
	if b := n.open.Load(); b != nil && b.MetadataLeader() != "" {
		ctx, cancel := context.WithTimeout(ctx, greetWait/4)
		defer cancel()
		_ = b.Cluster().ReadBarrier(ctx)
	}
}

func duplicate(other *nodev1.Greeting, at string) error {
	return stream.Errorf(stream.CodeInUse, "duplicate identity: node %s is running at %s, but the process at %s claims the same ID; if its data directory was copied, restart it with an empty one",
		other.GetNode(), at, other.GetAddress())
}

// runsAt tells whether another process than the one that greets answers as the same
// node at an address.
func (n *Node) runsAt(ctx context.Context, at string, other *nodev1.Greeting) bool {
	ctx, cancel := context.WithTimeout(ctx, greetWait/2)
	defer cancel()
	me := n.greeting()
	me.Address = "" // so that nobody is looked for in turn
	resp, err := n.greetOne(ctx, at, me)
	return err == nil && resp.GetFrom().GetNode() == other.GetNode() && resp.GetFrom().GetStart() != other.GetStart()
}

// refusal is the error of one that was greeted and says that this node is not who it
// says it is, nil if none does. One that serves does not give way to a process that
// has just begun.
func refusal(errs []error, serves bool) error {
	for _, err := range errs {
		if code := stream.CodeOf(err); code == stream.CodeAccessDenied || code == stream.CodeInUse && !serves {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
	}
	return nil
}
