package values

import "errors"

// Recycler may take a journal file instead of its removal. It must rename the file, and may then
// overwrite it only if unused returns true.
type Recycler func(file uint32, unused func() bool) error

// RecycleWith sets the Recycler. It must be called before any other method.
func (f *Files) RecycleWith(recycle Recycler) { f.recycle = recycle }

// Distrust keeps a file from being recycled, because it is corrupt or a read of it has failed.
func (f *Files) Distrust(file uint32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.distrusted[file] = true
}

// countOpen tracks the descriptors of a file. One is counted before it is opened and until it has
// been closed, so a file that has lost its name and has no count can never be read again.
func (f *Files) countOpen(file uint32, change int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.descriptors[file] += change; f.descriptors[file] == 0 {
		delete(f.descriptors, file)
	}
}

// removeJournalFile recycles or removes a journal file, if it exists.
func (f *Files) removeJournalFile(file uint32) error {
	var err error
	if f.recycle != nil {
		err = f.recycle(file, func() bool { return f.reusable(file) })
	}
	if err := errors.Join(err, f.unlink(file, journalSuffix)); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.distrusted, file)
	return nil
}

func (f *Files) reusable(file uint32) bool {
	f.forget(file)
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.descriptors[file] == 0 && !f.distrusted[file]
}
