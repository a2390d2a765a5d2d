// Package awsarn builds and parses Amazon Resource Names.
//
// Policies are matched against the text of an ARN, so authorize only ARNs that this package has
// built: a caller's spelling can name the same resource in another partition.
package awsarn

import (
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// S3 is the prefix of the ARNs of buckets and objects, which have no account or region.
const S3 = "arn:aws:s3:::"

// New returns the ARN of a resource, such as "workgroup/primary". Parts of realm may be empty.
func New(service string, realm stream.Realm, resource string) string {
	return "arn:aws:" + service + ":" + realm.Region + ":" + realm.Account + ":" + resource
}

// Is reports whether text is meant as an ARN rather than as a name.
func Is(text string) bool { return strings.HasPrefix(text, "arn:") }

// Parse returns the realm and the name in an ARN of any partition. ok is false unless the ARN belongs
// to service and its resource begins with prefix, such as "stream/". The parts are not validated.
func Parse(text, service, prefix string) (realm stream.Realm, name string, ok bool) {
	parts := strings.SplitN(text, ":", 6)
	if len(parts) != 6 || parts[0] != "arn" || parts[2] != service || !strings.HasPrefix(parts[5], prefix) {
		return stream.Realm{}, "", false
	}
	return stream.Realm{Region: parts[3], Account: parts[4]}, parts[5][len(prefix):], true
}
