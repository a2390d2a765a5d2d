//go:build release

package release

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// lake names a bucket, its crawler and a workgroup.
func (d *dataset) lake() string { return d.Name + "-lake" }

// createLake creates a bucket, a crawler that keeps the table "events" for it, and the table
// "visits", whose partitions are written directly.
func (d *dataset) createLake(s *session) {
	s.rest("s3", "PUT /"+d.lake(), "")
	s.rest("s3", "PUT /"+d.lake()+"?tagging", `<Tagging><TagSet><Tag><Key>team</Key><Value>lake</Value></Tag></TagSet></Tagging>`)
	s.aws("glue:CreateCrawler", `{"Name": %q, "Role": "unused", "DatabaseName": %q, "Tags": {"team": "lake"},
		"Targets": {"S3Targets": [{"Path": "s3://%[1]s/events/", "Exclusions": ["*.tmp"]}]}}`, d.lake(), d.Name)
	d.CrawlerKey = s.key.ID
	s.aws("glue:CreateTable", `{"DatabaseName": %q, "TableInput": {"Name": "visits", "StorageDescriptor": {"Columns": [{"Name": "id", "Type": "bigint"}]},
		"PartitionKeys": [{"Name": "round", "Type": "int"}, {"Name": "city", "Type": "string"}]}}`, d.Name)
}

func (d *dataset) objectPath(round int) string {
	return fmt.Sprintf("/%s/events/round%%3D%d/part.json", d.lake(), round)
}

func objectContent(round int) string { return fmt.Sprintf(`{"id": %d, "city": "Zürich"}`+"\n", round) }

// partitionCities are the second keys of each round's partitions. The round deletes the first again.
var partitionCities = []string{"deleted", "Oslo", "Zürich", "a/b=c"}

func (d *dataset) writeLake(s *session) {
	header := http.Header{"Content-Type": {"application/json"}, "X-Amz-Meta-Origin": {"test"}, "X-Amz-Tagging": {"kind=event"}}
	if r := s.send("s3", "PUT "+d.objectPath(d.Round), header, objectContent(d.Round)); r.status != http.StatusOK {
		s.t.Fatalf("PutObject: status %d: %s", r.status, r.body)
	}
	if s.key.ID != d.CrawlerKey { // A crawler has the rights of a key, which a restored cluster lacks.
		s.aws("glue:UpdateCrawler", `{"Name": %q, "Description": "restored"}`, d.lake())
		d.CrawlerKey = s.key.ID
	}
	s.aws("glue:StartCrawler", `{"Name": %q}`, d.lake())

	var partitions []string
	for _, city := range partitionCities {
		partitions = append(partitions, fmt.Sprintf(`{"Values": ["%d", %q], "Parameters": {"rows": "7"},
			"StorageDescriptor": {"Location": "s3://visits/%[1]d/", "Columns": [{"Name": "id", "Type": "int"}]}}`, d.Round, city))
	}
	s.aws("glue:BatchCreatePartition", `{"DatabaseName": %q, "TableName": "visits", "PartitionInputList": [%s]}`, d.Name, strings.Join(partitions, ","))
	s.aws("glue:DeletePartition", `{"DatabaseName": %q, "TableName": "visits", "PartitionValues": ["%d", %q]}`, d.Name, d.Round, partitionCities[0])

	testenv.Eventually(s.t, "the crawl has ended", func() bool {
		return decode[struct{ Crawler struct{ State string } }](s.t, s.aws("glue:GetCrawler", `{"Name": %q}`, d.lake())).Crawler.State == "READY"
	})
}

func (d *dataset) observeLake(s *session, seen document) {
	want := map[string][]string{}
	for round := 1; round <= d.Round; round++ {
		path := d.objectPath(round)
		object := s.send("s3", "GET "+path, nil, "")
		if object.body != objectContent(round) || object.header.Get("X-Amz-Meta-Origin") != "test" {
			s.t.Fatalf("GET %s: status %d, headers %v: %s", path, object.status, object.header, object.body)
		}
		tags := string(s.rest("s3", "GET "+path+"?tagging", ""))
		seen.add(s.t, path, []string{object.header.Get("ETag"), object.header.Get("Content-Type"), object.header.Get("Last-Modified"), tags})

		want["events"] = append(want["events"], fmt.Sprint(round))
		for _, city := range partitionCities[1:] {
			want["visits"] = append(want["visits"], fmt.Sprint(round, " ", city))
		}
	}
	seen.add(s.t, "tags of "+d.lake(), string(s.rest("s3", "GET /"+d.lake()+"?tagging", "")))

	for table, want := range want {
		seen.addAWS(s, "glue:GetTable", `{"DatabaseName": %q, "Name": %q}`, d.Name, table)
		listed := seen.addAWS(s, "glue:GetPartitions", `{"DatabaseName": %q, "TableName": %q}`, d.Name, table)
		var got []string
		for _, p := range decode[struct{ Partitions []struct{ Values []string } }](s.t, listed).Partitions {
			got = append(got, strings.Join(p.Values, " "))
		}
		check(s.t, sameLines("partitions of "+table, got, want))
	}
	seen.addAWS(s, "glue:GetCrawler", `{"Name": %q}`, d.lake())
	seen.addAWS(s, "glue:GetTags", `{"ResourceArn": %q}`, arn("glue", "crawler/"+d.lake()))
}

