package awsapi

import (
	"context"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func TestJSON10Responses(t *testing.T) {
	long := strings.Repeat("x", 3*encoderBuffer)
	item := func(text string) shape.Reply { return func(o shape.Out) { o.Texts("Item", text, text) } }
	returns := func(name string, reply shape.Reply, err error) Operation {
		return Operation{
			Name: name, Input: &shape.Shape{Kind: shape.Structure},
			Handle: func(context.Context, *Request) (shape.Reply, error) { return reply, err },
		}
	}
	h := New(Config{Services: []Service{{Protocol: JSON10, Target: "T_1", Namespace: "own", Checksum: true, Operations: []Operation{
		returns("Empty", nil, nil),
		returns("Long", item(long), nil),
		returns("Invalid", nil, Validation("no")),
		returns("Detailed", nil, fmt.Errorf("wrapped: %w", (&Error{Code: "Failed", Message: "no"}).With(item("a")))),
	}}}})
	for name, want := range map[string]string{
		"Empty":    `{}`,
		"Long":     `{"Item":["` + long + `","` + long + `"]}`,
		"Invalid":  `{"__type":"com.amazon.coral.validate#ValidationException","message":"no"}`,
		"Detailed": `{"__type":"own#Failed","message":"no","Item":["a","a"]}`,
		"Other":    `{"__type":"com.amazon.coral.service#UnknownOperationException","message":"Runnel does not serve the operation \"Other\" of the API \"T_1\"."}`,
	} {
		w := serve(h, request("POST", name, "{}", header{"X-Amz-Target": "T_1." + name, "Content-Type": typeJSON10}))
		if got := w.Body.String(); got != want {
			t.Errorf("%s: got %.200s, want %.200s", name, got, want)
		}
		sent := map[string][]string(w.Header())["x-amz-crc32"]
		if sum := fmt.Sprint(crc32.ChecksumIEEE([]byte(want))); strings.Join(sent, ",") != sum {
			t.Errorf("%s: the checksum is %v, want %s", name, sent, sum)
		}
	}
}
