package kinesisput

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
)

// kinesis serves PutRecords.
type kinesis struct {
	mu            sync.Mutex
	mood          deliverytest.Mood
	arrived       []string
	throttleEvery int
	seen          int
}

func (k *kinesis) Arrived(*testing.T) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.arrived
}

func (k *kinesis) Set(m deliverytest.Mood) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mood = m
}

func (k *kinesis) RoundTrip(r *http.Request) (*http.Response, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	type entry struct{ Data []byte }
	var in struct{ Records []entry }
	w := httptest.NewRecorder()
	switch err := json.NewDecoder(r.Body).Decode(&in); {
	case k.mood == deliverytest.Hangs:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case k.mood == deliverytest.Down:
		return nil, errors.New("down")
	case err != nil || len(in.Records) > 500 || slices.ContainsFunc(in.Records, func(e entry) bool { return strings.Contains(string(e.Data), "large") }):
		http.Error(w, `{"__type":"ValidationException"}`, http.StatusBadRequest)
		return w.Result(), nil
	}
	var results []string
	for _, e := range in.Records {
		if k.seen++; k.throttleEvery > 0 && k.seen%k.throttleEvery == 0 {
			results = append(results, `{"ErrorCode":"ProvisionedThroughputExceededException"}`)
			continue
		}
		k.arrived, results = append(k.arrived, string(e.Data)), append(results, `{"SequenceNumber":"1"}`)
	}
	if k.mood == deliverytest.Lost {
		return nil, errors.New("the response is lost")
	}
	fmt.Fprintf(w, `{"Records":[%s]}`, strings.Join(results, ","))
	return w.Result(), nil
}

func (k *kinesis) client() *awsjson.Client {
	return &awsjson.Client{
		API: awsjson.Kinesis, Endpoint: "http://kinesis.test", Region: "us-east-1",
		HTTP: &http.Client{Transport: k}, Credentials: credentials.NewStaticCredentialsProvider("a", "b", ""),
	}
}

func TestDestination(t *testing.T) {
	deliverytest.Destination(t, deliverytest.Traits{Poison: "large"}, func(*testing.T) (destination.Destination, deliverytest.Sink) {
		k := &kinesis{}
		return &Destination{*k.client(), "orders"}, k
	})
}

func TestThrottlingKeepsTheOrderOfEachKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &kinesis{throttleEvery: 3}
		var records []client.Record
		var want []string
		for i := range 100 {
			data := fmt.Sprintf("%d-%03d", i%7, i)
			records, want = append(records, client.Record{PartitionKey: data[:1], Data: []byte(data)}), append(want, data)
		}
		_, err := (&writer{client: k.client()}).PutMany(t.Context(), "orders", records)
		slices.SortStableFunc(k.arrived, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
		if slices.Sort(want); err != nil || !slices.Equal(k.arrived, want) {
			t.Fatalf("stored %v, %v", k.arrived, err)
		}
	})
}
