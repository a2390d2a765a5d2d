package observe

import (
	"io"
	"log/slog"
	"time"
)

// NewLogger logs to w in the format "text" or "json", from level on. Of many equal records in a second
// it logs the first, unless somebody debugs.
func NewLogger(w io.Writer, format string, level slog.Level) *slog.Logger {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: plainErrors}
	var h slog.Handler = slog.NewTextHandler(w, options)
	if format == "json" {
		h = slog.NewJSONHandler(w, options)
	}
	if level > slog.LevelDebug {
		h = newSampler(h, clock{now: time.Now, after: func(d time.Duration, f func()) { time.AfterFunc(d, f) }})
	}
	return slog.New(h)
}

// plainErrors keeps errors that carry stack traces to what they say.
func plainErrors(_ []string, a slog.Attr) slog.Attr {
	if err, ok := a.Value.Any().(error); ok {
		return slog.String(a.Key, err.Error())
	}
	return a
}
