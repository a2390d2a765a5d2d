package transport

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

// sparing is data that depend on the offer.
type sparing struct{ io.Reader }

func (s *sparing) Offered(offer []byte) {
	s.Reader = bytes.NewReader(append([]byte("all but "), offer...))
}

// The data hear of an offer before they are read. Either side may know nothing of offers.
func TestOffer(t *testing.T) {
	offer := func(group uint32) []byte { return fmt.Append(nil, "what group ", group, " has") }
	for name, test := range map[string]struct {
		offer func(uint32) []byte
		data  io.Reader
		want  string
	}{
		"both":     {offer, &sparing{strings.NewReader("all")}, "all but what group 1 has"},
		"sender":   {nil, &sparing{strings.NewReader("all")}, "all"},
		"receiver": {offer, strings.NewReader("all"), "all"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpool()
			c := newCluster(t, func(c *Config) { s.config(c); c.Offer = test.offer }, "a", "b")
			a, b := c.group(t, "a", 1), c.group(t, "b", 1)
			done := later(func() error {
				_, err := sendTo(a, "b", test.data)
				return err
			})
			rpc := await(t, b.Consumer())
			rpc.Respond(polite(rpc))
			if got, err := await(t, s.stored), await(t, done); string(got) != test.want || err != nil {
				t.Errorf("stored %q, %v", got, err)
			}
		})
	}
}
