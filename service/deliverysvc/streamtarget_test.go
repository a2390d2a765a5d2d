package deliverysvc

import (
	"errors"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

func TestNodeCredentialsNeedTheRightToPut(t *testing.T) {
	const action, arn = "kinesis:PutRecords", "arn:aws:kinesis:eu-west-1:000000000000:stream/orders"
	s := &Service{env: &service.Env{Home: stream.Realm{Account: "000000000000", Region: "us-east-1"}}}
	to := &definition.Stream{Endpoint: "https://kinesis.eu-west-1.amazonaws.com", Name: "orders"}
	err := s.checkStream("back", to, func(action, resource string) error { return errors.New(action + " " + resource) })
	if err == nil || err.Error() != action+" "+arn {
		t.Errorf("the caller was checked for %v", err)
	}
	n := &needs{d: &definition.Definition{Stream: to}, realm: s.env.Home}
	if n.addDestination(); len(n.rights) != 1 || n.rights[0].Resource != arn || !slices.Equal(n.rights[0].Actions, []string{action}) {
		t.Errorf("the role needs %+v", n.rights)
	}
}
