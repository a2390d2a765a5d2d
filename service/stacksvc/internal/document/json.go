package document

import (
	"bytes"
	"encoding/json"
	"strconv"
)

type jsonReader struct {
	budget
	decoder *json.Decoder
	text    []byte
	offset  int64 // up to which lines have been counted
	line    int
}

// parseJSON reads text that is valid JSON.
func parseJSON(text []byte) (any, *position, error) {
	r := &jsonReader{decoder: json.NewDecoder(bytes.NewReader(text)), text: text, line: 1}
	r.decoder.UseNumber()
	return r.value(0)
}

func (r *jsonReader) token() json.Token {
	token, _ := r.decoder.Token() // the text is valid
	end := r.decoder.InputOffset()
	r.line, r.offset = r.line+bytes.Count(r.text[r.offset:end], []byte("\n")), end
	return token
}

func (r *jsonReader) value(depth int) (any, *position, error) {
	token := r.token()
	at := &position{line: r.line}
	if err := r.spend(r.line, depth, 0); err != nil {
		return nil, nil, err
	}
	switch token {
	case json.Delim('['):
		list := []any{}
		for r.decoder.More() {
			item, child, err := r.value(depth + 1)
			if err != nil {
				return nil, nil, err
			}
			at.add(strconv.Itoa(len(list)), child)
			list = append(list, item)
		}
		r.token()
		return list, at, nil
	case json.Delim('{'):
		object := map[string]any{}
		for r.decoder.More() {
			key, _ := r.token().(string)
			member, child, err := r.value(depth + 1)
			if err == nil {
				err = setMember(object, key, member, child.line)
			}
			if err != nil {
				return nil, nil, err
			}
			at.add(key, child)
		}
		r.token()
		return object, at, nil
	}
	return token, at, nil
}
