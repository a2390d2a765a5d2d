package awsapi

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
)

// everyProtocol is a strict server whose services share one signing name, so that only the request tells them apart.
type everyProtocol struct {
	handler *Handler
	ran     string // the last operation, with its parameters
}

func newEveryProtocol(t testing.TB) *everyProtocol {
	p := &everyProtocol{}
	input := &shape.Shape{Kind: shape.Structure, Name: "Input", Members: []shape.Member{{Name: "Text", Shape: &shape.Shape{Kind: shape.String}}}}
	anything := func(*Request) (string, error) { return "hello", nil }
	op := func(name, route string) Operation {
		return Operation{Name: name, Route: route, Input: input, Resource: anything, Handle: func(_ context.Context, r *Request) (shape.Reply, error) {
			p.ran = name + " " + r.Text("Text")
			return func(shape.Out) {}, nil
		}}
	}
	events := Operation{Name: "Events", Input: input, Resource: anything, Stream: func(_ context.Context, r *Request) (Events, error) {
		p.ran = "Events " + r.Text("Text")
		return func(context.Context, func(Event) error) error { return nil }, nil
	}}
	raw := Operation{Name: "Raw", Route: "POST /raw", Resource: anything, Serve: func(_ context.Context, _ http.ResponseWriter, r *Request) error {
		body, err := io.ReadAll(r.HTTP.Body)
		p.ran = fmt.Sprintf("Raw %s%s", r.HTTP.Header.Get("Content-Type"), body)
		return err
	}}
	services := []Service{
		{Target: "Eleven", Operations: []Operation{op("Eleven", ""), events}},
		{Protocol: JSON10, Target: "Ten", Operations: []Operation{op("Ten", "")}},
		{Protocol: RPCv2CBOR, Target: "RPC", Operations: []Operation{op("RPC", "")}},
		{Protocol: Query, Version: "1", Operations: []Operation{op("Form", "")}},
		{Protocol: RESTJSON, Operations: []Operation{op("Root", "POST /"), op("REST", "POST /rest"), raw}},
	}
	for i := range services {
		services[i].SigningName, services[i].Namespace = "test", "com.example"
		for j := range services[i].Operations {
			services[i].Operations[j].Action = "test:Echo" // which oneKey allows
		}
	}
	if err := Check(services); err != nil {
		t.Fatal(err)
	}
	p.handler = New(Config{Services: services, Logger: slog.New(slog.DiscardHandler), Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: oneKey{}})})
	return p
}

// untyped is the signed part of a request.
type untyped struct{ path, target, body string }

// run sends a request with an unsigned Content-Type, or none for "". It returns what ran, or "" for a rejection.
func (p *everyProtocol) run(t *testing.T, u untyped, media string) string {
	r := httptest.NewRequest(http.MethodPost, u.path, bytes.NewReader([]byte(u.body)))
	if u.target != "" {
		r.Header.Set("X-Amz-Target", u.target)
	} else if u.path == rpcOperation {
		r.Header.Set("Smithy-Protocol", rpcV2CBOR)
	}
	hash, key := sha256.Sum256([]byte(u.body)), aws.Credentials{AccessKeyID: "KEY", SecretAccessKey: "secret"}
	if err := v4.NewSigner().SignHTTP(t.Context(), key, r, hex.EncodeToString(hash[:]), "test", "eu-west-1", time.Now()); err != nil {
		t.Fatal(err)
	}
	if media != "" {
		r.Header.Set("Content-Type", media)
	}
	p.ran = ""
	if w := serve(p.handler, r); (w.Code == http.StatusOK) != (p.ran != "") {
		t.Fatalf("%+v as %q: status %d, but %q ran", u, media, w.Code, p.ran)
	}
	return p.ran
}

