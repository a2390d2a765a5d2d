package damage

import (
	"bytes"
	"runtime/debug"
	"strings"
)

// holdCompactions makes compactions wait before their next read. Otherwise one could replace a new table
// before a test has damaged it.
func (m *member) holdCompactions() (release func()) {
	released := make(chan struct{})
	m.held.Store(&released)
	return func() {
		m.held.Store(nil)
		close(released)
	}
}

// compactionHook is for faultfs.HookReads.
func (m *member) compactionHook(path string) (reading func()) {
	if !strings.HasSuffix(path, ".sst") {
		return nil
	}
	return func() {
		if released := m.held.Load(); released != nil && bytes.Contains(debug.Stack(), []byte(".compact1(")) {
			<-*released
		}
	}
}
