package nodetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// onAppTable calls DynamoDB for the table "app", with further members in JSON, and returns the response.
func (s *site) onAppTable(operation, members string) string {
	s.t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return s.user.Dial(ctx, addr) }}
	c := awsjson.Client{
		API: awsjson.DynamoDB, Endpoint: s.httpURL(), Region: "us-east-1", HTTP: &http.Client{Transport: transport},
		Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	}
	var out json.RawMessage
	s.check(c.Do(s.ctx, operation, json.RawMessage(`{"TableName": "app"`+members+`}`), &out))
	return string(out)
}

func (s *site) createAppTable() {
	s.onAppTable("CreateTable", `, "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "leaseKey", "KeyType": "HASH"}],
		"AttributeDefinitions": [{"AttributeName": "leaseKey", "AttributeType": "S"}]`)
}

// work writes what a worker of KCL 3 does when it checkpoints.
func (s *site) work(checkpoint string) {
	s.onAppTable("UpdateItem", `, "Key": {"leaseKey": {"S": "shardId-000000000000"}}, "AttributeUpdates": {"leaseOwner": {"Value": {"S": "worker"}},
		"leaseCounter": {"Action": "ADD", "Value": {"N": "1"}}, "checkpoint": {"Value": {"S": "`+checkpoint+`"}}}`)
	s.onAppTable("PutItem", `, "Item": {"leaseKey": {"S": "Leader"}, "entityType": {"S": "LEADER_LOCK"}, "ownerName": {"S": "worker"}}`)
}

// putLast puts a record into the only shard of "s", and returns its sequence number.
func (s *site) putLast() (number string) {
	s.put("s", 1)
	for r, err := range s.client.ReadShard(s.ctx, "s", stream.ShardName(0), client.Horizon()) {
		s.check(err)
		number = r.Sequence.String()
	}
	return number
}

func (s *site) reverseWithLeases(from *site, name string) error {
	spec := &runnelv1.MirrorSpec{From: from.grpcAddr(), Streams: []string{"s"}, LeaseTables: []string{"app"}, LeaseEndpoint: from.httpURL()}
	call, err := s.client.Mirrors().ReverseMirror(s.ctx, &runnelv1.ReverseMirrorRequest{Name: name, Spec: spec})
	for err == nil {
		if _, err = call.Recv(); errors.Is(err, io.EOF) {
			return nil
		}
	}
	return err
}

func (s *site) awaitFreeLease(checkpoint string) {
	s.t.Helper()
	s.await("the lease is copied", func() error {
		time.Sleep(time.Second)
		if items := s.onAppTable("Scan", ""); !strings.Contains(items, checkpoint) || strings.Contains(items, "worker") {
			return fmt.Errorf("want checkpoint %s and no worker, got %s", checkpoint, items)
		}
		return nil
	})
}

func TestReverseTakesOverALeaseTable(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		first, second := a.putLast(), a.putLast()
		a.createAppTable()
		a.work(second)
		b.mirror("m", a, "s")
		b.promote("m", false)
		rejected := func(err error, code stream.Code, text string) {
			t.Helper()
			w.wantError(err, code, text)
			if items := a.onAppTable("Scan", ""); !strings.Contains(items, second) || !strings.Contains(items, "leaseOwner") {
				t.Fatalf("a rejected call has changed the table to %s", items)
			}
		}
		rejected(a.reverseWithLeases(b, "back"), stream.CodeInvalidArgument, "no such table")
		b.createAppTable()
		b.work(first)
		rejected(a.reverseWithLeases(b, "back"), stream.CodeInUse, "behind")
		b.work(second)
		result := make(chan error)
		go func() { result <- a.reverseWithLeases(b, "back") }()
		time.Sleep(5 * time.Second)
		a.work(second)
		rejected(<-result, stream.CodeInUse, "still using it")

		// From the second round on, the table is one that an earlier mirror has written to.
		for round, primary, standby := 0, b, a; round < 3; round, primary, standby = round+1, standby, primary {
			name := fmt.Sprint("back", round)
			w.check(standby.reverseWithLeases(primary, name))
			w.wantError(standby.reverseWithLeases(primary, "other"), stream.CodeInUse, "being copied by mirror "+name)
			last := primary.putLast()
			primary.work(last)
			standby.promote(name, false)
			standby.awaitFreeLease(last)
			standby.work(standby.putLast())
		}
	})
}

func TestLeasesStayUntilAKeptStreamHasRejoined(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b, tables := w.site(1), w.site(1), w.site(1)
		a.createStream("s", 1)
		first, second := a.putLast(), a.putLast()
		a.createAppTable()
		a.work(first)
		b.mirror("m", a, "s")
		b.promote("m", false)
		tables.createAppTable()
		tables.work(second)
		result := make(chan error, 1)
		go func() {
			result <- a.tryReverseAll(b, &runnelv1.MirrorSpec{LeaseTables: []string{"app"}, LeaseEndpoint: tables.httpURL()})
		}()
		for stored := false; !stored && len(result) == 0; {
			all, err := a.client.Mirrors().ListMirrors(w.ctx, &runnelv1.ListMirrorsRequest{})
			w.check(err)
			stored = len(all.GetMirrors()) > 0
		}
		w.link(a, b, testnet.Silent)
		time.Sleep(30 * time.Second)
		local, err := a.broker().Mirrors().Describe(w.ctx, "s")
		if w.check(err); local.Role.State != mirror.Stopped {
			t.Fatalf("the stream has already rejoined: %+v", local.Role)
		}
		if items := a.onAppTable("Scan", ""); !strings.Contains(items, first) {
			t.Errorf("the table has become %s", items)
		}
		w.fabric.Heal()
		w.check(<-result)
		a.awaitFreeLease(second)
	})
}
