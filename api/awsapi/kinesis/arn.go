package kinesis

import (
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// arn names a stream or, if consumer is set, one of its consumers.
type arn struct {
	realm      stream.Realm
	stream     string
	consumer   string
	createdSec int64 // of the consumer
}

// parseARN reads arn:<partition>:kinesis:<region>:<account>:stream/<name>, with
// /consumer/<name>:<second> behind it for a consumer. The patterns of the service's model let more pass
// than can be a name. Which partition it is makes no difference.
func parseARN(text string) (arn, bool) { return parseARNOf("stream/", text) }

// parseARNOf is parseARN for resources whose path begins with prefix.
func parseARNOf(prefix, text string) (a arn, ok bool) {
	var parts [5]string
	for i := range parts {
		if parts[i], text, ok = strings.Cut(text, ":"); !ok {
			return a, false
		}
	}
	a.realm = stream.Realm{Region: parts[3], Account: parts[4]}
	path, ok := strings.CutPrefix(text, prefix)
	if !ok || parts[0] != "arn" || parts[2] != "kinesis" {
		return a, false
	}
	name, consumer, isConsumer := strings.Cut(path, "/consumer/")
	a.stream = name
	if stream.CheckFullName(stream.Realm{}.Full(a.realm, name)) != nil {
		return a, false
	}
	return a, !isConsumer || a.parseConsumer(consumer)
}

func (a *arn) parseConsumer(text string) bool {
	name, second, _ := strings.Cut(text, ":")
	created, err := strconv.ParseUint(second, 10, 62)
	a.consumer, a.createdSec = name, int64(created)
	return err == nil && created > 0 && stream.CheckName(name) == nil
}
