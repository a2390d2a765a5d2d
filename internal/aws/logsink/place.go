package logsink

import (
	"cmp"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Place returns the log group and log stream of an entry. The group is empty if the entry names none and
// AWS has no name for the resource.
func (e Entry) Place() (of stream.Realm, group, logStream string) {
	parts := strings.SplitN(e.ARN, ":", 6)
	if len(parts) < 6 {
		return of, "", ""
	}
	// A channel is a delivery stream in a hidden region; see stream.Realm.Channels.
	region, channel := strings.CutPrefix(parts[3], stream.Realm{}.Channels().Region)
	name := parts[5][strings.IndexAny(parts[5], ":/")+1:]
	switch api := parts[2]; {
	case channel:
		group, logStream = "/aws/kinesis/"+name, "DestinationDelivery"
	case api == "lambda":
		group = "/aws/lambda/" + name
	case api == "firehose":
		group, logStream = "/aws/kinesisfirehose/"+name, "DestinationDelivery"
	case api == "kinesisanalytics":
		group, logStream = "/aws/kinesis-analytics/"+name, "kinesis-analytics-log-stream"
	case api == "glue":
		group = "/aws-glue/crawlers"
	}
	return stream.Realm{Account: parts[4], Region: region}, cmp.Or(e.Group, group), cmp.Or(e.Stream, logStream, name)
}

// GroupARN returns the ARN of the entry's log group.
func (e Entry) GroupARN() string {
	of, group, _ := e.Place()
	return GroupARN(of, group)
}
