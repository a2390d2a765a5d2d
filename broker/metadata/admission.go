package metadata

import "github.com/runnel-io/runnel/stream"

// Rate is a limit on requests per second, for each account and region or for each stream.
type Rate struct {
	PerSecond float64
	PerStream bool
}

func perAccount(perSecond float64) Rate { return Rate{PerSecond: perSecond} }
func perStream(perSecond float64) Rate  { return Rate{PerSecond: perSecond, PerStream: true} }

// Admission is what the metadata leader needs to know to accept a Setting from a client.
// It does not affect the replicated state.
type Admission struct {
	// Subject is the full name of the stream or delivery stream, or "" if there is none.
	Subject string
	// Class identifies the budget that the request is charged to, and Rate is its size. It
	// is the name of the command's type, unless the command has several budgets.
	Class string
	Rate  Rate
	// WhenDiskFull admits the request on a full disk: it frees space or cannot wait.
	WhenDiskFull bool
	// UpdatesStream reports that the change is complete when Subject is ACTIVE again.
	UpdatesStream bool
	// MinVersion is the format version that the setting requires, or 0.
	MinVersion uint32
}

// request is a Setting that clients may send.
type request interface {
	Setting
	subject() string
}

// AdmissionOf returns how c is admitted, or an error if clients may not send it.
func AdmissionOf(c Setting) (Admission, error) {
	r, ok := c.(request)
	if !ok {
		return Admission{}, stream.Errorf(stream.CodeInternal, "%T is not a setting", c)
	}
	spec := specOf(c)
	a := Admission{
		Subject: r.subject(), Class: typeOf(c).goType.Elem().Name(), Rate: spec.rate,
		WhenDiskFull: spec.freesSpace, UpdatesStream: spec.updatesStream, MinVersion: spec.minVersion,
	}
	switch c := c.(type) {
	case *SetTags:
		if len(c.Set) == 0 {
			a.Class = "UntagResource"
		}
	case *ChangeKey:
		if c.Change == EnableKey {
			return AdmissionOf(&AddKey{})
		}
		// Revoking a leaked key has a budget of its own and works on a full disk.
		a.WhenDiskFull = true
	}
	return a, nil
}
