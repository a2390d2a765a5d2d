package search

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// ofAWS are the names of servers that know who asks by AWS's signatures.
var ofAWS = regexp.MustCompile(`^[^.]+\.([a-z0-9-]+)\.(es|aoss)\.amazonaws\.com(\.cn)?$`)

// signer signs requests to servers of AWS.
type signer struct {
	credentials     aws.CredentialsProvider
	service, region string
	now             func() time.Time
}

// signerFor is nil for a server that is not of AWS.
func signerFor(host string, credentials aws.CredentialsProvider) *signer {
	name := ofAWS.FindStringSubmatch(host)
	if name == nil {
		return nil
	}
	return &signer{credentials, name[2], name[1], time.Now}
}

func (s *signer) sign(r *http.Request, body []byte) error {
	if s == nil {
		return nil
	}
	if s.credentials == nil {
		return errors.New("this node has no AWS credentials")
	}
	keys, err := s.credentials.Retrieve(r.Context())
	if err != nil {
		return fmt.Errorf("load AWS credentials: %w", err)
	}
	sum := sha256.Sum256(body)
	hash := hex.EncodeToString(sum[:])
	r.Header.Set("X-Amz-Content-Sha256", hash)
	return v4.NewSigner().SignHTTP(r.Context(), keys, r, hash, s.service, s.region, s.now())
}
