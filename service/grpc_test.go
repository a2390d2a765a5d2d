package service_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

type message = wrapperspb.StringValue

const (
	echoOne   = "/test.Echo/One"
	echoMany  = "/test.Echo/Many"
	echoEager = "/test.Echo/Eager"
)

// echoDesc is a service whose handlers check nothing. A message names a resource, or none if it is empty.
var echoDesc = grpc.ServiceDesc{
	ServiceName: "test.Echo",
	Methods: []grpc.MethodDesc{{MethodName: "One", Handler: func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		req := &message{}
		if err := decode(req); err != nil {
			return nil, err
		}
		return intercept(ctx, req, &grpc.UnaryServerInfo{FullMethod: echoOne}, func(ctx context.Context, _ any) (any, error) {
			caller, _ := grpcapi.Caller(ctx)
			return wrapperspb.String(caller.User), nil
		})
	}}},
	Streams: []grpc.StreamDesc{
		{StreamName: "Many", ClientStreams: true, ServerStreams: true, Handler: func(_ any, s grpc.ServerStream) error {
			for m := (&message{}); ; {
				if err := s.RecvMsg(m); err == io.EOF {
					<-s.Context().Done()
					return nil
				} else if err != nil {
					return err
				}
				if err := s.SendMsg(m); err != nil {
					return err
				}
			}
		}},
		{StreamName: "Eager", ClientStreams: true, ServerStreams: true, Handler: func(_ any, s grpc.ServerStream) error {
			return s.SendMsg(wrapperspb.String("data"))
		}},
	},
}

func echoRules() grpcapi.Rules {
	resource := func(_ context.Context, m *message) (string, error) {
		if m.GetValue() == "" {
			return "", nil
		}
		return "arn:aws:echo:us-east-1:000000000000:" + m.GetValue(), nil
	}
	return grpcapi.Rules{
		echoOne: grpcapi.Allow(resource, "echo:One"), echoMany: grpcapi.AllowStream(resource, "echo:Many"), echoEager: grpcapi.AllowStream(resource, "echo:Eager"),
	}
}

// call starts a call, which is unsigned if key is the zero value.
func (n *testNode) call(key aws.Credentials, method string) grpc.ClientStream {
	n.t.Helper()
	conn, err := grpc.NewClient(n.Addr(), testnet.DialOption(n.t), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = conn.Close() })
	ctx := n.t.Context()
	if key.AccessKeyID != "" {
		h := n.signed(n.request("POST", "http://"+n.Addr()+method, ""), key, "runnel", "").Header
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", h.Get("Authorization"), "x-amz-date", h.Get("X-Amz-Date"))
	}
	s, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		n.t.Fatal(err)
	}
	return s
}

// exchange sends each text and returns the last response.
func exchange(s grpc.ClientStream, last bool, texts ...string) (string, error) {
	response := &message{}
	for i, text := range texts {
		_ = s.SendMsg(wrapperspb.String(text)) // RecvMsg returns the error
		if last && i == len(texts)-1 {
			_ = s.CloseSend()
		}
		if err := s.RecvMsg(response); err != nil {
			return "", err
		}
	}
	return response.GetValue(), nil
}

func TestGRPCRulesAreEnforcedOutsideTheHandlers(t *testing.T) {
	t.Parallel()
	n := startNode(t, auth.Strict)
	key := n.openKey()
	forged := aws.Credentials{AccessKeyID: key.AccessKeyID, SecretAccessKey: "x"}
	for _, c := range []struct {
		key    aws.Credentials
		method string
		send   []string
		code   codes.Code
		want   string
	}{
		{key, echoOne, []string{"open"}, codes.OK, "ann"},
		{key, echoOne, []string{"closed"}, codes.PermissionDenied, "echo:One"},
		{key, echoOne, []string{""}, codes.InvalidArgument, "names no resource"},
		{forged, echoOne, []string{"open"}, codes.PermissionDenied, "InvalidSignature"},
		{aws.Credentials{}, echoOne, []string{"open"}, codes.PermissionDenied, "not signed"},
		{key, echoMany, []string{"open", "", "open-2"}, codes.OK, "open-2"},
		{key, echoMany, []string{"open", "closed"}, codes.PermissionDenied, "echo:Many"},
		{key, echoMany, []string{""}, codes.InvalidArgument, "names no resource"},
		{forged, echoMany, []string{"open"}, codes.PermissionDenied, "InvalidSignature"},
		{aws.Credentials{}, echoMany, []string{"open"}, codes.PermissionDenied, "not signed"},
		{key, echoEager, []string{"closed"}, codes.PermissionDenied, "before it has authorized"},
	} {
		got, err := exchange(n.call(c.key, c.method), true, c.send...)
		if status.Code(err) != c.code || !strings.Contains(got+status.Convert(err).Message(), c.want) {
			t.Errorf("%s %q: %q, %v; want %s with %q", c.method, c.send, got, err, c.code, c.want)
		}
	}
	if log := n.audit.String(); !strings.Contains(log, `"msg":"echo:Many","resource":"arn:aws:echo:us-east-1:000000000000:closed"`) {
		t.Errorf("the audit log lacks a denial:\n%s", log)
	}

	waiting := n.call(key, echoMany)
	_, err := exchange(waiting, true, "open")
	if err := errors.Join(err, n.Client(t).SetKeyDisabled(t.Context(), key.AccessKeyID, true)); err != nil {
		t.Fatal(err)
	}
	if err := waiting.RecvMsg(&message{}); status.Code(err) != codes.PermissionDenied {
		t.Errorf("a call whose key was disabled ends with %v", err)
	}
}
