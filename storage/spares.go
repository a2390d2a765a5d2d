package storage

import "time"

// spareCheckInterval is the time between looks at the free space while there are spares.
const spareCheckInterval = time.Second

// spareState is the part of a Store that limits how long recycled journal files keep deleted values
// and disk space (docs/internals/design/storage.md#recycled-files).
type spareState struct {
	added   chan struct{}
	stop    chan struct{}
	stopped chan struct{} // nil unless watchSpares was started
}

// recycle offers the journal a file that is about to be removed.
func (s *Store) recycle(file uint32, unused func() bool) error {
	w := s.journal.writer.Load()
	// Until the cluster has finalized version 7, the next start may be that of a release which would
	// leave the stale bytes in a recycled file.
	if w == nil || dbOf(s).FormatMajorVersion() < newestFormat || !s.roomForSpares() {
		return nil
	}
	kept, err := w.Recycle(file, unused)
	if kept {
		select {
		case s.spares.added <- struct{}{}:
		default:
		}
	}
	return err
}

func (s *Store) roomForSpares() bool { return !s.Crowded() && !s.shortOfSpace() }

// roomToAllocate reports whether a whole journal file can be allocated without making space short.
func (s *Store) roomToAllocate() bool {
	_, total, spare, err := s.Space()
	return err == nil && spare > int64(total/20)+maxJournalFileBytes && !s.Crowded()
}

func (s *Store) startSpares() {
	s.spares.stop, s.spares.stopped = make(chan struct{}), make(chan struct{})
	go s.watchSpares()
}

func (s *Store) stopSpares() {
	if s.spares.stopped == nil {
		return
	}
	close(s.spares.stop)
	select {
	case <-s.spares.stopped:
	case <-s.gone: // the disk may not respond
	}
}

// watchSpares has its own goroutine because a pass of the collector is too costly to run every second.
func (s *Store) watchSpares() {
	defer close(s.spares.stopped)
	var due <-chan time.Time
	for {
		select {
		case <-s.spares.added:
		case <-due:
		case <-s.spares.stop:
			return
		case <-s.gone:
			return
		}
		due = nil
		if err := s.expireSpares(!s.roomForSpares()); err != nil {
			s.cfg.Logger.Warn("cannot remove a spare journal file", "error", err)
			due = time.After(time.Minute)
		} else if _, _, stale := s.journal.writer.Load().Spares(); stale {
			due = time.After(spareCheckInterval)
		}
	}
}

// expireSpares removes the spares and stale bytes that are due, or all of them.
func (s *Store) expireSpares(all bool) error {
	w := s.journal.writer.Load()
	err := w.RemoveSpares(all)
	if failure := s.journalFailed(w.CutStale(all)); failure != nil {
		return failure
	}
	return err
}

// spareFiles returns the number and size of the spares.
func (s *Store) spareFiles() (count, bytes uint64) {
	if w := s.journal.writer.Load(); w != nil {
		count, bytes, _ = w.Spares()
	}
	return count, bytes
}
