package definition

import (
	"cmp"

	"github.com/runnel-io/runnel/internal/aws/principal"
)

// identity returns the role and the logging options of the destination itself.
func (d *Definition) identity() (role string, logging Logging) {
	switch to := d.To().(type) {
	case *S3:
		return to.Role, to.Logging
	case *Redshift:
		return to.Role, to.Logging
	case *Channel:
		return to.Role, to.Logging
	case interface{ common() *Common }:
		return to.common().Role, to.common().Logging
	}
	return "", Logging{}
}

func (c *Common) common() *Common { return c }

// Role returns the ARN of the role for every part that names none: the destination's, or else the backup's.
func (d *Definition) Role() string {
	role, _ := d.identity()
	if role == "" && d.Backup != nil {
		return d.Backup.Role
	}
	return role
}

// Log returns the log group and log stream for errors, and the bound role that writes to them, if any.
// All are zero unless logging is enabled for the destination or for one of its buckets.
func (d *Definition) Log() (group, stream string, as *principal.Principal) {
	role, logging := d.identity()
	for _, b := range []*S3{d.ErrorBucket(), d.Backup} {
		if b != nil && !logging.Enabled {
			role, logging = b.Role, b.Logging
		}
	}
	if !logging.Enabled {
		return "", "", nil
	}
	if p, bound := d.Roles[cmp.Or(role, d.Role())]; bound {
		as = &p
	}
	return logging.Group, logging.Stream, as
}

// Conditions returns the condition keys that policies see when delivery writes to the bucket.
func (s *S3) Conditions() map[string]string {
	keys := map[string]string{"s3:x-amz-acl": "bucket-owner-full-control"}
	if s.KMSKey != "" {
		keys["s3:x-amz-server-side-encryption"], keys["s3:x-amz-server-side-encryption-aws-kms-key-id"] = "aws:kms", s.KMSKey
	}
	return keys
}
