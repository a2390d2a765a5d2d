package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
)

var (
	jdbcURL = shapes.Matching(1, 512,
		shape.Regexp(`jdbc:(redshift|postgresql)://.+:\d{1,5}/.+`, "jdbc:postgresql://db.example.com:5432/example", "example.com"))
	copyCommand = shapes.Structure("CopyCommand",
		shapes.Required("DataTableName", shapes.Text(1, 512), "TABLE or SCHEMA.TABLE"),
		shapes.Optional("DataTableColumns", shapes.Text(0, 10240), "comma-separated column names; all columns by default"),
		shapes.Optional("CopyOptions", shapes.Text(0, 10240), "COPY options; docs/services/delivery/postgresql.md lists those supported for PostgreSQL"),
	)
)

func isRedshift(d *definition.Definition) bool { return d.Redshift != nil }

func redshiftMembers(update bool) []shape.Member {
	member := demand(update)
	bucket, backup, configuration := "S3Configuration", "S3BackupConfiguration", shapes.Structure("S3DestinationConfiguration", s3Members(false)...)
	if update {
		bucket, backup, configuration = "S3Update", "S3BackupUpdate", shapes.Structure("S3DestinationUpdate", s3Members(true)...)
	}
	return []shape.Member{
		member("RoleARN", roleARN, "the role that Redshift uses to read the bucket"),
		member("ClusterJDBCURL", jdbcURL, "the database URL; AWS accepts only Redshift. Another database requires Password again"),
		member("CopyCommand", copyCommand, "the target table and COPY options"),
		shapes.Optional("Username", shapes.Text(1, 512), "the database user"),
		shapes.Optional("Password", shapes.Text(6, 512), "never returned"),
		shapes.Optional("SecretsManagerConfiguration", storedSecret, "a secret that contains username and password, instead of Username and Password"),
		shapes.Optional("RetryOptions", retryOptions, "how long a batch is retried before it is dead-lettered, 3600 s by default"),
		member(bucket, configuration, "the bucket for Redshift's staging objects and for dead-lettered records; its BufferingHints apply"),
		shapes.Optional("ProcessingConfiguration", processors, "processors"),
		shapes.Optional("S3BackupMode", shapes.Enum(disabled, enabled), "Enabled also backs up every source record, and cannot be disabled later"),
		shapes.Optional(backup, configuration, "the backup bucket"),
		shapes.Optional("CloudWatchLoggingOptions", logging, "where errors are logged"),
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
	shapes.ReadText(r, "RoleARN", &to.Role)
	shapes.ReadText(r, "ClusterJDBCURL", &to.URL)
	shapes.ReadText(r, "Username", &to.User)
	shapes.ReadText(r, "Password", &to.Password)
	if c := r.Inner("CopyCommand"); r.Has("CopyCommand") {
		to.Table, to.Columns, to.Options = c.Text("DataTableName"), c.Text("DataTableColumns"), c.Text("CopyOptions")
	}
	to.RetrySec = int(r.Inner("RetryOptions").Int("DurationInSeconds", int64(to.RetrySec)))
	for _, name := range []string{"S3Configuration", "S3Update"} {
		if r.Shape.Index([]byte(name)) >= 0 && r.Has(name) {
			if err := applyBucket(to.Bucket, r.Inner(name)); err != nil {
				return err
			}
		}
	}
	useNamedBucket(d, r)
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
		shapes.WriteText(o, "DataTableColumns", to.Columns)
		shapes.WriteText(o, "CopyOptions", to.Options)
	})
	shapes.WriteText(o, "Username", to.User)
	describeSecret(o, &to.Kept)
	o.Struct("RetryOptions", func(o shape.Out) { o.Int("DurationInSeconds", int64(to.RetrySec)) })
	o.Struct("S3DestinationDescription", func(o shape.Out) { describeBucket(o, to.Bucket) })
	describeProcessing(o, d)
	describeBackup(o, d)
	describeLogging(o, &to.Logging)
}
