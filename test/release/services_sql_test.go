//go:build release

package release

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/client"
)

// These name a SQL application and its streams.
func (d *dataset) application() string { return d.Name + "-application" }
func (d *dataset) sales() string       { return d.Name + "-sales" }
func (d *dataset) results() string     { return d.Name + "-results" }

// applicationCode has a tumbling and a sliding window. Only input closes them, never the clock.
const applicationCode = `
	CREATE STREAM totals (sold INT, item VARCHAR(8), total INT);
	CREATE STREAM recent (price INT, total INT);
	CREATE PUMP tumbling AS INSERT INTO totals
		SELECT STREAM MONOTONIC(sold), item, SUM(price) FROM in_001 GROUP BY MONOTONIC(sold), item;
	CREATE PUMP sliding AS INSERT INTO recent
		SELECT STREAM price, SUM(price) OVER (ROWS 2 PRECEDING) FROM in_001;`

func (d *dataset) createApplication(s *session) {
	for _, name := range []string{d.sales(), d.results()} {
		s.settled(name, s.CreateStream(s.ctx, name, client.StreamSpec{Shards: 1}))
	}
	output := func(name string) string {
		return fmt.Sprintf(`{"Name": %q, "DestinationSchema": {"RecordFormatType": "CSV"},
			"KinesisStreamsOutput": {"RoleARN": "arn:role", "ResourceARN": %q}}`, name, streamARN(d.results()))
	}
	s.aws("kinesisanalytics:CreateApplication", `{"ApplicationName": %q, "ApplicationCode": %q, "Outputs": [%s, %s],
		"Tags": [{"Key": "team", "Value": "sales"}],
		"Inputs": [{"NamePrefix": "IN", "KinesisStreamsInput": {"RoleARN": "arn:role", "ResourceARN": %q},
			"InputSchema": {"RecordFormat": {"RecordFormatType": "JSON"}, "RecordColumns": [
				{"Name": "SOLD", "SqlType": "INT"}, {"Name": "ITEM", "SqlType": "VARCHAR(8)"}, {"Name": "PRICE", "SqlType": "INT"}]}}]}`,
		d.application(), applicationCode, output("TOTALS"), output("RECENT"), streamARN(d.sales()))
	s.aws("kinesisanalytics:StartApplication", `{"ApplicationName": %q,
		"InputConfigurations": [{"Id": "1.1", "InputStartingPositionConfiguration": {"InputStartingPosition": "TRIM_HORIZON"}}]}`, d.application())
}

type sale struct {
	day   int
	item  string
	price int
}

// salesOf returns the input of a round. It completes one day and begins the next, whose window stays open.
func salesOf(round int) []sale {
	return []sale{{round, "tea", 100*round + 1}, {round, "pot", 100*round + 2}, {round + 1, "tea", 100*round + 4}, {round + 1, "pot", 100*round + 8}}
}

// writeApplication returns when the sliding window's result for the last sale has arrived. Output is
// committed with a checkpoint, so the open windows are then stored, and the sales are not read again.
func (d *dataset) writeApplication(s *session) {
	var rows []string
	for _, sale := range salesOf(d.Round) {
		rows = append(rows, fmt.Sprintf(`{"SOLD": %d, "ITEM": %q, "PRICE": %d}`, sale.day, sale.item, sale.price))
	}
	s.putLines(d.sales(), []string{strings.Join(rows, "")})
	d.checkResults(s)
}

func (d *dataset) checkResults(s *session) {
	s.t.Helper()
	var want []string
	var last [3]int
	totals := map[sale]int{}
	for round := 1; round <= d.Round; round++ {
		for _, sold := range salesOf(round) {
			last = [3]int{last[1], last[2], sold.price}
			want = append(want, fmt.Sprintf("%d,%d\n", sold.price, last[0]+last[1]+last[2]))
			totals[sale{day: sold.day, item: sold.item}] += sold.price
		}
	}
	for window, total := range totals {
		if window.day <= d.Round {
			want = append(want, fmt.Sprintf("%d,%s,%d\n", window.day, window.item, total))
		}
	}
	s.waitForLines(d.results(), want, asText)
}

func (d *dataset) observeApplication(s *session, seen document) {
	d.checkResults(s)
	seen.addAWS(s, "kinesisanalytics:DescribeApplication", `{"ApplicationName": %q}`, d.application())
	seen.addAWS(s, "kinesisanalytics:ListTagsForResource", `{"ResourceARN": %q}`, arn("kinesisanalytics", "application/"+d.application()))
}
