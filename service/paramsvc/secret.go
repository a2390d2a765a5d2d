package paramsvc

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/service/keysvc"
	"github.com/runnel-io/runnel/stream"
)

const defaultKey = "alias/aws/ssm"

// secret names the key of a SecureString.
type secret struct {
	KeyName string `json:"keyName"` // as the caller gave it
	// KeyARN is stored so that permissions can be checked after the name has been deleted or repointed.
	KeyARN  string `json:"keyArn"`
	Managed bool   `json:"managed,omitempty"` // the key is in the ring itself
}

// authorize follows AWS: a customer's key needs an Allow, and a managed key only the absence of a Deny.
func (s *Service) authorize(r *awsapi.Request, action string, p *parameter) error {
	caller := r.Caller.WithCondition("kms:ViaService", "ssm."+r.Caller.Region+".amazonaws.com").
		WithCondition("kms:EncryptionContext:PARAMETER_ARN", arnOf(r, p.key()))
	check := func(action, arn string) error { return s.env.Guard.Authorize(caller, action, arn) }
	if p.Secret.Managed {
		return deny.Check(check, p.Secret.KeyARN, action)
	}
	return check(action, p.Secret.KeyARN)
}

func placeOf(r *awsapi.Request, p *parameter) []byte {
	return fmt.Appendf(nil, "%s:%d", arnOf(r, p.key()), p.Version)
}

// seal sets p's value to the request's, encrypted with a key.
func (s *Service) seal(ctx context.Context, r *awsapi.Request, p *parameter, keyName string) error {
	key, err := s.env.Keys.Generate(ctx, keyName, "parameter")
	if err == nil {
		p.Value, p.Sealed = "", key.Seal(r.Get("Value").Bytes, placeOf(r, p))
	}
	return err
}

// setPlain sets the value of a String or StringList. It is sealed too if the node has the default key,
// because stacks put NoEcho values into such parameters.
func (s *Service) setPlain(ctx context.Context, r *awsapi.Request, p *parameter) error {
	p.Value, p.Sealed, p.Secret = r.Text("Value"), nil, secret{}
	if err := s.seal(ctx, r, p, defaultKey); stream.CodeOf(err) != stream.CodeKeyNotFound {
		return keyError(p, err)
	}
	return nil
}

// setSecure sets the value of a SecureString. Without a KeyId, it uses the key of the previous version.
func (s *Service) setSecure(ctx context.Context, r *awsapi.Request, p *parameter) error {
	if s.env.Keys == nil {
		return errorf("InvalidKeyId", "A SecureString needs a key ring. Start the nodes with --keyring.")
	}
	name := cmp.Or(r.Text("KeyId"), p.Secret.KeyName, defaultKey)
	arn, managed, err := keysvc.KeyARN(ctx, s.env, r.Caller.Realm, name)
	if err != nil {
		return keyError(p, err)
	}
	p.Secret = secret{name, arn, managed}
	if err := s.authorize(r, "kms:Encrypt", p); err != nil {
		return err
	}
	return keyError(p, s.seal(ctx, r, p, arn))
}

// valueOf returns the value that a request may see: for a SecureString, the envelope unless WithDecryption is set.
func (s *Service) valueOf(ctx context.Context, r *awsapi.Request, p *parameter) (string, error) {
	if p.Sealed == nil {
		return p.Value, nil
	}
	if p.Type == secureString {
		if !r.Bool("WithDecryption") {
			return base64.StdEncoding.EncodeToString(p.Sealed), nil
		}
		if err := s.authorize(r, "kms:Decrypt", p); err != nil {
			return "", err
		}
	}
	value, err := s.env.Keys.Open(ctx, p.Sealed, placeOf(r, p))
	return string(value), keyError(p, err)
}

// keyError translates the errors of the key ring, which SSM's clients do not know.
func keyError(p *parameter, err error) error {
	switch stream.CodeOf(err) {
	case stream.CodeKeyNotFound, stream.CodeKeyDisabled, stream.CodeKeyInvalidState, stream.CodeKeyAccessDenied:
		return errorf("InvalidKeyId", "Parameter %s cannot use its key: %s", p.Name, awsapi.ErrorOf(err).Message)
	case stream.CodeKeyThrottled:
		return errorf(awsapi.CodeThrottling, "%s", awsapi.ErrorOf(err).Message)
	}
	return err
}
