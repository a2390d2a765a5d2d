package awsapi

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// A list for which the model has no limit is decoded whole or rejected, never cut short.
func TestListsWithoutLimit(t *testing.T) {
	service := echo(func(_ context.Context, r *Request) (shape.Reply, error) {
		n := r.Len("L")
		return func(o shape.Out) { o.Text("Length", fmt.Sprint(n, " elements")) }, nil
	})
	service.Operations[0].Input.Members = []shape.Member{{Name: "L", Shape: &shape.Shape{Kind: shape.List, Element: &shape.Shape{Kind: shape.Integer}}}}
	h := New(Config{Services: []Service{service}})
	for n, want := range map[int]string{1500: "1500 elements", 1_000_000: "more than 32768 values"} {
		for media, body := range map[string]string{
			typeJSON11: `{"L":[0` + strings.Repeat(",0", n-1) + "]}",
			typeCBOR11: "\xa1\x61L\x9f" + strings.Repeat("\x00", n) + "\xff",
		} {
			w := serve(h, request("POST", "Echo", packed(t, body, gzipped), header{"Content-Type": media, "Content-Encoding": "gzip"}))
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("%d elements in %s: %q", n, media, w.Body)
			}
		}
	}
}
