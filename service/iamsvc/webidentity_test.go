package iamsvc_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/golang-jwt/jwt/v5"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

const (
	issuer      = "https://id.invalid/cluster"
	providerARN = "arn:aws:iam::" + account + ":oidc-provider/id.invalid/cluster"
	trustPods   = `"Principal":{"Federated":"` + providerARN + `"},` +
		`"Condition":{"StringLike":{"id.invalid/cluster:sub":"pod:*","id.invalid/cluster:aud":"runnel"}}`
)

// newIssuer returns a signing key, and settings that name a file with its public half.
func newIssuer(t *testing.T) (*ecdsa.PrivateKey, appconfig.Roles) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, _ := key.PublicKey.Bytes()
	encode, file := base64.RawURLEncoding.EncodeToString, filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, fmt.Appendf(nil, `{"keys":[{"kty":"EC","crv":"P-256","x":%q,"y":%q}]}`, encode(point[1:33]), encode(point[33:])), 0o600); err != nil {
		t.Fatal(err)
	}
	return key, appconfig.Roles{IssuerKeys: map[string]string{issuer: file}}
}

func (f *fixture) assumeAsPod(key *ecdsa.PrivateKey, subject, want string) aws.Credentials {
	f.t.Helper()
	claims := jwt.MapClaims{"iss": issuer, "sub": subject, "aud": "runnel", "exp": time.Now().Unix() + 600}
	token, err := jwt.NewWithClaims(jwt.SigningMethodES256, claims).SignedString(key)
	f.expect(err, succeeds)
	out, err := f.sts(0, aws.Credentials{}).AssumeRoleWithWebIdentity(f.t.Context(), &sts.AssumeRoleWithWebIdentityInput{
		RoleArn: new(rolePrefix + "pods"), RoleSessionName: new("test"), WebIdentityToken: new(token + "\n"),
	})
	if f.expect(err, want); err != nil {
		return aws.Credentials{}
	}
	return keyOf(out.Credentials)
}

func TestWebIdentity(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		key, settings := newIssuer(t)
		otherKey, _ := newIssuer(t)
		f := start(t, 1, settings)
		f.createRole("pods", trustPods, "*")
		f.assumeAsPod(key, "pod:a", "no operator has registered")
		f.must("CreateOpenIDConnectProvider", "Url", issuer, "ClientIDList.member.1", "runnel", "Tags.member.1.Key", "runnel:uploader", "Tags.member.1.Value", "pod:ci")
		f.assumeAsPod(otherKey, "pod:a", "InvalidIdentityToken")
		f.assumeAsPod(key, "job:a", "AccessDenied")
		pod, ci := f.assumeAsPod(key, "pod:a", succeeds), f.assumeAsPod(key, "pod:ci", succeeds)
		f.expect(f.put(0, pod), succeeds)
		f.expect(f.env(0).Guard.Authorize(f.caller(ci), upload, functionARN), succeeds)
		f.expect(f.env(0).Guard.Authorize(f.caller(pod), upload, functionARN), "runnel:uploader")
		f.expect(f.iam(f.caller(pod), "TagOpenIDConnectProvider", "OpenIDConnectProviderArn", providerARN,
			"Tags.member.1.Key", "runnel:uploader", "Tags.member.1.Value", "pod:a"), "never makes an operator")
		f.must("DeleteOpenIDConnectProvider", "OpenIDConnectProviderArn", providerARN)
		f.expect(f.put(0, pod), "identity provider that began this session has been deleted")

		unsigned := func(form string) error {
			response, err := f.http.Post(*f.url(0), "application/x-www-form-urlencoded", strings.NewReader("Version=2011-06-15&RoleArn="+rolePrefix+"pods&"+form))
			f.expect(err, succeeds)
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body)
			return errors.New(string(body))
		}
		const garbage = "Action=AssumeRoleWithWebIdentity&WebIdentityToken=abcd"
		for _, form := range []string{"Action=AssumeRole&RoleSessionName=ab", garbage + "&Action=AssumeRole", garbage + strings.Repeat("a", 64<<10)} {
			f.expect(unsigned(form), "MissingAuthenticationToken")
		}
		time.Sleep(time.Second)
		for range 100 {
			f.expect(unsigned(garbage), "InvalidIdentityToken")
		}
		f.expect(unsigned(garbage), "Throttling")
	})
}

func TestStrictModeDistrustsEarlierSessionsAndProviders(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		key, settings := newIssuer(t)
		f := start(t, 1, settings)
		switchTo := func(mode auth.Mode) {
			f.nodes[0].Stop()
			f.nodes[0].Restart(f.listen, func(cfg *node.Config) { cfg.Auth = mode })
			time.Sleep(time.Second)
		}
		switchTo(auth.Form)
		f.createRole("pods", trustPods, "*")
		f.must("CreateOpenIDConnectProvider", "Url", issuer, "ClientIDList.member.1", "runnel")
		session := f.assumeAsPod(key, "untrusted", succeeds)
		f.expect(f.put(0, session), succeeds)
		switchTo(auth.Strict)
		f.expect(f.put(0, session), auth.CodeUnrecognized)
		f.assumeAsPod(key, "pod:a", "no operator has registered")
	})
}
