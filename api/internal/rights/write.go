package rights

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/stream"
)

// AsWriter returns c with the condition keys of d's writes. Without them, Write would fail for a bucket
// whose policy demands an ACL or encryption.
func AsWriter(c auth.Caller, d *definition.Definition) auth.Caller {
	bucket := cmp.Or(d.Aside(), d.Backup)
	if bucket == nil {
		return c
	}
	for key, value := range bucket.Conditions() {
		c = *c.WithCondition(key, value)
	}
	return c
}

// Write returns an error if a policy explicitly denies the caller an object or table that the delivery
// stream or channel with the given full name can write, or a file that it reads in order to write. No
// Allow is needed. d must have passed Check.
func (c Caller) Write(name string, d *definition.Definition) error {
	of, plain := c.Home.Split(name)
	of.Region = strings.TrimPrefix(of.Region, stream.Realm{}.Channels().Region)
	objects, err := objectsOf(plain, d)
	if err != nil {
		return err
	}
	for _, object := range objects {
		if err := deny.Check(c.Authorize, awsarn.S3+object, "s3:PutObject"); err != nil {
			return explain(err, "The destination can write objects with such names; choose another bucket or prefix.")
		}
	}
	if group, log, _ := d.Log(); group != "" {
		if err := deny.Check(c.Authorize, logsink.GroupARN(of, group)+":log-stream:"+log, "logs:PutLogEvents"); err != nil {
			return err
		}
	}
	if err := c.readSecret(of, secretUseOf(d).arn); err != nil {
		return err
	}
	switch {
	case d.S3 != nil && d.S3.Conversion != nil:
		return c.addPartitions(of, d.S3)
	case d.Iceberg != nil:
		return c.appendRows(of, d.Iceberg, d.Processing)
	case d.Channel != nil && d.Channel.Table != nil:
		return c.createTable(of, d.Channel.Table)
	case d.Redshift != nil:
		return c.readJSONPaths(d.Redshift)
	}
	return nil
}

// explain adds to a denial why the request needs a resource that it does not name.
func explain(err error, why string) error {
	if e, ok := errors.AsType[*stream.Error](err); ok && e.Code == stream.CodeAccessDenied {
		return stream.Errorf(e.Code, "%s. %s", e.Message, why)
	}
	return err
}

// objectsOf returns patterns for all objects that d can write, each as BUCKET/KEY.
func objectsOf(name string, d *definition.Definition) ([]string, error) {
	all, failed := d.Objects(name)
	add := func(to *definition.S3, failure string) {
		objects, err := to.Objects(name, failure)
		all, failed = append(all, objects), cmp.Or(failed, err)
	}
	if d.BackupAll {
		add(d.Backup, "")
	}
	if d.Aside() != nil {
		for _, failure := range failuresOf(d) {
			add(d.Aside(), failure)
		}
	}
	return all, failed
}

// failuresOf returns the categories of d's dead letters, which are part of their names.
func failuresOf(d *definition.Definition) []string {
	all := []string{"processing-failed"}
	switch {
	case d.S3 != nil && d.S3.Conversion != nil:
		return append(all, "format-conversion-failed")
	case d.HTTP != nil:
		return append(all, "http-endpoint-failed")
	case d.Kafka != nil:
		return append(all, "kafka-failed")
	case d.Stream != nil:
		return append(all, "runnel-stream-failed")
	case d.Search != nil:
		return append(all, "AmazonOpenSearchService-failed", "elasticsearch-failed")
	case d.Splunk != nil:
		return append(all, "splunk-failed")
	case d.Redshift != nil:
		return append(all, "redshift-failed")
	case d.Iceberg != nil, d.Channel != nil && d.Channel.Table != nil:
		return append(all, "iceberg-failed")
	}
	return all
}

// addPartitions covers the partitions that delivery registers for converted objects in key=value folders.
func (c Caller) addPartitions(of stream.Realm, to *definition.S3) error {
	if to.Partitions == nil && !strings.Contains(to.Prefix, "=") {
		return nil
	}
	return deny.Check(c.Authorize, catalog.ARN(of, to.Conversion.Database, to.Conversion.Table), "glue:BatchCreatePartition")
}

// appendRows gives Iceberg tables the ARNs that they have in AWS, where Glue is their catalog.
func (c Caller) appendRows(of stream.Realm, to *definition.Iceberg, p definition.Processing) error {
	var tables []string
	for _, t := range to.Tables {
		tables = append(tables, catalog.ARN(of, t.Database, t.Name))
	}
	routes := func(c processing.Config) bool { return c.Type == "MetadataExtraction" || c.Type == "Lambda" }
	if p.Enabled && slices.ContainsFunc(p.Processors, routes) { // a record can name any table
		tables = append(tables, strings.TrimSuffix(catalog.ARN(of, "", ""), "catalog")+"table/"+deny.AnyText+"/"+deny.AnyText)
	}
	for _, table := range tables {
		if err := deny.Check(c.Authorize, table, "glue:UpdateTable"); err != nil {
			if deny.IsSet(table) {
				return explain(err, "With a Lambda or MetadataExtraction processor, a record can name any table.")
			}
			return err
		}
	}
	if folder, ok := strings.CutPrefix(to.Warehouse, "s3://"); ok {
		return deny.Check(c.Authorize, awsarn.S3+strings.TrimSuffix(folder, "/")+"/"+deny.AnyText, "s3:PutObject")
	}
	return nil
}

// createTable covers a channel's table, which is both an Iceberg table and a table of S3 Tables.
func (c Caller) createTable(of stream.Realm, t *definition.ChannelTable) error {
	// Only the name of the table bucket is used, so the rest of the given ARN must not matter.
	bucket := awsarn.New("s3tables", of, "bucket/"+t.Warehouse())
	return cmp.Or(
		deny.Check(c.Authorize, catalog.ARN(of, t.Namespace, t.Name), "glue:CreateTable", "glue:UpdateTable"),
		deny.Check(c.Authorize, bucket, "s3tables:CreateTable"),
		deny.Check(c.Authorize, bucket+"/table/"+t.Name, "s3tables:PutTableData"),
	)
}

// readJSONPaths covers the one object that a delivery stream reads.
func (c Caller) readJSONPaths(to *definition.Redshift) error {
	command, err := to.Command()
	if err != nil {
		return err
	}
	// With options that only Redshift knows, the node does not read the file.
	if f, err := command.Format(); err == nil && f.PathsBucket != "" {
		return deny.Check(c.Authorize, awsarn.S3+f.PathsBucket+"/"+f.PathsKey, "s3:GetObject")
	}
	return nil
}

// readSecret covers a secret file. The file is found by its name alone, so the account and region in
// the given ARN must not matter.
func (c Caller) readSecret(of stream.Realm, arn string) error {
	_, name, found := strings.Cut(arn, ":secret:")
	if !found {
		return nil
	}
	arn = awsarn.New("secretsmanager", of, "secret:"+path.Clean(name))
	return deny.Check(c.Authorize, arn, "secretsmanager:GetSecretValue")
}
