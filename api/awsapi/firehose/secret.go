package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

// storedSecret names a secret that the operator keeps.
var storedSecret = shapes.Structure("SecretsManagerConfiguration",
	shapes.Required("Enabled", boolean, "whether the secret is used"),
	shapes.Optional("SecretARN", shapes.Matching(1, 2048, shape.Regexp(`arn:.*:secretsmanager:[a-zA-Z0-9\-]+:\d{12}:secret:[a-zA-Z0-9\-/_+=.@]+`,
		"arn:aws:secretsmanager:us-east-1:000000000000:secret:example", "example")), "the secret's name selects a file in the nodes' --delivery-secrets directory"),
	shapes.Optional("RoleARN", roleARN, roleDoc),
)

func applySecret(to *definition.StoredSecret, r shape.Struct) {
	if s := r.Inner("SecretsManagerConfiguration"); r.Has("SecretsManagerConfiguration") {
		*to = definition.StoredSecret{Enabled: s.Bool("Enabled"), ARN: s.Text("SecretARN"), Role: s.Text("RoleARN"), Given: true}
	}
}

func describeSecret(o shape.Out, s *definition.StoredSecret) {
	if *s == (definition.StoredSecret{}) {
		return
	}
	o.Struct("SecretsManagerConfiguration", func(o shape.Out) {
		o.Bool("Enabled", s.Enabled)
		shapes.WriteText(o, "SecretARN", s.ARN)
		shapes.WriteText(o, "RoleARN", s.Role)
	})
}
