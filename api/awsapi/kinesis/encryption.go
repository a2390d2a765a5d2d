package kinesis

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// Types of encryption.
const (
	notEncrypted = "NONE"
	encrypted    = "KMS"
)

// kmsErrors tell that the key of a stream cannot be used.
var kmsErrors = []string{
	awsapi.CodeKMSDisabled, awsapi.CodeKMSInvalidState, awsapi.CodeKMSAccessDenied, awsapi.CodeKMSNotFound, awsapi.CodeKMSOptInRequired, awsapi.CodeKMSThrottling,
}

func (s service) startEncryption() awsapi.Operation {
	return s.changeEncryption("StartStreamEncryption", s.broker.StartEncryption, slices.Concat(settingErrors[:4], kmsErrors),
		"Starts encrypting new records, or changes the key. The stream is UPDATING during the change.")
}

func (s service) stopEncryption() awsapi.Operation {
	return s.changeEncryption("StopStreamEncryption", s.broker.StopEncryption, settingErrors[:4],
		"Stops encrypting new records. Existing records stay encrypted. The stream is UPDATING during the change.")
}

func (s service) changeEncryption(name string, change func(ctx context.Context, name, keyID string) error, errors []string, doc string) awsapi.Operation {
	return awsapi.Operation{
		Name: name,
		Doc:  doc,
		Input: addressed(name+"Input",
			shapes.Required("EncryptionType", shapes.Enum(notEncrypted, encrypted), "KMS"),
			shapes.Required("KeyId", shapes.Text(1, 2048),
				"a key ID, key ARN, alias ARN or alias/NAME"),
		),
		Errors:   errors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			if r.Text("EncryptionType") != encrypted {
				return nil, awsapi.InvalidArgument("EncryptionType must be KMS.")
			}
			return nil, change(ctx, name, r.Text("KeyId"))
		}),
	}
}
