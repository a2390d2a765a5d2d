package client

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
)

// signer signs calls with an access key. The secret never leaves the program: the server computes what
// only who has it can.
//
// A call is signed as AWS's Signature Version 4 signs a POST of its method's path without
// a body, once, however many messages it has. So a signature stands for any call of that
// method within five minutes, and must not be seen by others: it is sent through TLS, and
// in the clear to this machine only.
type signer struct {
	id, secret, token string
	now               func() time.Time
	day               atomic.Pointer[dayKey]
}

// dayKey signs for a day.
type dayKey struct {
	date string
	key  []byte
}

const (
	signedRegion  = "us-east-1" // names of streams tell theirs, so this says nothing
	signedService = "runnel"
	emptyHash     = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

// Signer returns gRPC credentials that sign calls as WithKey does. Use it when dialing a connection
// for Over.
func Signer(id, secret, token string) credentials.PerRPCCredentials {
	return &signer{id: id, secret: secret, token: token, now: time.Now}
}

// RequireTransportSecurity is false: GetRequestMetadata knows better.
func (s *signer) RequireTransportSecurity() bool { return false }

// GetRequestMetadata signs a call. uri is https://host/service whether it is encrypted or
// not.
func (s *signer) GetRequestMetadata(ctx context.Context, uri ...string) (map[string]string, error) {
	info, ok := credentials.RequestInfoFromContext(ctx)
	if !ok || len(uri) == 0 {
		return nil, fmt.Errorf("cannot sign the request: gRPC did not provide its method and URI")
	}
	host, _, _ := strings.Cut(strings.TrimPrefix(uri[0], "https://"), "/")
	if credentials.CheckSecurityLevel(info.AuthInfo, credentials.PrivacyAndIntegrity) != nil && !isLocal(host) {
		return nil, nil
	}
	return s.sign(host, info.Method), nil
}

func isLocal(host string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return host == "localhost" || net.ParseIP(strings.Trim(host, "[]")).IsLoopback()
}

func (s *signer) sign(host, method string) map[string]string {
	stamp := s.now().UTC().Format("20060102T150405Z")
	scope := stamp[:8] + "/" + signedRegion + "/" + signedService + "/aws4_request"
	names, headers := "host;x-amz-date", "host:"+host+"\nx-amz-date:"+stamp+"\n"
	out := map[string]string{"x-amz-date": stamp}
	if s.token != "" {
		names, headers = names+";x-amz-security-token", headers+"x-amz-security-token:"+s.token+"\n"
		out["x-amz-security-token"] = s.token
	}
	request := sha256.Sum256([]byte("POST\n" + method + "\n\n" + headers + "\n" + names + "\n" + emptyHash))
	text := "AWS4-HMAC-SHA256\n" + stamp + "\n" + scope + "\n" + hex.EncodeToString(request[:])
	out["authorization"] = "AWS4-HMAC-SHA256 Credential=" + s.id + "/" + scope + ", SignedHeaders=" + names +
		", Signature=" + hex.EncodeToString(mac(s.keyOf(stamp[:8]), text))
	return out
}

func (s *signer) keyOf(date string) []byte {
	if k := s.day.Load(); k != nil && k.date == date {
		return k.key
	}
	key := []byte("AWS4" + s.secret)
	for _, part := range []string{date, signedRegion, signedService, "aws4_request"} {
		key = mac(key, part)
	}
	s.day.Store(&dayKey{date, key})
	return key
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
