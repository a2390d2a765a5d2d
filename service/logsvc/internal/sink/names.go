package sink

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/stream"
)

// resolve returns where an entry belongs, and its text as it is stored.
func (s *Sink) resolve(e logsink.Entry, now time.Time) (to target, name, text string) {
	text = strings.ToValidUTF8(e.Text, "?")
	if strings.HasPrefix(e.ARN, "arn:aws:lambda:") {
		if e.Stream == "" {
			e.Stream = now.UTC().Format("2006/01/02") + "/[$LATEST]" + s.instance
		}
		if !strings.HasSuffix(text, "\n") { // as on AWS; tools print the messages as they are
			text += "\n"
		}
	}
	if to.realm, to.group, name = e.Place(); e.As != nil {
		to.role = *e.As
	}
	return to, name, text
}

func checkNames(group, name string) error {
	const groupCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-/#"
	if group == "" || strings.Trim(group, groupCharacters) != "" || strings.ContainsAny(name, ":*") || max(len(group), utf8.RuneCountInString(name)) > 512 {
		return stream.Errorf(stream.CodeValidation, "invalid log group %.512q or log stream %.512q", group, name)
	}
	return nil
}
