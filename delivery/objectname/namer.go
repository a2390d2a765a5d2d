package objectname

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"time"
	"unicode/utf8"

	_ "time/tzdata" // names must not depend on what a machine knows of time zones

	"github.com/runnel-io/runnel/stream"
)

// Config is what names are made of beside the batch.
type Config struct {
	Stream    string // the delivery stream
	Version   int    // of its configuration
	Prefix    string
	Errors    string // the prefix of failed records
	Extension string // with its dot; "" for none
	Zone      string // "" is UTC
	// Partitioned tells that the prefix has keys of records: objects have one prefix each.
	Partitioned bool
}

// Namer names the objects of one version of a delivery stream. Any goroutine may use it.
type Namer struct {
	cfg    Config
	zone   *time.Location
	prefix template
	errors template
}

// Batch is what an object holds the records of.
type Batch struct {
	ID      [16]byte  // the same whenever the batch comes again, and of no other
	Arrived time.Time // of its first record
	// Keys are what the records have in common, as "partitionKeyFromQuery:customer".
	Keys map[string]string
}

const defaultTime = "!{timestamp:yyyy/MM/dd/HH/}"

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// New checks the configuration as Firehose does. What is wrong with it is a
// stream.CodeInvalidArgument.
func New(cfg Config) (*Namer, error) {
	n := &Namer{cfg: cfg}
	var err error
	if n.zone, err = zoneOf(cfg.Zone); err != nil {
		return nil, err
	}
	if n.prefix, err = parseTemplate(cfg.Prefix); err != nil {
		return nil, invalid("Prefix: %v", err)
	}
	if n.errors, err = parseTemplate(cfg.Errors); err != nil {
		return nil, invalid("ErrorOutputPrefix: %v", err)
	}
	if err := n.checkExpressions(); err != nil {
		return nil, err
	}
	if err := checkExtension(cfg.Extension); err != nil {
		return nil, err
	}
	if err := n.complete(); err != nil {
		return nil, err
	}
	return n, n.try()
}

func zoneOf(name string) (*time.Location, error) {
	if name == "" || name == "Local" {
		name = "UTC"
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, invalid("CustomTimeZone: unknown time zone %.50q", name)
	}
	return zone, nil
}

// sic: the words of the service, which programs compare.
const constraint = "Ths supplied prefix(es) do not satisfy the following constraint: "

func (n *Namer) checkExpressions() error {
	switch {
	case n.cfg.Partitioned && len(n.prefix.keys()) == 0:
		return invalid("Prefix must contain !{partitionKeyFromQuery:...} or !{partitionKeyFromLambda:...} when Dynamic Partitioning is enabled.")
	case len(n.errors.keys()) > 0:
		return invalid(constraint + "ErrorOutputPrefix cannot contain Dynamic Partitioning Namespaces")
	case len(n.prefix.keys()) > 0 && !n.cfg.Partitioned:
		return invalid("Dynamic Partitioning Namespaces can only be part of a prefix expression when Dynamic Partitioning is enabled.")
	case n.prefix.has(exprFirehose, valueFailureKind):
		return invalid(constraint + "Prefix cannot contain !{firehose:error-output-type}")
	case n.prefix.expressions() && n.cfg.Errors == "":
		return invalid(constraint + "ErrorOutputPrefix cannot be null or empty when Prefix contains expressions")
	case n.errors.expressions() && !n.errors.has(exprFirehose, valueFailureKind):
		return invalid(constraint + "ErrorOutputPrefix must contain !{firehose:error-output-type} when it contains expressions")
	}
	return nil
}

var extension = regexp.MustCompile(`^(\.[0-9a-z!\-_.*'()]+)?$`)

func checkExtension(text string) error {
	if len(text) > 128 || !extension.MatchString(text) {
		return invalid("FileExtension: %.128q must be a dot followed by up to 127 characters from 0-9, a-z and !-_.*'()", text)
	}
	return nil
}

// complete adds what Firehose adds to prefixes that leave it out.
func (n *Namer) complete() error {
	times, err := parseTemplate(defaultTime)
	if err != nil {
		return err
	}
	if !n.errors.expressions() {
		if len(n.errors) == 0 {
			n.errors = append(n.errors, n.prefix...)
		}
		n.errors = append(n.errors, piece{space: exprFirehose, value: valueFailureKind}, piece{literal: "/"})
		n.errors = append(n.errors, times...)
	}
	if !n.prefix.has(exprTime, "") && !n.cfg.Partitioned {
		n.prefix = append(n.prefix, times...)
	}
	return nil
}

// try makes names as long as they get, so that a configuration which no object can have
// a name by is refused before there are records.
func (n *Namer) try() error {
	b := Batch{Arrived: time.Date(2030, time.September, 25, 12, 0, 0, 0, time.UTC)} // a Wednesday
	for _, k := range n.prefix.keys() {
		if b.Keys == nil {
			b.Keys = make(map[string]string)
		}
		b.Keys[k] = "x"
	}
	last := *n
	last.cfg.Version = 1<<31 - 1
	if _, err := last.Records(b); err != nil {
		return invalid("Prefix: %v", err)
	}
	if _, err := last.Failures(b, "AmazonOpenSearchService-failed"); err != nil {
		return invalid("ErrorOutputPrefix: %v", err)
	}
	return nil
}

// Keys are those that records must have, as "partitionKeyFromQuery:customer".
func (n *Namer) Keys() []string { return n.prefix.keys() }

// Records is the name of the object that holds the batch. It fails if records with such keys
// can have none.
func (n *Namer) Records(b Batch) (string, error) {
	for _, k := range n.prefix.keys() {
		if b.Keys[k] == "" {
			return "", fmt.Errorf("the record has no value for %s", k)
		}
	}
	name, err := n.name(n.prefix, b, "")
	if err != nil {
		return "", err
	}
	name += n.cfg.Extension
	return name, Check(name)
}

// Failures is the name of the object that tells which records of the batch failed. kind is
// the category, processing-failed for example. It has no extension: such objects are text.
func (n *Namer) Failures(b Batch, kind string) (string, error) {
	sum := sha256.Sum256(append(b.ID[:], kind...))
	b.ID = [16]byte(sum[:16])
	return n.name(n.errors, b, kind)
}

func (n *Namer) name(t template, b Batch, failure string) (string, error) {
	at := b.Arrived.In(n.zone)
	prefix := t.eval(values{time: at, seed: b.ID, failure: failure, keys: b.Keys})
	if runes := utf8.RuneCountInString(prefix); runes > maxPrefixRunes {
		return "", fmt.Errorf("a prefix has %d characters after its expressions are evaluated; the limit is %d", runes, maxPrefixRunes)
	}
	name := fmt.Sprintf("%s%s-%d-%s-%s", prefix, n.cfg.Stream, n.cfg.Version, at.Format("2006-01-02-15-04-05"), uuid(b.ID))
	return name, Check(name)
}

// uuid writes an id as a UUID of version 8: one whose bits have a meaning of their maker's.
func uuid(id [16]byte) string {
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
