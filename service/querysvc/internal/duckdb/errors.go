package duckdb

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
)

// Kind classifies an Error.
type Kind int

// The kinds of errors. All but Internal are caused by the query or its data.
const (
	Internal   Kind = iota // DuckDB could not start, or crashed
	Syntax                 // the text is not SQL
	Invalid                // an unknown name, or a wrong type or argument
	NotAllowed             // the query asks for something outside its tables
	Data                   // a file or value cannot be read or converted
	Exhausted              // a limit was reached
)

// Error is the failure of a query. Its message contains no paths of the host, so callers may see it.
type Error struct {
	Kind    Kind
	Message string
	Offset  int // of a syntax error, in bytes
}

func (e *Error) Error() string { return e.Message }

const maxMessageBytes = 2000

func errorf(kind Kind, format string, args ...any) error {
	message := fmt.Sprintf(format, args...)
	if len(message) > maxMessageBytes {
		message = message[:maxMessageBytes] + "..."
	}
	return &Error{Kind: kind, Message: strings.ToValidUTF8(message, "")}
}

func systemError(action string, err error) error {
	if withPath, ok := errors.AsType[*fs.PathError](err); ok {
		err = withPath.Err
	}
	return errorf(Internal, "cannot %s: %v", action, err)
}

var (
	// exception matches DuckDB's error in JSON, also if cappedBuffer has cut it off.
	exception = regexp.MustCompile(`"exception_type":"([^"]*)","exception_message":"((?:[^"\\]|\\[^u]|\\u\w{4})*)`)
	// csvFile matches the file of a CSV error, which DuckDB names only after its advice.
	csvFile = regexp.MustCompile(`(?s)\n  file = (.*?)\n  delimiter = `)
	// uselessAdvice matches the parts of messages about settings and generated SQL, which a caller cannot change.
	uselessAdvice = regexp.MustCompile(`(?s)(\n+LINE \d+:|\s*Possible (fixes|[sS]olutions?):|\nhint: |\n+Stack Trace:|, or SET \w+ ?=|\s*Please try installing|\s*Try auto-detecting|\n+ +file = ).*`)
)

// exitError explains why a stopped process ended.
func (s *Session) exitError(p *process) error {
	ended := p.child.Stop()
	if errors.Is(ended, sandbox.ErrOutOfMemory) {
		return errorf(Exhausted, "the query was %v", ended)
	}
	exit := fmt.Sprint(ended)
	class, message := "", string(p.stderr)
	if match := exception.FindStringSubmatch(message); match != nil {
		class = match[1]
		_ = json.Unmarshal([]byte(`"`+match[2]+`"`), &message) // on failure the raw text stays
	}
	switch {
	case strings.Contains(exit, syscall.SIGXFSZ.String()), class == "IO" && strings.Contains(message, "File too large"),
		class == "Out of Memory" && strings.Contains(message, "max_temp_directory_size"):
		return s.scratchError()
	case class == "Out of Memory", strings.Contains(message, "std::bad_alloc"):
		return s.memoryError()
	}
	if parts := strings.Split(message, library.FailureMark); len(parts) > 2 && class != "Binder" && class != "Parser" {
		return errorf(Data, "%s", s.hidePaths(parts[1], p))
	}
	if match := csvFile.FindStringSubmatch(message); match != nil {
		message = "in file " + match[1] + ": " + message
	}
	message = strings.TrimSpace(s.hidePaths(uselessAdvice.ReplaceAllString(message, ""), p))
	kind := Invalid
	switch class {
	case "":
		return errorf(Internal, "DuckDB ended unexpectedly (%s): %s", exit, cmp.Or(message, "no message"))
	case "INTERNAL", "FATAL":
		kind = Internal
	case "Parser", "Syntax":
		kind = Syntax
	case "Permission", "Missing Extension":
		kind = NotAllowed
	case "IO", "Conversion", "Invalid Input", "Out of Range":
		kind = Data
	}
	return errorf(kind, "%s Error: %s", class, message)
}

// hidePaths replaces the host's paths in a message or plan.
func (s *Session) hidePaths(text string, p *process) string {
	paths := []string{s.root, s.program.Path}
	for file := range p.files {
		if strings.Contains(text, file) {
			paths = append(paths, file)
		}
	}
	slices.SortFunc(paths, func(a, b string) int { return len(b) - len(a) }) // one may be a prefix of another
	var pairs []string
	for _, path := range paths {
		name := filepath.Base(path)
		if alias, ok := s.aliases.Load(path); ok {
			name = alias.(string)
		}
		pairs = append(pairs, path, name)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}