// createWorkgroup stores what the query service keeps. It runs no query, which would need DuckDB.
func (d *dataset) createWorkgroup(s *session) {
	s.aws("athena:CreateWorkGroup", `{"Name": %q, "Description": "reports", "Tags": [{"Key": "team", "Value": "lake"}],
		"Configuration": {"ResultConfiguration": {"OutputLocation": "s3://%[1]s/results/"}, "EnforceWorkGroupConfiguration": true}}`, d.lake())
	s.aws("athena:CreatePreparedStatement", `{"WorkGroup": %q, "StatementName": "one", "QueryStatement": "SELECT * FROM events WHERE id = ?"}`, d.lake())
	s.aws("athena:CreateNamedQuery", `{"WorkGroup": %q, "Name": "all", "Database": %q, "QueryString": "SELECT * FROM events"}`, d.lake(), d.Name)
	_, err := s.Queries().PutChart(s.ctx, &runnelv1.PutChartRequest{Chart: &runnelv1.Chart{
		Name: d.lake(), Type: runnelv1.ChartType_CHART_TYPE_BAR, Sql: "SELECT city, id FROM events", Database: d.Name, X: "city", Y: []string{"id"},
	}})
	check(s.t, err)
}

func (d *dataset) observeWorkgroup(s *session, seen document) {
	seen.addAWS(s, "athena:GetWorkGroup", `{"WorkGroup": %q}`, d.lake())
	seen.addAWS(s, "athena:ListTagsForResource", `{"ResourceARN": %q}`, arn("athena", "workgroup/"+d.lake()))
	seen.addAWS(s, "athena:GetPreparedStatement", `{"WorkGroup": %q, "StatementName": "one"}`, d.lake())
	named := seen.addAWS(s, "athena:ListNamedQueries", `{"WorkGroup": %q}`, d.lake())
	for _, id := range decode[struct{ NamedQueryIds []string }](s.t, named).NamedQueryIds {
		seen.addAWS(s, "athena:GetNamedQuery", `{"NamedQueryId": %q}`, id)
	}
	charts, err := s.Queries().ListCharts(s.ctx, &runnelv1.ListChartsRequest{})
	check(s.t, err)
	for _, chart := range charts.GetCharts() {
		if chart.GetName() == d.lake() {
			seen.add(s.t, "chart "+d.lake(), chart)
			return
		}
	}
	s.t.Fatalf("the chart %s is missing", d.lake())
}

// bucketSettings returns the body of each setting of the lake, by its query parameter.
func (d *dataset) bucketSettings() map[string]string {
	return map[string]string{
		"policy": fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
			"Resource": "arn:aws:s3:::%s/locked/*"}]}`, d.lake()),
		"lifecycle": `<LifecycleConfiguration><Rule><ID>scratch</ID><Status>Enabled</Status><Filter><Prefix>scratch/</Prefix></Filter>
			<Expiration><Days>3</Days></Expiration></Rule></LifecycleConfiguration>`,
		"publicAccessBlock": `<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>`,
	}
}

func (d *dataset) createBucketSettings(s *session) {
	for name, body := range d.bucketSettings() {
		s.rest("s3", "PUT /"+d.lake()+"?"+name, "%s", body)
	}
}

func (d *dataset) observeBucketSettings(s *session, seen document) {
	for name := range d.bucketSettings() {
		seen.add(s.t, name+" of "+d.lake(), string(s.rest("s3", "GET /"+d.lake()+"?"+name, "")))
	}
	if r := s.send("s3", "PUT /"+d.lake()+"/locked/object", nil, ""); r.status != http.StatusForbidden {
		s.t.Fatalf("a put that the bucket's policy denies got status %d: %s", r.status, r.body)
	}
}
