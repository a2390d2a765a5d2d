package definition

import (
	"slices"
	"strings"
)

// ErrorBucket returns the bucket that the configuration names for dead letters, or nil.
func (d *Definition) ErrorBucket() *S3 {
	switch {
	case d.S3 != nil:
		return d.S3
	case d.Redshift == nil:
		return d.Backup
	case d.Redshift.Bucket != nil && d.Redshift.Bucket.Bucket != "":
		return d.Redshift.Bucket
	}
	return nil
}

// Aside returns the bucket that gets the dead letters, or nil if the cluster keeps them.
func (d *Definition) Aside() *S3 {
	if d.DeadLettersInCluster {
		return nil
	}
	return d.ErrorBucket()
}

// BucketUse returns what the delivery stream needs a bucket for, such as "its destination". It returns ""
// if only dead letters can go to a bucket, in which case it works without bucket storage.
func (d *Definition) BucketUse() string {
	switch use := d.destinationBucketUse(); {
	case use != "":
		return use
	case d.BackupAll:
		return "the backup of all records"
	case d.Redshift != nil && d.Redshift.readsJSONPaths():
		return "its JSONPaths file"
	}
	return ""
}

func (d *Definition) destinationBucketUse() string {
	switch {
	case d.HTTP != nil, d.Kafka != nil, d.Stream != nil, d.Search != nil, d.Splunk != nil:
		return ""
	case d.Redshift != nil:
		if at, err := d.Redshift.Database(); err == nil && !at.Redshift {
			return ""
		}
		return "the staging objects of a jdbc:redshift:// URL"
	}
	return "its destination"
}

// Buckets returns the names of all buckets that the definition writes to, sorted and without
// duplicates.
func (d *Definition) Buckets() []string {
	var names []string
	if b := d.Aside(); b != nil {
		names = append(names, b.Bucket)
	}
	if d.Backup != nil && (d.BackupAll || !d.DeadLettersInCluster) {
		names = append(names, d.Backup.Bucket)
	}
	if d.Channel != nil && d.Channel.Table == nil {
		names = append(names, d.Channel.Bucket)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Objects returns a pattern for the objects of a delivery stream in the bucket, as BUCKET/KEY. See
// objectname.Namer.Pattern for failure.
func (s *S3) Objects(name, failure string) (string, error) {
	names, err := s.Namer(name, 1)
	if err != nil {
		return "", err
	}
	return s.Bucket + "/" + names.Pattern(failure), nil
}

// Objects returns such patterns for what the destination itself writes: its records, then any manifests.
func (d *Definition) Objects(name string) ([]string, error) {
	switch {
	case d.S3 != nil:
		records, err := d.S3.Objects(name, "")
		return []string{records}, err
	case d.Redshift != nil && d.Aside() != nil: // Redshift and PostgreSQL keep the manifests in different places
		to := d.Redshift.Bucket
		records, err := to.Objects(name, "")
		key := strings.TrimPrefix(records, to.Bucket+"/")
		all := []string{records, to.Bucket + "/manifests/" + key, to.Bucket + "/errors/manifests/" + key}
		if rest, ok := strings.CutPrefix(key, to.Prefix); ok {
			all = append(all, to.Bucket+"/"+to.Prefix+"manifests/"+strings.TrimSuffix(rest, ".gz"))
		}
		return all, err
	case d.Channel != nil && d.Channel.Table == nil:
		keys, err := d.Channel.Keys(name, d.Source.StreamARN)
		if err != nil {
			return nil, err
		}
		return []string{d.Channel.Bucket + "/" + keys.Pattern()}, nil
	}
	return nil, nil
}
