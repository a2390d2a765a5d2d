package stream

import (
	"fmt"
	"strings"
)

// Realm is whose a stream is and where: an account and a region. Streams of one name
// in several realms have nothing to do with each other.
type Realm struct{ Account, Region string }

// Full is the name by which the cluster whose home is r knows a stream of another
// realm, or of its own: there it is the plain name, elsewhere "account/region/name".
func (r Realm) Full(of Realm, name string) string {
	if of == r {
		return name
	}
	return of.inFull(name)
}

// Split takes apart what Full has made.
func (r Realm) Split(full string) (of Realm, name string) {
	account, rest, ok := strings.Cut(full, "/")
	if !ok {
		return r, full
	}
	region, name, _ := strings.Cut(rest, "/")
	return Realm{account, region}, name
}

// ARN is the ARN of the stream of that full name, existing or not.
func (r Realm) ARN(full string) string {
	of, name := r.Split(full)
	return "arn:aws:kinesis:" + of.Region + ":" + of.Account + ":stream/" + name
}

// DeliveryARN is the ARN of the delivery stream of that full name, existing or not.
func (r Realm) DeliveryARN(full string) string {
	of, name := r.Split(full)
	return "arn:aws:firehose:" + of.Region + ":" + of.Account + ":deliverystream/" + name
}

// CheckFullName tells whether a name is one that Full makes of a sound stream name.
func CheckFullName(full string) error {
	parts := strings.Split(full, "/")
	if len(parts) == 1 {
		return CheckName(full)
	}
	if len(parts) != 3 || !isAccount(parts[0]) || !isRegion(parts[1]) {
		return Errorf(CodeValidation, "stream %.300q: a full name is name or account/region/name", full)
	}
	return CheckName(parts[2])
}

// deliveryRegion is where the streams are in which records wait that were put into
// delivery streams, in the account of these. No shard there has a quota.
const deliveryRegion = "firehose"

// BehindDelivery tells whether a stream of that full name holds what was put into a delivery stream.
func BehindDelivery(full string) bool {
	const account, end = 12, 12 + len("/"+deliveryRegion+"/")
	return len(full) > end && full[account:end] == "/"+deliveryRegion+"/"
}

// channelMark begins the region of the delivery streams that are the channels of another.
const channelMark = "channel-"

// Channels is where the delivery streams are that are the channels of a realm.
func (r Realm) Channels() Realm { return Realm{r.Account, channelMark + r.Region} }

// IsChannel tells whether a delivery stream of that full name is a channel.
func IsChannel(full string) bool {
	const account = 12
	return len(full) > account && strings.HasPrefix(full[account:], "/"+channelMark)
}

// Hidden tells whether what has that full name is the cluster's own, of which callers must not
// speak by this name.
func Hidden(full string) bool { return BehindDelivery(full) || IsChannel(full) }

// DeliveryGroup is the consumer group by which a delivery stream reads, of its full name and
// its id. One that is made anew has another. Of a long name, which only channels have, it has
// the beginning.
func DeliveryGroup(full string, id uint64) string {
	const longest = 64
	name := full[strings.LastIndexByte(full, '/')+1:]
	return fmt.Sprintf("delivery.%s.%d", name[:min(len(name), longest)], id)
}

// BehindName is the full name of the stream behind the delivery stream of that name. The
// mark tells streams apart that were behind delivery streams of one name.
func (r Realm) BehindName(delivery, mark string) string {
	of, name := r.Split(delivery)
	return Realm{of.Account, deliveryRegion}.inFull(of.Region + "." + name + "." + mark)
}

// Shown returns the full name by which errors must call a stream. For the stream behind a delivery
// stream that is the name of the delivery stream; for any other it is full itself.
func (r Realm) Shown(full string) string {
	if !BehindDelivery(full) {
		return full
	}
	of, behind := r.Split(full)
	region, rest, _ := strings.Cut(behind, ".")
	mark := strings.LastIndexByte(rest, '.')
	if mark < 0 { // not made by BehindName
		return full
	}
	return r.Full(Realm{of.Account, region}, rest[:mark])
}

func (r Realm) inFull(name string) string { return r.Account + "/" + r.Region + "/" + name }

func isAccount(s string) bool {
	return len(s) == 12 && strings.Trim(s, "0123456789") == ""
}

// maxRegionBytes bounds what a caller may make us remember as a region.
const maxRegionBytes = 32

func isRegion(s string) bool {
	s = strings.TrimPrefix(s, channelMark)
	for i := range len(s) {
		if c := s[i]; !(c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-') {
			return false
		}
	}
	return s != "" && len(s) <= maxRegionBytes
}
