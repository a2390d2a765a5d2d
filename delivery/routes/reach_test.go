package routes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
)

// Every destination whose address a user gives is held to the policy.
func TestLocalAddressesAreNotReached(t *testing.T) {
	bucket := &definition.S3{Bucket: "b"}
	for _, at := range []string{"127.0.0.1:1", "169.254.0.1:1"} {
		for _, d := range []*definition.Definition{
			{HTTP: &definition.HTTP{URL: "http://" + at}},
			{Search: &definition.Search{URL: "http://" + at, Index: "i"}},
			{Splunk: &definition.Splunk{URL: "http://" + at, Token: "t", AckSec: 180}},
			{Kafka: &definition.Kafka{Servers: []string{at}, Topic: "t"}},
			{Kafka: &definition.Kafka{Servers: []string{at}, Topic: "t", TLS: true}},
			{Stream: &definition.Stream{Endpoint: at, Name: "s"}},
			{Redshift: &definition.Redshift{URL: "jdbc:postgresql://" + at + "/db", Table: "t", Options: "csv", User: "u", Password: "p", Bucket: bucket}},
		} {
			d.Backup = bucket
			t.Run(d.Word()+" "+at, func(t *testing.T) {
				if d.Kafka == nil {
					mustNotReach(t, d)
					return
				}
				synctest.Test(t, func(t *testing.T) { mustNotReach(t, d) }) // its client takes long to give up
			})
		}
	}
}

func mustNotReach(t *testing.T, d *definition.Definition) {
	p := &Places{HTTP: reach.Policy{}.HTTP(), Buckets: func(string, string) (destination.Store, error) { return nil, nil }}
	r, err := p.Open(&delivery.Stream{Name: "d"}, 1, d)
	if err != nil {
		t.Fatal(err)
	}
	if r.Close != nil {
		defer r.Close()
	}
	var told string
	for patience := 10 * time.Millisecond; patience < 2*time.Minute; patience *= 2 { // some try for as long as they may
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		told = fmt.Sprint(r.To.Deliver(ctx, deliverytest.Batch(deliverytest.Records(0, 1))))
		cancel()
		if strings.Contains(told, "--delivery-local") {
			return
		}
	}
	t.Errorf("it is not kept from there: %s", told)
}
