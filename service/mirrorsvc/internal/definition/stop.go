package definition

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
	"github.com/runnel-io/runnel/stream"
)

// Stop is an error that ends the copying of a stream until an operator acts.
type Stop struct {
	Cause   Cause  `json:"cause"`
	Message string `json:"message"`
}

// Cause classifies a Stop.
type Cause string

// The causes.
const (
	SourceGone  Cause = "source-gone"
	CopyDeleted Cause = "copy-deleted"
	NameTaken   Cause = "name-taken"
	Loop        Cause = "loop"
	Encrypted   Cause = "encrypted"
	Diverged    Cause = "diverged"
	// An operator has asked for these two; see Stream.Left.
	PromotedAlone Cause = "promoted"
	Dropped       Cause = "dropped"
)

// The stops with a fixed message.
var (
	ErrEncrypted     = &Stop{Encrypted, "the source is encrypted, and the mirror has neither a local key nor consent to clear text"}
	ErrSourceDeleted = &Stop{SourceGone, "the stream has been deleted at the source"}
	ErrRecreated     = &Stop{SourceGone, "the stream has been deleted and recreated at the source"}
	ErrCopyDeleted   = &Stop{CopyDeleted, "the copy has been deleted"}
	ErrLoop          = &Stop{Loop, "the source copies it from this cluster, so the mirror would be a loop"}
	ErrNameTaken     = &Stop{NameTaken, "a local stream has the same name, and a mirror never overwrites one"}
	ErrDropped       = &Stop{Dropped, "the stream has been dropped from the mirror, but its copy still exists"}
)

func (s *Stop) Error() string { return s.Message }

// Remedy says what the operator can do about a stopped stream. It never affects the mirror's other streams.
func (m *Mirror) Remedy(st *Stream) string {
	command := func(verb, flags string) string {
		return fmt.Sprintf(`"runnel mirror %s %s --stream %s%s"`, verb, m.Name, st.Name, flags)
	}
	switch cause := st.Stop.Cause; {
	case cause == Encrypted:
		return `run "runnel mirror update" with --key-id or --allow-clear-text`
	case cause == CopyDeleted:
		return "resume the mirror to copy the stream again, or run " + command("drop", "")
	case cause == NameTaken:
		return "to copy it, delete the local stream and resume the mirror; otherwise run " + command("drop", "")
	case cause == Loop:
		return "use patterns that do not overlap in the two directions, or run " + command("drop", "")
	case st.DeletedAtSource():
		return fmt.Sprintf("to keep the copy, run %s; to delete it, run %s", command("promote", ""), command("drop", ""))
	}
	return fmt.Sprintf("to keep the copy, run %s; to delete it, run %s, after which %s copies the source's stream anew",
		command("promote", " --force"), command("drop", ""), command("resume", ""))
}

// StopIfInvalid turns an error about what a source has sent into a Stop, because a retry cannot cure it.
func StopIfInvalid(err error) error {
	if HasCode(err, stream.CodeInvalidArgument, stream.CodeValidation) {
		return &Stop{Diverged, Text(err)}
	}
	return err
}

// HasCode reports whether err is a *stream.Error with one of the codes.
func HasCode(err error, codes ...stream.Code) bool {
	e, ok := errors.AsType[*stream.Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// Text returns an error as one short line, because it may quote the source. It returns "" for nil.
func Text(err error) string {
	if err == nil {
		return ""
	}
	return shorten(err.Error())
}

func shorten(text string) string {
	const maxBytes = 500
	if text = termsafe.Line(text); len(text) > maxBytes {
		return strings.ToValidUTF8(text[:maxBytes], "") + "..."
	}
	return text
}