const (
	rpcOperation = "/service/RPC/operation/RPC"
	jsonText     = `{"Text":"é"}`
	cborText     = "\xa1\x64Text\x62é"
	// jsonOrForm is valid in both encodings, as it is if a user of the client chooses Text.
	jsonOrForm = `{"Text":"&Action=Form&Version=1&Text=chosen&"}`
)

var mediaTypes = []string{
	"", typeJSON10, typeJSON11, typeCBOR11, typeJSON, typeForm, "application/cbor", "text/xml", "multipart/form-data; boundary=Text",
	"application/vnd.amazon.eventstream", "application/grpc", "application/grpc-web+proto", "Application/X-Amz-JSON-1.1; charset=utf-16",
	typeForm + "; charset=iso-8859-1", typeForm + "; charset=utf-7", typeJSON11 + ", " + typeCBOR11,
}

// untypedRequests has the type that each request's client sends, and the only thing that the request may run.
var untypedRequests = []struct {
	untyped
	media, want string
}{
	{untyped{"/", "Eleven.Eleven", jsonText}, typeJSON11, "Eleven é"},
	{untyped{"/", "Eleven.Eleven", cborText}, typeCBOR11, "Eleven é"},
	{untyped{"/", "Eleven.Eleven", jsonOrForm}, typeJSON11, "Eleven &Action=Form&Version=1&Text=chosen&"},
	{untyped{"/", "Eleven.Eleven", "null          \n"}, typeJSON11, "Eleven "}, // in CBOR, a string
	{untyped{"/", "Eleven.Eleven", ""}, typeJSON11, ""},
	{untyped{"/", "Eleven.Events", jsonText}, typeJSON11, "Events é"},
	{untyped{"/", "Eleven.Events", cborText}, typeCBOR11, "Events é"},
	{untyped{"/", "Eleven.Unknown", jsonOrForm}, typeJSON11, ""},
	{untyped{"/", "Unknown.Unknown", jsonOrForm}, typeJSON11, ""},
	{untyped{"/", "Ten.Ten", jsonText}, typeJSON10, "Ten é"},
	{untyped{rpcOperation, "", cborText}, "application/cbor", "RPC é"},
	{untyped{"/", "", "Action=Form&Version=1&Text=%C3%A9"}, typeForm + "; charset=utf-8", "Form é"},
	{untyped{"/?Action=Form&Version=1&Text=a", "", ""}, typeForm, "Form a"}, // not Root
	{untyped{"/rest", "", jsonOrForm}, typeJSON, "REST &Action=Form&Version=1&Text=chosen&"},
	{untyped{"/raw", "", "a=b"}, "application/octet-stream", "Raw a=b"},
}

func TestUnsignedContentType(t *testing.T) {
	p := newEveryProtocol(t)
	for _, c := range untypedRequests {
		if got := p.run(t, c.untyped, c.media); got != c.want {
			t.Errorf("%q as %q ran %q, want %q", c.untyped, c.media, got, c.want)
		}
		for _, media := range mediaTypes {
			if got := p.run(t, c.untyped, media); got != "" && got != c.want {
				t.Errorf("%q as %q ran %q, want %q or a rejection", c.untyped, media, got, c.want)
			}
		}
	}
}

// FuzzUnsignedContentType checks the invariant in mediatype.go for any body and any type.
func FuzzUnsignedContentType(f *testing.F) {
	for i, c := range untypedRequests {
		f.Add(uint8(i), c.body, c.media)
	}
	p := newEveryProtocol(f)
	f.Fuzz(func(t *testing.T, request uint8, body, media string) {
		u := untypedRequests[int(request)%len(untypedRequests)].untyped
		u.body = body
		meanings := map[string]string{}
		for _, media := range append([]string{media}, mediaTypes...) {
			if ran := p.run(t, u, media); ran != "" {
				meanings[ran] = media
			}
		}
		if len(meanings) > 1 {
			t.Errorf("%q runs %q, depending on its type: %q", u, slices.Sorted(maps.Keys(meanings)), meanings)
		}
	})
}
