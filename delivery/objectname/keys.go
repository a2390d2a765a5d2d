package objectname

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// KeyConfig is what the keys of a channel are made of beside the batch.
type KeyConfig struct {
	Template  string // "" is that of the service
	Channel   string // its name
	ID        string // of this channel, in any cluster
	Stream    string // the name of the stream
	Extension string // that the compression has, with its dot; "" for none
}

// Keys names the objects of a channel of the Kinesis API, by a template. What makes a key unique
// stands before the extension. Any goroutine may use it.
type Keys struct {
	stem      string // of which only times are open
	extension string
	id        string
}

const (
	defaultKeys = "kinesis-channel/!{channel-name}/!{channel-id}/!{yyyy}/!{MM}/!{dd}/!{HH}/!{channel-name}-!{channel-id}-!{yyyy}-!{MM}-!{dd}-!{HH}-!{mm}!{extension}"
	// maxKey is how long a key may be before the service makes it unique.
	maxKey = 986
)

// keyTimes are the variables that stand for a time, with their layouts.
var keyTimes = map[string]string{"yyyy": "2006", "yy": "06", "MM": "01", "dd": "02", "HH": "15", "mm": "04"}

var (
	keyVariable = regexp.MustCompile(`!\{([^{}]*)\}`)
	keyEnd      = regexp.MustCompile(`^(?::(\.[a-z0-9.]+))?\}$`) // behind "!{extension"
	notInKeys   = regexp.MustCompile(`[^a-zA-Z0-9!\-_'.*()/=]`)
)

func badKeys(format string, args ...any) error {
	return invalid("OutputKeyTemplate is invalid: %s", fmt.Sprintf(format, args...))
}

// NewKeys refuses, with a stream.CodeInvalidArgument, a template of which a key could come that no
// object can have. Those of compressed objects must end with an extension.
func NewKeys(c KeyConfig) (*Keys, error) {
	k := &Keys{id: c.ID}
	stem, end, extended := strings.Cut(cmp.Or(c.Template, defaultKeys), "!{extension")
	if extended {
		given := keyEnd.FindStringSubmatch(end)
		if given == nil {
			return nil, badKeys("!{extension} or !{extension:.text} must come last, with the text in lower case.")
		}
		k.extension = cmp.Or(given[1], c.Extension)
	}
	literals := keyVariable.ReplaceAllString(stem, "")
	switch bad := notInKeys.FindString(literals); {
	case c.Extension != "" && !extended:
		return nil, badKeys("keys of compressed objects must end with !{extension}.")
	case strings.Contains(literals, "!{"):
		return nil, badKeys("!{ is not closed.")
	case bad != "":
		return nil, badKeys("%q is not allowed.", bad)
	case literals == stem && !extended:
		return nil, badKeys("it must contain a variable.")
	case strings.HasPrefix(stem, "/") || strings.HasSuffix(stem+end, "/") || strings.Contains(stem, "//") || strings.Contains(stem+end, ".."):
		return nil, badKeys("it must neither begin nor end with /, nor contain // or two dots.")
	}
	if err := k.fill(stem, map[string]string{"channel-name": c.Channel, "channel-id": c.ID, "stream-name": c.Stream}); err != nil {
		return nil, err
	}
	return k, k.try()
}

// fill puts what is known in the place of its variables.
func (k *Keys) fill(stem string, known map[string]string) (err error) {
	k.stem = keyVariable.ReplaceAllStringFunc(stem, func(variable string) string {
		name := variable[len("!{") : len(variable)-1]
		value, ok := known[name]
		switch {
		case ok:
			return value
		case keyTimes[name] == "":
			err = badKeys("unknown variable %q.", name)
		}
		return variable
	})
	return err
}

// try makes a key. All have the same length.
func (k *Keys) try() error {
	at := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	if len(k.expanded(at))+len(k.extension) > maxKey {
		return badKeys("keys are longer than %d characters.", maxKey)
	}
	if _, err := k.Records(Batch{Arrived: at}); err != nil {
		return badKeys("%v.", err)
	}
	return nil
}

func (k *Keys) expanded(at time.Time) string {
	at = at.UTC()
	var pairs []string
	for variable, layout := range keyTimes { // in any order: none is a part of another
		pairs = append(pairs, "!{"+variable+"}", at.Format(layout))
	}
	return strings.NewReplacer(pairs...).Replace(k.stem)
}

// Records is the key of the object that holds the batch.
func (k *Keys) Records(b Batch) (string, error) {
	sum := sha256.Sum256(append(b.ID[:], k.id...))
	key := k.expanded(b.Arrived) + "-" + uuid([16]byte(sum[:16])) + k.extension
	return key, Check(key)
}
