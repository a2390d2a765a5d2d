package host

import "sync"

// TailLog keeps the end of what the node said, for when it fails.
type TailLog struct {
	mu   sync.Mutex
	text []byte
}

const logKept = 8 << 10

func (l *TailLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, p...)
	if len(l.text) > 2*logKept {
		l.text = append(l.text[:0], l.text[len(l.text)-logKept:]...)
	}
	return len(p), nil
}

func (l *TailLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text[max(0, len(l.text)-logKept):])
}
