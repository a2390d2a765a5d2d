package firehose

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

func TestWhichDestinationsNeedABucket(t *testing.T) {
	const role = `"RoleARN": "arn:aws:iam::000000000000:role/r"`
	const bucket = `, "S3Configuration": {` + role + `, "BucketARN": "arn:aws:s3:::b"}`
	database := func(product, options, more string) string {
		return `"RedshiftDestinationConfiguration": {` + role + `, "ClusterJDBCURL": "jdbc:` + product + `://db:5432/shop", "Username": "u",
			"Password": "secret", "CopyCommand": {"DataTableName": "t", "CopyOptions": "` + options + `"}` + more
	}
	const endpoint = `"HttpEndpointDestinationConfiguration": {"EndpointConfiguration": {"Url": "https://example.com"}`
	for _, c := range []struct{ destination, use, problem string }{
		{destination: endpoint},
		{destination: `"KafkaDestinationConfiguration": {"BootstrapServers": "k:9092", "TopicName": "t"`},
		{destination: `"StreamDestinationConfiguration": {"Endpoint": "r:7070", "StreamName": "s"`},
		{destination: `"SplunkDestinationConfiguration": {"HECEndpoint": "https://example.com", "HECEndpointType": "Raw", "HECToken": "t"`},
		{destination: `"AmazonopensearchserviceDestinationConfiguration": {` + role + `, "ClusterEndpoint": "https://example.com", "IndexName": "i"`},
		{destination: database("postgresql", "", "")},
		{destination: database("postgresql", "", `, "S3Configuration": {"BufferingHints": {"IntervalInSeconds": 1}}`)},
		{destination: database("postgresql", "json 's3://b/paths'", ""), use: "JSONPaths"},
		{destination: database("redshift", "", bucket), use: "staging"},
		{destination: database("redshift", "", ""), problem: "needs a BucketARN"},
		{destination: endpoint + `, "S3BackupMode": "AllData"` + bucket, use: "backup of all records"},
		{destination: endpoint + `, "S3BackupMode": "AllData"`, problem: "must be provided"},
		{destination: `"IcebergDestinationConfiguration": {` + role + `, "CatalogConfiguration": {}`, problem: "must be provided"},
	} {
		d := &definition.Definition{}
		err := Configure(d, []byte("{"+c.destination+"}}"), false)
		if err == nil {
			err = d.Check("d")
		}
		switch {
		case err != nil || c.problem != "":
			if err == nil || c.problem == "" || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("%s: got %v, want %q", c.destination, err, c.problem)
			}
		case (d.BucketUse() == "") != (c.use == "") || !strings.Contains(d.BucketUse(), c.use):
			t.Errorf("%s needs a bucket for %q, want %q", c.destination, d.BucketUse(), c.use)
		case c.use == "" && (d.Aside() != nil || len(d.Buckets()) > 0 || strings.Contains(Describe(d), "BucketARN")):
			t.Errorf("%s has a bucket: %s", c.destination, Describe(d))
		}
	}
}
