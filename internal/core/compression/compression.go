// Package compression defines a stream's choice of compression.
package compression

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// Setting is how a stream's new records are compressed. Its values are stored in the metadata.
type Setting uint32

// The settings.
const (
	Default Setting = iota // Fast, or None while the stream is encrypted
	None
	Fast
	Small
)

var names = [...]string{"default", "none", "fast", "small"}

func (s Setting) String() string {
	if s > Small {
		return fmt.Sprintf("unknown (%d)", uint32(s))
	}
	return names[s]
}

// Check returns an error unless s is one of the settings.
func (s Setting) Check() *stream.Error {
	if s > Small {
		return stream.Errorf(stream.CodeValidation, "compression must be default, none, fast or small")
	}
	return nil
}

// Codec returns the codec of a setting that Effective has resolved.
func (s Setting) Codec() frames.Codec {
	switch s {
	case Fast:
		return frames.Fast
	case Small:
		return frames.Small
	}
	return frames.None
}

// Effective resolves Default. An encrypted stream is compressed only on request: a block mixes the
// records of different callers, so its compressed length reveals how much they have in common.
func (s Setting) Effective(encrypted bool) Setting {
	switch {
	case s != Default:
		return s
	case encrypted:
		return None
	}
	return Fast
}
