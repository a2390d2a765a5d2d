package memory

import (
	"container/list"
	"context"
	"time"
)

// NoLeader stands for the peer of a read whose group has no leader.
const NoLeader = "(no leader)"

// crowdedFor is how long after a read had to wait for a peer's part that TryForward refuses that peer.
const crowdedFor = time.Second

// peerPart is what the reads that wait for one peer have reserved of a share.
type peerPart struct {
	bytes   int64
	queue   list.List // of *waiter
	crowded time.Time // when a read last had to queue
}

// Forwarding is a read's permission to hold memory of a share while it waits for a peer. The zero value
// is that of a local read, which needs none.
//
// A read reserves memory for its response before it asks the leader. If the leader hangs, that memory
// stays reserved until an election. So the reads that wait for one peer get at most half of what those
// for other peers leave: one hung peer holds half of the share, two hold three quarters, and some is
// always left for local reads and healthy peers.
type Forwarding struct {
	share *Share
	peer  string
	bytes int64
}

// PeerOf returns the peer that a subscription's next read would wait for, or "" if it cannot say.
func PeerOf(ctx context.Context, subscription any) string {
	if s, ok := subscription.(interface{ ReadPeer(context.Context) string }); ok {
		return s.ReadPeer(ctx)
	}
	return ""
}

func (s *Share) partOf(peer string) *peerPart {
	part := s.peers[peer]
	if part == nil {
		if s.peers == nil {
			s.peers = map[string]*peerPart{}
		}
		part = &peerPart{}
		s.peers[peer] = part
	}
	return part
}

func (s *Share) partFits(part *peerPart, bytes int64) bool {
	return part.bytes+bytes <= (s.plainCapacity()-(s.forwarded-part.bytes))/2
}

// partAdmits lets one read of any size through, so that every peer can be read from.
func (s *Share) partAdmits(part *peerPart, bytes int64) bool {
	return part.bytes == 0 || s.partFits(part, bytes)
}

func (s *Share) addToPart(part *peerPart, bytes int64) {
	part.bytes += bytes
	s.forwarded += bytes
}

// TryForward is Forward for a read that can settle for less. It fails unless the bytes fit at once and
// no read for that peer had to wait recently, because a few large reservations would hold up many polls.
func (s *Share) TryForward(peer string, bytes int64) (f Forwarding, ok bool) {
	if peer == "" {
		return Forwarding{}, true
	}
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	part := s.partOf(peer)
	if part.queue.Len() > 0 || !s.partFits(part, bytes) || time.Since(part.crowded) < crowdedFor {
		return Forwarding{}, false
	}
	s.addToPart(part, bytes)
	return Forwarding{s, peer, bytes}, true
}

// ForwardWaits reports whether Forward would have to wait.
func (s *Share) ForwardWaits(peer string, bytes int64) bool {
	if peer == "" {
		return false
	}
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	part := s.partOf(peer)
	return part.queue.Len() > 0 || !s.partAdmits(part, bytes)
}

// Forward waits until a read from peer may reserve that many bytes, or returns the error of ctx. It
// reserves nothing: the caller acquires the bytes next, and calls Done when the peer has responded.
// An empty peer means a local read.
func (s *Share) Forward(ctx context.Context, peer string, bytes int64) (Forwarding, error) {
	if peer == "" {
		return Forwarding{}, nil
	}
	f := Forwarding{s, peer, bytes}
	s.plan.mu.Lock()
	part := s.partOf(peer)
	if part.queue.Len() == 0 && s.partAdmits(part, bytes) {
		s.addToPart(part, bytes)
		s.plan.mu.Unlock()
		return f, nil
	}
	w := &waiter{bytes, make(chan struct{})}
	place := part.queue.PushBack(w)
	part.crowded = time.Now()
	s.plan.mu.Unlock()
	select {
	case <-w.admitted:
		return f, nil
	case <-ctx.Done():
	}
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	select {
	case <-w.admitted:
		s.addToPart(part, -bytes)
	default:
		part.queue.Remove(place)
	}
	s.wakeParts()
	return Forwarding{}, ctx.Err()
}

// Done ends the permission. It must be called once.
func (f Forwarding) Done() {
	if s := f.share; s != nil {
		s.plan.mu.Lock()
		defer s.plan.mu.Unlock()
		s.addToPart(s.peers[f.peer], -f.bytes)
		s.wakeParts()
	}
}

// wakeParts admits the reads that fit now, and forgets the peers that are not in use.
func (s *Share) wakeParts() {
	for peer, part := range s.peers {
		for first := part.queue.Front(); first != nil; first = part.queue.Front() {
			w := first.Value.(*waiter)
			if !s.partAdmits(part, w.bytes) {
				break
			}
			s.addToPart(part, w.bytes)
			part.queue.Remove(first)
			close(w.admitted)
		}
		if part.bytes == 0 && time.Since(part.crowded) >= crowdedFor {
			delete(s.peers, peer)
		}
	}
}
