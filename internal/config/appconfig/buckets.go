package appconfig

import "github.com/runnel-io/runnel/internal/aws/s3folder"

// Buckets configures the S3 API.
type Buckets struct {
	// Store is the URL of the object store whose buckets the node serves, or "".
	Store string
	// TierTo is the location of tiered records, which clients must never reach.
	TierTo string
}

// Real reports whether each served bucket is a bucket of the object store, to which settings can be passed on.
func (b Buckets) Real() bool {
	at, served := s3folder.Parse(b.Store)
	return served && at.Bucket == ""
}
