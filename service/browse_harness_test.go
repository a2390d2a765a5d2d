package service_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

type (
	request  = runnelv1.BrowseRecordsRequest
	response = runnelv1.BrowseRecordsResponse
	record   = runnelv1.BrowsedRecord
	filter   = runnelv1.BrowseFilter
	atTime   = runnelv1.BrowseRecordsRequest_TimestampMs
	atNumber = runnelv1.BrowseRecordsRequest_Sequence
	atToken  = runnelv1.BrowseRecordsRequest_Token
)

// browseTestNode has a stream named "s". Its methods fail the test on any error.
type browseTestNode struct {
	*testcluster.Node
	runnelv1.BrowseServiceClient
	t testing.TB
}

func startBrowseNode(t testing.TB, shards int, change ...func(*node.Config)) *browseTestNode {
	n := &browseTestNode{t: t, Node: testcluster.Start(t, broker.Config{DataGroups: 3, AwaitChanges: true}, change...)}
	n.connect()
	n.create("s", shards)
	return n
}

func (n *browseTestNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *browseTestNode) connect() {
	conn, err := grpc.NewClient(n.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	n.must(err)
	n.t.Cleanup(func() { _ = conn.Close() })
	n.BrowseServiceClient = runnelv1.NewBrowseServiceClient(conn)
}

func (n *browseTestNode) create(name string, shards int) {
	n.must(n.Broker().CreateStream(n.t.Context(), broker.StreamSpec{Name: name, Shards: shards}))
}

// put stores records under a key, or under many keys if key is empty.
func (n *browseTestNode) put(name, key string, data ...string) {
	n.t.Helper()
	for batch := range slices.Chunk(data, 500) {
		records := make([]broker.PutRecord, len(batch))
		for i, d := range batch {
			if records[i] = (broker.PutRecord{PartitionKey: key, Data: []byte(d)}); key == "" {
				records[i].PartitionKey = fmt.Sprintf("%.20x", d)
			}
		}
		results, err := n.Broker().Put(n.t.Context(), name, records)
		n.must(err)
		for _, r := range results {
			if r.Err != nil {
				n.t.Fatal(r.Err)
			}
		}
	}
}

// try returns the responses to a call as one.
func (n *browseTestNode) try(req *request) (*response, error) {
	call, err := n.BrowseRecords(n.t.Context(), req)
	n.must(err)
	for all := (&response{}); ; {
		r, err := call.Recv()
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all.Records, all.PageToken, all.End = append(all.Records, r.Records...), r.PageToken, r.End
		all.FilterErrors += r.FilterErrors
	}
}

func (n *browseTestNode) page(req *request) *response {
	n.t.Helper()
	r, err := n.try(req)
	n.must(err)
	return r
}

// all follows the page tokens to the end.
func (n *browseTestNode) all(req *request) (records []*record) {
	n.t.Helper()
	for {
		r := n.page(req)
		if records = append(records, r.Records...); r.End {
			return records
		}
		req.Start = &atToken{Token: r.PageToken}
	}
}

func dataOf(records []*record) (data []string) {
	for _, r := range records {
		data = append(data, string(r.Data))
	}
	return data
}

func numbered(prefix string, count int) (data []string) {
	for i := range count {
		data = append(data, fmt.Sprint(prefix, i))
	}
	return data
}

func sorted(data []string) []string { return slices.Sorted(slices.Values(data)) }

func equal(t testing.TB, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("%s: got %d records %.30q, want %d records %.30q", what, len(got), got[:min(len(got), 20)], len(want), want[:min(len(want), 20)])
	}
}

func gzipped(text string) string {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}
