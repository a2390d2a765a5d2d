package format

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// maxSteps limits the steps of all paths together, and so the memory of a Decoder.
const maxSteps = 10 * MaxColumns

// jsonMapping is the compiled form of a schema's paths.
type jsonMapping struct {
	scanner
	root      node
	steps     int
	shared    []*column // the columns outside the expanded array
	flattened []*node   // the watched objects whose members are columns

	expandedPath string
	expanded     *node // the array that gives a row per element, or nil
	element      node  // the root of the paths into its elements
	perElement   []*column
	template     []value.Value // the shared values of the rows being expanded

	indexesRoot bool // a path indexes the document, so an array is one document and not a list of them
	mapsRoot    bool // a column takes the whole document, which may therefore be a scalar
}

func newJSONMapping(s Schema, columns []column) (*jsonMapping, error) {
	m := &jsonMapping{}
	for i, c := range s.Columns {
		path := cmp.Or(c.Mapping, memberPath(cmp.Or(s.RowPath, "$"), c.Name))
		if err := m.add(&columns[i], path); err != nil {
			return nil, fmt.Errorf("column %q has invalid mapping %s: %w", c.Name, quote(path), err)
		}
	}
	return m, nil
}

func (m *jsonMapping) add(c *column, path string) error {
	steps, err := parsePath(path)
	if err != nil {
		return err
	}
	if m.steps += len(steps); m.steps > maxSteps {
		return fmt.Errorf("the paths of a schema have at most %d steps in total", maxSteps)
	}
	all := step{index: allElements}
	if len(steps) == 0 {
		m.mapsRoot = true
	} else if steps[0].index != byKey {
		m.indexesRoot = true
	}
	for len(steps) > 0 && steps[len(steps)-1] == all { // a final [0:] selects the array itself
		steps = steps[:len(steps)-1]
	}
	at := slices.Index(steps, all)
	if at < 0 {
		c.source, m.shared = &m.root.descend(steps).token, append(m.shared, c)
		return nil
	}
	array, inner := m.root.descend(steps[:at]), steps[at+1:]
	if slices.Contains(inner, all) || m.expanded != nil && m.expanded != array {
		return errors.New("a schema can expand only one array into rows")
	}
	m.expanded, m.expandedPath = array, Column{Mapping: path}.ExpandedArray()
	c.source, m.perElement = &m.element.descend(inner).token, append(m.perElement, c)
	return nil
}

func (d *Decoder) decodeJSON() {
	m := d.json
	m.text = d.text
	for i := 0; i < len(m.text) && !d.exhausted(); {
		if m.text[i] != '{' {
			if i = m.nextDocument(i); i == len(m.text) {
				break
			}
		}
		start := i
		if m.text[i] == '[' && !m.indexesRoot {
			i = m.elements(i+1, d.listedDocument)
		} else {
			i = d.document(i, 0)
		}
		if i == failed && !d.exhausted() {
			i = m.afterFault(start)
			d.rejectSyntax(start, i)
		}
	}
	m.text = ""
}

func (d *Decoder) rejectSyntax(start, end int) {
	d.rowsLeft--
	d.reject(&value.RowError{Name: value.ParseError, Message: d.json.fault()}, start, end)
}

// listedDocument is document for an element of a top-level array. An element that is valid JSON
// but not an object does not affect the others.
func (d *Decoder) listedDocument(start int) int {
	end := d.document(start, 1)
	if end == failed && !d.exhausted() {
		if end = d.json.value(start, nil, 1); end != failed {
			d.rejectSyntax(start, end)
		}
	}
	return end
}

// document decodes the document at start. It returns failed after a syntax error or at a limit.
func (d *Decoder) document(start, depth int) int {
	m := d.json
	if c := m.at(start); c != '{' && !m.mapsRoot && (c != '[' || !m.indexesRoot) {
		return m.fail(start, "an object")
	}
	forget(m.shared)
	if m.expanded != nil {
		m.expanded.token.kind = tokenNull
	}
	end := m.value(start, &m.root, depth)
	if end == failed {
		return failed
	}
	m.checkFlattened()
	row := d.addRow()
	if err := d.fill(row, m.shared); err != nil {
		d.rejectRow(err, start, end)
	} else if m.expanded != nil && m.expanded.token.kind == tokenArray {
		d.expand(row)
	} else if m.expanded != nil && m.expanded.token.kind != tokenNull && m.perElement[0].inferred {
		message := "column " + quote(m.perElement[0].name) + ": the sample had an array where this record has " + quote(m.textOf(&m.expanded.token))
		d.rejectRow(&value.RowError{Name: value.CoercionError, Message: message}, start, end)
	}
	if d.exhausted() {
		return failed
	}
	return end
}

// expand completes row with the first element of the expanded array, and adds a row for each
// further element. The array is scanned a second time because shared columns may follow it.
func (d *Decoder) expand(row []value.Value) {
	m, sharedBytes := d.json, d.rowBytes
	m.template = append(m.template[:0], row...)
	m.elements(m.expanded.token.start+1, func(start int) int {
		if row == nil {
			row = d.addRow()
			copy(row, m.template)
			d.bytesLeft -= int64(sharedBytes - d.rowBytes)
			d.rowBytes = sharedBytes
		}
		forget(m.perElement)
		end := m.value(start, &m.element, 0)
		if err := d.fill(row, m.perElement); err != nil {
			d.rejectRow(err, start, end)
		}
		if row = nil; d.exhausted() {
			return failed
		}
		return end
	})
	clear(m.template)
}

func forget(columns []*column) {
	for _, c := range columns {
		c.source.kind = tokenNull
	}
}

// fill converts the scanned values of the columns. The switch holds shortcuts for what set does.
func (d *Decoder) fill(row []value.Value, columns []*column) *value.RowError {
	for _, c := range columns {
		t := c.source
		var v value.Value
		var done bool
		switch size := t.end - t.start; {
		case t.kind == tokenNull:
			continue
		case t.kind == tokenDecimal:
			v, done = c.fromDecimal(t)
		case t.kind != tokenASCII:
		case c.kind == value.Timestamp:
			const toMs = len("2024-03-05 10:17:42.123")
			if text := d.text[t.start:t.end]; !c.inferred || size <= toMs || text[toMs] == 'Z' {
				v, done = c.day.parse(text)
			}
		case c.kind != value.VarChar:
		case !c.used:
			continue
		case size <= c.typ.Length && d.rowBytes+size <= value.MaxRowBytes:
			v, done = value.OfText(d.text[t.start:t.end]), true
			d.rowBytes += size
			d.bytesLeft -= int64(size)
		}
		if done {
			if c.used {
				row[c.index] = v
			}
			continue
		}
		if err := d.set(row, c, t.kind, d.json.textOf(t)); err != nil || d.exhausted() {
			return err
		}
	}
	return nil
}
