package streamcmd

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/client"
)

// compressionView is a stream's compression as --output json shows it.
type compressionView struct {
	Setting       client.Compression `json:"setting"`
	Effective     client.Compression `json:"effective"`
	Encrypted     bool               `json:"encrypted,omitempty"`
	NeedsFinalize bool               `json:"needsFinalize,omitempty"`
	Stale         bool               `json:"stale,omitempty"`
}

// viewWithCompression omits the compression if the node cannot report it, as an older one cannot.
func viewWithCompression(ctx context.Context, c *client.Client, info client.StreamInfo) StreamView {
	view := viewOf(info)
	if found, err := c.Compression(ctx, info.Name); err == nil {
		view.Compression = new(compressionView(found))
	}
	return view
}

func (v *compressionView) String() string {
	switch {
	case v == nil:
		return "-"
	case v.NeedsFinalize:
		return `none (needs "runnel cluster finalize")`
	case v.Setting == client.CompressionDefault && v.Encrypted:
		return "none (default for an encrypted stream)"
	case v.Setting == client.CompressionDefault:
		return fmt.Sprintf("%s (default)", v.Effective)
	case v.Encrypted && v.Effective != client.CompressionNone:
		return fmt.Sprintf("%s (sizes can reveal what encrypted records contain)", v.Effective)
	}
	return string(v.Effective)
}

// compressionNote ends the result of a command that was given --compression.
func (s *streamSettings) compressionNote(v StreamView) string {
	switch {
	case s.compression == "":
		return ""
	case v.Compression == nil:
		return ", compression not confirmed (an older node ignores --compression)"
	}
	return ", compression " + v.Compression.String()
}
