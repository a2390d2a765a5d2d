package rpc

import (
	"strings"
	"testing"
	"testing/synctest"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestClientThatDoesNotReadEndsItsQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sink{ctx: t.Context(), pending: &runnelv1.RunQueryResponse{}, send: func(*runnelv1.RunQueryResponse) error {
			<-t.Context().Done()
			return nil
		}}
		for range batchBytes {
			if err := s.Row([]*string{nil}); err != nil {
				if !strings.Contains(err.Error(), "read no rows") {
					t.Fatal(err)
				}
				return
			}
		}
		t.Fatal("rows of NULL were buffered without limit")
	})
}
