package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf16"
)

// model is the part of botocore's service-2.json that describes requests.
type model struct {
	Operations map[string]struct {
		Input struct{ Shape string }
		HTTP  struct {
			Method, RequestURI string
			ResponseCode       int
		}
	}
	Metadata struct{ Protocol string }
	Shapes   map[string]modelShape
}

type modelShape struct {
	Type, Pattern, Payload     string
	Min, Max                   json.Number
	Enum, Required             []string
	Members                    members
	Member, Key, Value         member
	Document, Union, Flattened bool
}

type member struct {
	name                          string
	Shape, Location, LocationName string
	Flattened                     bool
}

// members keeps the model's order, in which validation errors list them.
type members []member

func (ms *members) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	_, err := d.Token()
	for err == nil && d.More() {
		var name json.Token
		if name, err = d.Token(); err == nil {
			*ms = append(*ms, member{name: fmt.Sprint(name)})
			err = d.Decode(&(*ms)[len(*ms)-1])
		}
	}
	return err
}

var (
	// javaEscape matches a surrogate pair, one \u escape, or any other escape.
	javaEscape = regexp.MustCompile(`\\u([dD][89abAB]\w\w)\\u([dD][c-fC-F]\w\w)|\\u(\w{4})|\\.`)
	// Go compiles nested classes, intersections and these named classes, but gives them another meaning.
	nestedClass = regexp.MustCompile(`\[[^\]]*(\[|&&)`)
	posixClass  = regexp.MustCompile(`\\[pP]\{(Punct|Digit|Cntrl)\}`)
)

// translate returns Go's form of a Java regular expression.
func translate(pattern string) (string, error) {
	if nestedClass.MatchString(javaEscape.ReplaceAllString(pattern, "x")) || posixClass.MatchString(pattern) {
		return "", fmt.Errorf("a character class of %#q has another meaning in Go", pattern)
	}
	return javaEscape.ReplaceAllStringFunc(pattern, func(escape string) string {
		groups := javaEscape.FindStringSubmatch(escape)
		switch {
		case groups[1] != "":
			high, _ := strconv.ParseInt(groups[1], 16, 32)
			low, _ := strconv.ParseInt(groups[2], 16, 32)
			return fmt.Sprintf(`\x{%X}`, utf16.DecodeRune(rune(high), rune(low)))
		case groups[3] != "":
			return `\x{` + groups[3] + `}`
		}
		return escape
	}), nil
}
