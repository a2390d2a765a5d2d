package nodetest

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// written is an audit log.
type written struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (w *written) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.buf.Write(p)
}

func (w *written) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.buf.String()
}

// strict is a node that speaks TLS and asks for keys.
type strict struct {
	*testcluster.Node

	dir   string // of the certificates
	log   *written
	admin *client.Client // on the node's machine, without a key
}

func startStrict(t *testing.T) *strict {
	t.Helper()
	s := &strict{dir: t.TempDir(), log: &written{}}
	if err := cert.MakeAuthorities(s.dir, time.Hour, time.Now()); err != nil {
		t.Fatal(err)
	}
	files := s.certificate(t, cert.Server, "one")
	s.Node = testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Auth, cfg.Audit = auth.Strict, auth.NewAudit(s.log, func(err error) { t.Error(err) })
		cfg.GRPCTLS = &grpcapi.TLS{CertFile: files.Cert, KeyFile: files.Key, ClientCAFile: filepath.Join(s.dir, "ca.crt")}
	})
	s.admin = s.Client(t, client.WithTLS(s.trust(t)))
	return s
}

func (s *strict) certificate(t *testing.T, kind cert.Kind, name string) cert.Files {
	t.Helper()
	files, err := cert.Make(s.dir, s.dir, cert.Spec{Kind: kind, Name: name, Hosts: []string{"127.0.0.1"}, Life: time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// trust is what a client has who trusts the authority.
func (s *strict) trust(t *testing.T) *tls.Config {
	t.Helper()
	pem, err := os.ReadFile(filepath.Join(s.dir, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &tls.Config{RootCAs: roots}
}

// key makes an access key that may do some actions with some streams.
func (s *strict) key(t *testing.T, user, actions, streams string) client.NewKey {
	t.Helper()
	k, err := s.admin.CreateKey(testContext(t), client.KeySpec{User: user, Policies: []string{
		`{"Statement":{"Effect":"Allow","Action":"` + actions + `","Resource":"` + streams + `"}}`,
	}})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func (s *strict) with(t *testing.T, k client.NewKey) *client.Client {
	t.Helper()
	return s.Client(t, client.WithTLS(s.trust(t)), client.WithKey(k.ID, k.Secret, k.SessionToken))
}

func wantDenied(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != stream.CodeAccessDenied || !strings.Contains(err.Error(), words) {
		t.Errorf("%v, want a refusal with %q", err, words)
	}
}

func second[A any](_ A, err error) error { return err }

func TestStrictGRPC(t *testing.T) {
	s := startStrict(t)
	ctx := testContext(t)
	ann := s.key(t, "ann", "*", "*")
	testcluster.Create(t, s.with(t, ann), "orders", 1)
	testcluster.Create(t, s.with(t, ann), "secrets", 1)

	wantDenied(t, s.admin.CreateStream(ctx, "mine", client.StreamSpec{}), "not signed")
	_, err := s.admin.Put(ctx, "orders", client.Record{PartitionKey: "k"})
	wantDenied(t, err, "not signed")
	wrong := ann
	wrong.Secret += "x"
	wantDenied(t, s.with(t, wrong).DeleteStream(ctx, "orders"), "InvalidSignatureException")
	wantDenied(t, s.with(t, client.NewKey{AccessKey: client.AccessKey{ID: "RNL"}, Secret: "x"}).DeleteStream(ctx, "orders"), "UnrecognizedClientException")

	// One connection puts into both streams: what is refused of one does not concern the other.
	bob := s.with(t, s.key(t, "bob", "kinesis:PutRecords", "arn:aws:kinesis:*:*:stream/orders"))
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if _, err := bob.Put(ctx, "orders", client.Record{PartitionKey: "k"}); err != nil {
				t.Error(err)
			}
		})
		all.Go(func() {
			_, err := bob.Put(ctx, "secrets", client.Record{PartitionKey: "k"})
			wantDenied(t, err, "user/bob is not authorized to perform: kinesis:PutRecords on resource: arn:aws:kinesis:us-east-1:000000000000:stream/secrets")
		})
	}
	all.Wait()
	_, err = bob.DescribeStream(ctx, "orders")
	wantDenied(t, err, "kinesis:DescribeStream")

	// Who may not read a stream may not have it delivered to himself either.
	carl := s.with(t, s.key(t, "carl", "firehose:*", "arn:aws:firehose:*:*:deliverystream/mi*"))
	wantDenied(t, carl.CreateDelivery(ctx, "mine", "secrets", client.Bucket{Name: "b"}), "kinesis:GetRecords on resource: arn:aws:kinesis:us-east-1:000000000000:stream/secrets")
	// Nor records converted by a schema that he may not see.
	wantDenied(t, carl.CreateDeliveryTo(ctx, "mine", "", `{"ExtendedS3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::b",
		"DataFormatConversionConfiguration": {"SchemaConfiguration": {"DatabaseName": "web", "TableName": "clicks"}}}}`),
		"glue:GetTable on resource: arn:aws:glue:us-east-1:000000000000:table/web/clicks")
	wantDenied(t, carl.DeleteDelivery(ctx, "yours"), "firehose:DeleteDeliveryStream on resource: arn:aws:firehose:us-east-1:000000000000:deliverystream/yours")

	// Nobody speaks of streams that belong to the cluster, or of his own by two names.
	annas := s.with(t, ann)
	behind, channel := "000000000000/firehose/us-east-1.mine.1", "000000000000/channel-us-east-1/lake"
	for _, err := range []error{
		annas.DeleteDelivery(ctx, channel), annas.CreateDelivery(ctx, channel, "orders", client.Bucket{Name: "b"}),
		annas.DeleteStream(ctx, behind), annas.CreateDelivery(ctx, "mine", behind, client.Bucket{Name: "b"}), second(annas.Put(ctx, behind, client.Record{PartitionKey: "k"})),
	} {
		if stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("of what belongs to the cluster: %v", err)
		}
	}
	for _, err := range []error{
		annas.CreateStream(ctx, "000000000000/us-east-1/orders", client.StreamSpec{}), second(annas.Put(ctx, "000000000000/us-east-1/orders", client.Record{PartitionKey: "k"})),
	} {
		if stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("a second name of a stream: %v", err)
		}
	}

	for _, want := range []string{`"msg":"kinesis:CreateStream"`, `"outcome":"AccessDenied"`, `"msg":"runnel:CreateKey","resource":"key/` + ann.ID} {
		if !strings.Contains(strings.ToLower(s.log.String()), strings.ToLower(want)) {
			t.Errorf("%s is missing in\n%s", want, s.log.String())
		}
	}
}

// TestAnySigner signs calls with AWS's own signer and has them tampered with.
func TestAnySigner(t *testing.T) {
	s := startStrict(t)
	ann := s.key(t, "ann", "*", "*")
	conn, err := grpc.NewClient(s.Addr(), grpc.WithTransportCredentials(credentials.NewTLS(s.trust(t))))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const list = runnelv1.StreamService_ListStreams_FullMethodName
	sign := func(method, service string, at time.Time) metadata.MD {
		r, _ := http.NewRequest(http.MethodPost, "https://"+s.Addr()+method, http.NoBody)
		none := sha256.Sum256(nil)
		who := aws.Credentials{AccessKeyID: ann.ID, SecretAccessKey: ann.Secret}
		if err := v4.NewSigner().SignHTTP(t.Context(), who, r, hex.EncodeToString(none[:]), service, "eu-west-1", at); err != nil {
			t.Fatal(err)
		}
		return metadata.Pairs("authorization", r.Header.Get("Authorization"), "x-amz-date", r.Header.Get("X-Amz-Date"))
	}
	now := time.Now()
	more := sign(list, "runnel", now)
	more.Set("x-amz-extra", "1")
	for _, c := range []struct {
		name  string
		md    metadata.MD
		words string // "" = it is let in
	}{
		{"right", sign(list, "runnel", now), ""},
		{"for another method", sign(runnelv1.StreamService_DescribeStream_FullMethodName, "runnel", now), "InvalidSignatureException"},
		{"for the AWS protocol", sign(list, "kinesis", now), "InvalidSignatureException"},
		{"with a header that is not signed", more, "InvalidSignatureException"},
		{"seen six minutes ago", sign(list, "runnel", now.Add(-6*time.Minute)), "Signature expired"},
		{"from a clock that is ahead", sign(list, "runnel", now.Add(6*time.Minute)), "Signature not yet current"},
		{"from a clock that is nearly right", sign(list, "runnel", now.Add(-4*time.Minute)), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := runnelv1.NewStreamServiceClient(conn).ListStreams(metadata.NewOutgoingContext(testContext(t), c.md), &runnelv1.ListStreamsRequest{})
			if c.words != "" {
				wantDenied(t, wire.FromStatus(err), c.words)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

// TestDisabledKeyEndsStreams locks a key out under calls that it has begun.
func TestDisabledKeyEndsStreams(t *testing.T) {
	s := startStrict(t)
	ann := s.key(t, "ann", "*", "*")
	testcluster.Create(t, s.with(t, ann), "orders", 1)
	conn, err := grpc.NewClient(s.Addr(), grpc.WithTransportCredentials(credentials.NewTLS(s.trust(t))), grpc.WithPerRPCCredentials(client.Signer(ann.ID, ann.Secret, "")))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sub := subscribe(t, conn, "orders", 1<<20)
	puts, err := runnelv1.NewRecordServiceClient(conn).PutStream(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := puts.Send(&runnelv1.PutStreamRequest{Id: 1, Stream: "orders", Records: []*runnelv1.PutEntry{{PartitionKey: "k"}}}); err != nil {
		t.Fatal(err)
	}
	if resp, err := puts.Recv(); err != nil || resp.GetError() != nil {
		t.Fatal(resp, err)
	}
	if err := s.admin.SetKeyDisabled(testContext(t), ann.ID, true); err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	_, err = puts.Recv()
	wantDenied(t, wire.FromStatus(err), "UnrecognizedClientException")
	for err = nil; err == nil; {
		_, err = sub.Recv()
	}
	if errors.Is(err, io.EOF) {
		t.Error("the subscription ended as if the shard had")
	}
	wantDenied(t, wire.FromStatus(err), "UnrecognizedClientException")
	t.Logf("both ended after %s", time.Since(begun))
}

// TestCertificates has a server replace its certificate and an operator show his.
func TestCertificates(t *testing.T) {
	s := startStrict(t)
	ann := s.certificate(t, cert.Operator, "ann")
	own, err := tls.LoadX509KeyPair(ann.Cert, ann.Key)
	if err != nil {
		t.Fatal(err)
	}
	secure := s.trust(t)
	secure.Certificates = []tls.Certificate{own}
	if _, err := s.Client(t, client.WithTLS(secure)).Keys(testContext(t)); err != nil {
		t.Error(err)
	}
	if !strings.Contains(s.log.String(), `"user":"ann"`) {
		t.Errorf("the audit log does not name the operator:\n%s", s.log.String())
	}
	ofOthers := &strict{dir: t.TempDir()}
	if err := cert.MakeAuthorities(ofOthers.dir, time.Hour, time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Client(t, client.WithTLS(ofOthers.trust(t)), client.WithTimeout(time.Second)).Keys(testContext(t)); err == nil {
		t.Error("a client speaks with a server that it does not trust")
	}

	shown := func() string {
		c, err := (&tls.Dialer{Config: &tls.Config{RootCAs: secure.RootCAs, NextProtos: []string{"h2"}}}).DialContext(testContext(t), "tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	if got := shown(); got != "one" {
		t.Errorf("the server is %q", got)
	}
	next := s.certificate(t, cert.Server, "two")
	for from, to := range map[string]string{next.Cert: "server-one.crt", next.Key: "server-one.key"} {
		if err := os.Rename(from, filepath.Join(s.dir, to)); err != nil {
			t.Fatal(err)
		}
	}
	if got := shown(); got != "two" {
		t.Errorf("after the files were replaced the server is %q", got)
	}
}

// TestOnlyItsOwnStreams has a key of another account look around.
func TestOnlyItsOwnStreams(t *testing.T) {
	s := startStrict(t)
	ctx := testContext(t)
	testcluster.Create(t, s.with(t, s.key(t, "ann", "*", "*")), "orders", 1)
	k, err := s.admin.CreateKey(ctx, client.KeySpec{Account: "222222222222", Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}})
	if err != nil {
		t.Fatal(err)
	}
	other := s.with(t, k)
	testcluster.Create(t, other, "222222222222/us-east-1/orders", 1)
	infos, _, err := other.ListStreams(ctx, "", 0)
	if err != nil || len(infos) != 1 || infos[0].Name != "222222222222/us-east-1/orders" {
		t.Errorf("%v %v", infos, err)
	}
	_, err = other.Put(ctx, "orders", client.Record{PartitionKey: "k"})
	wantDenied(t, err, "no resource-based policy allows")
}

// TestSubscribingAsAConsumer has a key that may read a stream, but not as one of its consumers.
func TestSubscribingAsAConsumer(t *testing.T) {
	s := startStrict(t)
	ctx := testContext(t)
	testcluster.Create(t, s.with(t, s.key(t, "ann", "*", "*")), "orders", 1)
	arns := map[string]string{}
	for _, name := range []string{"billing", "search"} {
		info, err := s.Broker().RegisterConsumer(ctx, "orders", name, nil)
		if err != nil {
			t.Fatal(err)
		}
		for info.Status != "ACTIVE" {
			if info, err = s.Broker().DescribeConsumer(ctx, broker.Resource{Stream: "orders", Consumer: name}); err != nil {
				t.Fatal(err)
			}
		}
		arns[name] = info.ARN
	}
	k, err := s.admin.CreateKey(ctx, client.KeySpec{User: "bob", Policies: []string{
		`{"Statement":{"Effect":"Allow","Action":"kinesis:SubscribeToShard","Resource":["arn:aws:kinesis:*:*:stream/orders","` + arns["billing"] + `"]}}`,
	}})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient(s.Addr(), grpc.WithTransportCredentials(credentials.NewTLS(s.trust(t))), grpc.WithPerRPCCredentials(client.Signer(k.ID, k.Secret, "")))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	begin := func(consumer string) error {
		sub, err := runnelv1.NewRecordServiceClient(conn).Subscribe(ctx)
		if err != nil {
			return err
		}
		start := &runnelv1.SubscribeStart{Stream: "orders", Shard: firstShard, Credit: 1 << 20, From: &runnelv1.From{Kind: runnelv1.From_KIND_LATEST}}
		if consumer != "" {
			start.Consumer = &runnelv1.SubscribeConsumer{Name: consumer}
		}
		if err := sub.Send(&runnelv1.SubscribeRequest{Request: &runnelv1.SubscribeRequest_Start{Start: start}}); err != nil {
			return err
		}
		_, err = sub.Recv()
		return wire.FromStatus(err)
	}
	for _, may := range []string{"", "billing"} {
		if err := begin(may); err != nil {
			t.Errorf("as %q: %v", may, err)
		}
	}
	wantDenied(t, begin("search"), "kinesis:SubscribeToShard on resource: "+arns["search"])
}
