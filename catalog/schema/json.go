package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"github.com/valyala/fastjson"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// jsonSchema is one of JSON Schema. Without $schema it is of draft 7.
type jsonSchema struct {
	document any // as package json reads it
	row      *hive.Type
	err      error // why there are no columns

	mu       sync.Mutex
	compiled *jsonschema.Schema
	unfit    *jsonschema.Schema // what compiled is not for
	work     meter              // of the record that is looked at
}

// place is the name that the definition has for the library.
const place = "schema:///definition"

// nowhere is where schemas are that a definition names beside itself.
type nowhere struct{}

func (nowhere) Load(url string) (any, error) {
	return nil, fmt.Errorf("%.200s is outside the definition; external references are not supported", url)
}

func parseJSON(definition string) (Schema, error) {
	if err := measure([]byte(definition), maxDefinitionValues, maxDefinitionDepth); err != nil {
		return nil, err
	}
	s := &jsonSchema{}
	if err := json.Unmarshal([]byte(definition), &s.document); err != nil {
		return nil, fmt.Errorf("not valid JSON: %w", err)
	}
	if _, ok := s.document.(map[string]any); !ok {
		return nil, errors.New("not a JSON object")
	}
	if err := guarded(s.compile); err != nil {
		return nil, err
	}
	root, err := fastjson.Parse(definition)
	if err != nil {
		return nil, fmt.Errorf("not valid JSON: %w", err)
	}
	s.row, s.err = (&columns{root: root}).row()
	return s, nil
}

func (s *jsonSchema) compile() error {
	c := jsonschema.NewCompiler()
	c.UseLoader(nowhere{})
	c.DefaultDraft(jsonschema.Draft7)
	c.UseRegexpEngine((&patterns{budget{maxPatternSteps}, map[string]*pattern{}, &s.work}).compile)
	all := parts{work: &s.work}
	c.RegisterVocabulary(&jsonschema.Vocabulary{URL: "schema:///work", Compile: all.add})
	c.AssertVocabs()
	err := c.AddResource(place, s.document)
	if err == nil {
		s.compiled, err = c.Compile(place)
	}
	if err != nil {
		return errors.New(inOneLine(err))
	}
	s.unfit = &jsonschema.Schema{DraftVersion: 7, Not: s.compiled}
	return all.insert()
}

func (s *jsonSchema) Columns() (*hive.Type, error) { return s.row, s.err }

func (s *jsonSchema) Row(record []byte) ([]byte, error) {
	if err := measure(record, maxValues, maxNesting); err != nil {
		return nil, err
	}
	var v any // numbers as float64: those that would take long to compare are refused
	if err := json.Unmarshal(record, &v); err != nil {
		return nil, fmt.Errorf("not valid JSON: %w", err)
	}
	return record, s.check(v, len(record))
}

// Steps that a record may take, about a second, and those to find out why it does not fit. The
// reasons that the library collects take memory, so it is asked for them apart.
const (
	maxSteps       = 1_000_000
	maxReasonSteps = 50_000
	maxReasonBytes = 1 << 20 // of the record, which the reason may cite
)

var errUnfit = errors.New("the record does not match the schema")

func (s *jsonSchema) check(v any, size int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	fits := false
	s.work = meter{budget{maxSteps}, true}
	if err := guarded(func() error { fits = s.unfit.Validate(v) != nil; return nil }); fits || err != nil {
		return err
	}
	if size > maxReasonBytes {
		return errUnfit
	}
	s.work = meter{budget{maxReasonSteps}, false}
	err := guarded(func() error { return s.compiled.Validate(v) })
	if err == nil || errors.Is(err, errWork) {
		return errUnfit
	}
	return errors.New(inOneLine(err))
}

// inOneLine is what the library says first, without the name that only it uses.
func inOneLine(err error) string {
	if of, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok {
		err = of.Err
	}
	text := err.Error
	if all, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		text = func() string { return strings.Join(reasons(all, nil), "; ") }
	}
	return fmt.Sprintf("%.2000s", strings.Join(strings.Fields(strings.ReplaceAll(text(), place, "")), " "))
}

// maxReasons is how many are told, so that one is about the right one of some alternatives.
const maxReasons = 4

// reasons are the first of a tree, which can be as large as the record.
func reasons(of *jsonschema.ValidationError, all []string) []string {
	for _, cause := range of.Causes {
		if len(all) < maxReasons {
			all = reasons(cause, all)
		}
	}
	if len(of.Causes) > 0 {
		return all
	}
	switch k := of.ErrorKind.(type) { // what is wrong comes behind what it cites
	case *kind.Format:
		k.Got = fmt.Sprintf("%.200v", k.Got)
	case *kind.Pattern:
		k.Got = fmt.Sprintf("%.200s", k.Got)
	}
	return append(all, of.Error())
}
