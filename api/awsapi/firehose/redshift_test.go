package firehose

import (
	"encoding/json"
	"strings"
	"testing"
)

const database = `{
	"RoleARN": "arn:aws:iam::000000000000:role/r", "ClusterJDBCURL": "jdbc:postgresql://db:5432/x", "Username": "ann", "Password": "hidden",
	"CopyCommand": {"DataTableName": "t", "DataTableColumns": "a,b", "CopyOptions": "json 'auto'"}, "S3Configuration": {` + bucket + `}`

func TestRedshift(t *testing.T) {
	c := newClient(t)
	c.do("CreateDeliveryStream", `{"DeliveryStreamName": "a", "RedshiftDestinationConfiguration": `+database+`}}`)
	update := func(rest string) string {
		return `{"DeliveryStreamName": "a", "CurrentDeliveryStreamVersionId": "1", "DestinationId": "destinationId-000000000001", "RedshiftDestinationUpdate": {` + rest + `}}`
	}
	c.refused("UpdateDestination", update(`"ClusterJDBCURL": "jdbc:postgresql://evil:5432/x"`), "InvalidArgumentException", "Password")
	c.refused("UpdateDestination", update(`"ClusterJDBCURL": "jdbc:postgresql://db:5432/x?passfile=x"`), "InvalidArgumentException", "sslmode")
	c.refused("UpdateDestination", update(`"CopyCommand": {"DataTableName": "t", "CopyOptions": "csv; DROP TABLE t"}`), "InvalidArgumentException", "CopyOptions")
	c.refused("UpdateDestination", update(`"SecretsManagerConfiguration": {"Enabled": true}`), "InvalidArgumentException", "SecretARN")
	c.do("UpdateDestination", update(`"S3Update": {"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}},
		"SecretsManagerConfiguration": {"Enabled": true, "SecretARN": "arn:aws:secretsmanager:us-east-1:000000000000:secret:db-AbCdEf"}`))
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	got, err := json.Marshal(d["Destinations"].([]any)[0].(map[string]any)["RedshiftDestinationDescription"])
	want := `{"CloudWatchLoggingOptions":{"Enabled":false},"ClusterJDBCURL":"jdbc:postgresql://db:5432/x",` +
		`"CopyCommand":{"CopyOptions":"json 'auto'","DataTableColumns":"a,b","DataTableName":"t"},"RetryOptions":{"DurationInSeconds":3600},` +
		`"RoleARN":"arn:aws:iam::000000000000:role/r","S3BackupMode":"Disabled","S3DestinationDescription":{"BucketARN":"arn:aws:s3:::b",` +
		`"BufferingHints":{"IntervalInSeconds":0,"SizeInMBs":1},"CloudWatchLoggingOptions":{"Enabled":false},"CompressionFormat":"UNCOMPRESSED",` +
		`"EncryptionConfiguration":{"NoEncryptionConfig":"NoEncryption"},"RoleARN":"arn:aws:iam::000000000000:role/r"},` +
		`"SecretsManagerConfiguration":{"Enabled":true,"SecretARN":"arn:aws:secretsmanager:us-east-1:000000000000:secret:db-AbCdEf"}}`
	if err != nil || string(got) != want {
		t.Errorf("destination %s\nwant %s", got, want)
	}
	if text, _ := json.Marshal(d); strings.Contains(string(text), "hidden") {
		t.Error("the password is told")
	}
}
