package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

// PrintJSON writes v as indented JSON.
func PrintJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// Table writes rows in columns.
type Table struct {
	w      *tabwriter.Writer
	escape bool // cells are escaped before they are measured, so that columns stay aligned
}

// NewTable returns a table with an optional header.
func NewTable(w io.Writer, header ...string) *Table {
	t := &Table{tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), Terminal(w)}
	if len(header) > 0 {
		t.Row(lists.Map(header, func(title string) any { return title })...)
	}
	return t
}

// Row adds a row.
func (t *Table) Row(cells ...any) {
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = fmt.Sprint(c)
		if t.escape {
			texts[i] = termsafe.Line(texts[i])
		}
	}
	fmt.Fprintln(t.w, strings.TrimRight(strings.Join(texts, "\t"), "\t "))
}

// Optional adds a row with a label and a value, unless the value is empty.
func (t *Table) Optional(label, value string) {
	if value != "" {
		t.Row(label, value)
	}
}

// Flush writes the rows.
func (t *Table) Flush() error { return t.w.Flush() }

// Size formats a number of bytes: 1.5 MiB.
func Size(bytes int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	v, i := float64(bytes), 0
	for v >= 1024 && i < len(units)-1 {
		v, i = v/1024, i+1
	}
	if i == 0 {
		return fmt.Sprintf("%d B", bytes)
	}
	return fmt.Sprintf("%.1f %s", v, units[i])
}

// Number groups digits: 1,234,567.
func Number[T int | int64 | uint64](n T) string {
	s := fmt.Sprint(n)
	sign := ""
	if s[0] == '-' {
		sign, s = "-", s[1:]
	}
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return sign + s
}

// Plural formats a count: "1 record", "2 records".
func Plural[T int | int64 | uint64](n T, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return Number(n) + " " + what + "s"
}

// Moment formats a time as --from reads it, and the zero time as "".
func Moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// Took formats a rounded duration.
func Took(d time.Duration) string {
	if d < 10*time.Second {
		return d.Round(time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// Terminal reports whether w is a terminal.
func Terminal(w any) bool { return progress.Terminal(w) }

// Home abbreviates the home directory in path as "~".
func Home(path string) string {
	if dir, err := os.UserHomeDir(); err == nil && dir != "/" {
		if rest, ok := strings.CutPrefix(path, dir+"/"); ok {
			return "~/" + rest
		}
	}
	return path
}

// ShellQuote returns text as one word for a POSIX shell.
func ShellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// Dash returns text, or "-" if it is empty.
func Dash(text string) string { return cmp.Or(text, "-") }

// GroupName formats the ID of a Raft group.
func GroupName(id uint32) string {
	if id == 0 {
		return "metadata"
	}
	return fmt.Sprint(id)
}

// Hours formats a retention period: "24 hours", "7 days".
func Hours(hours int) string {
	if hours > 24 && hours%24 == 0 {
		return fmt.Sprintf("%d days", hours/24)
	}
	return fmt.Sprintf("%d hours", hours)
}
