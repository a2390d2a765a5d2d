package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/delivery/definition"
)

var (
	jdbcURL = &shape.Shape{
		Kind: shape.String, Name: "ClusterJDBCURL", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`jdbc:(redshift|postgresql)://.+:\d{1,5}/.+`, "jdbc:postgresql://db.example.com:5432/example", "example.com"),
	}
	copyCommand = input("CopyCommand",
		required("DataTableName", text("DataTableName", 1, 512), "the table, perhaps with its schema"),
		optional("DataTableColumns", text("DataTableColumns", 0, 10240), "a list with commas; by default all"),
		optional("CopyOptions", text("CopyOptions", 0, 10240), "the options of COPY; docs/delivery/postgresql.md lists those that PostgreSQL supports"),
	)
)

func isRedshift(d *definition.Definition) bool { return d.Redshift != nil }

func redshiftMembers(update bool) []shape.Member {
	member := demand(update)
	bucket, backup, configuration := "S3Configuration", "S3BackupConfiguration", input("S3DestinationConfiguration", s3Members(false)...)
	if update {
		bucket, backup, configuration = "S3Update", "S3BackupUpdate", input("S3DestinationUpdate", s3Members(true)...)
	}
	return []shape.Member{
		member("RoleARN", roleARN, "by which Redshift reads the bucket"),
		member("ClusterJDBCURL", jdbcURL, "the database; AWS takes that of Redshift only. Another one needs the Password again"),
		member("CopyCommand", copyCommand, "how to load"),
		optional("Username", text("Username", 1, 512), "of the database"),
		optional("Password", text("Password", 6, 512), "never told"),
		optional("SecretsManagerConfiguration", storedSecret, "a secret with username and password, in place of both"),
		optional("RetryOptions", retryOptions, "how long a batch is tried before it is set aside, 3600 by default"),
		member(bucket, configuration, "the bucket that Redshift loads from, and for records that were not taken; its BufferingHints count"),
		optional("ProcessingConfiguration", processors, "processors"),
		optional("S3BackupMode", enum("S3BackupMode", disabled, enabled), "Enabled backs up every record as it came, for good"),
		optional(backup, configuration, "the bucket of the backup"),
		optional("CloudWatchLoggingOptions", logging, "kept and told"),
	}
}

func applyRedshift(d *definition.Definition, r shape.Struct) error {
	if d.Redshift == nil {
		d.Redshift = &definition.Redshift{RetrySec: 3600, Bucket: newS3()}
	}
	to := d.Redshift
	if d.BackupAll && r.Text("S3BackupMode") == disabled {
		return awsapi.InvalidArgument("S3BackupMode cannot be disabled once it is enabled.")
	}
	if r.Has("ClusterJDBCURL") && r.Text("ClusterJDBCURL") != to.URL {
		to.Password = "" // it is not for whoever is there
	}
	for name, at := range map[string]*string{"RoleARN": &to.Role, "ClusterJDBCURL": &to.URL, "Username": &to.User} {
		if r.Has(name) {
			*at = r.Text(name)
		}
	}
	if r.Has("Password") {
		to.Password = definition.Secret(r.Text("Password"))
	}
	if c := r.Inner("CopyCommand"); r.Has("CopyCommand") {
		to.Table, to.Columns, to.Options = c.Text("DataTableName"), c.Text("DataTableColumns"), c.Text("CopyOptions")
	}
	if r.Has("RetryOptions") {
		to.RetrySec = int(r.Inner("RetryOptions").Int("DurationInSeconds", int64(to.RetrySec)))
	}
	for _, name := range []string{"S3Configuration", "S3Update"} {
		if r.Shape.Index([]byte(name)) >= 0 && r.Has(name) {
			if err := applyBucket(to.Bucket, r.Inner(name)); err != nil {
				return err
			}
		}
	}
	applySecret(&to.Kept, r)
	if r.Inner("SecretsManagerConfiguration").Bool("Enabled") && !r.Has("Username") && !r.Has("Password") {
		to.User, to.Password = "", "" // the secret replaces them
	}
	applyLogging(&to.Logging, r)
	applyProcessing(d, r)
	d.BackupAll = d.BackupAll || r.Text("S3BackupMode") == enabled
	return applyBackup(d, r, "S3BackupConfiguration", "S3BackupUpdate")
}

func describeRedshift(o shape.Out, d *definition.Definition) {
	to := d.Redshift
	o.Text("RoleARN", to.Role)
	o.Text("ClusterJDBCURL", to.URL)
	o.Struct("CopyCommand", func(o shape.Out) {
		o.Text("DataTableName", to.Table)
		if to.Columns != "" {
			o.Text("DataTableColumns", to.Columns)
		}
		if to.Options != "" {
			o.Text("CopyOptions", to.Options)
		}
	})
	if to.User != "" {
		o.Text("Username", to.User)
	}
	describeSecret(o, &to.Kept)
	o.Struct("RetryOptions", func(o shape.Out) { o.Int("DurationInSeconds", int64(to.RetrySec)) })
	o.Struct("S3DestinationDescription", func(o shape.Out) { describeBucket(o, to.Bucket) })
	describeProcessing(o, d)
	mode := disabled
	if d.BackupAll {
		mode = enabled
	}
	o.Text("S3BackupMode", mode)
	if d.Backup != nil {
		o.Struct("S3BackupDescription", func(o shape.Out) { describeBucket(o, d.Backup) })
	}
	describeLogging(o, &to.Logging)
}
