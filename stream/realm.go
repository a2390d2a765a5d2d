package stream

import (
	"fmt"
	"strings"
)

// Realm is an account and a region. Each realm is a separate namespace for streams.
type Realm struct {
	Account string `json:"Account"`
	Region  string `json:"Region"`
}

// Full returns the full name of a stream that belongs to realm of, in a cluster whose home realm is
// r. That is the plain name in the home realm, and "account/region/name" in any other.
func (r Realm) Full(of Realm, name string) string {
	if of == r {
		return name
	}
	return of.inFull(name)
}

// Split reverses Full: it returns the realm and the plain name.
func (r Realm) Split(full string) (of Realm, name string) {
	account, rest, ok := strings.Cut(full, "/")
	if !ok {
		return r, full
	}
	region, name, _ := strings.Cut(rest, "/")
	return Realm{account, region}, name
}

// ARN returns the ARN for a stream's full name. The stream need not exist.
func (r Realm) ARN(full string) string {
	of, name := r.Split(full)
	return "arn:aws:kinesis:" + of.Region + ":" + of.Account + ":stream/" + name
}

// DeliveryARN returns the ARN for a delivery stream's full name. The delivery stream need not
// exist.
func (r Realm) DeliveryARN(full string) string {
	of, name := r.Split(full)
	return "arn:aws:firehose:" + of.Region + ":" + of.Account + ":deliverystream/" + name
}

// CheckFullName returns an error unless full is a valid stream name, either plain or in the form
// "account/region/name".
func CheckFullName(full string) error {
	parts := strings.Split(full, "/")
	if len(parts) == 1 {
		return CheckName(full)
	}
	if len(parts) != 3 || !isAccount(parts[0]) || !isRegion(parts[1]) {
		return Errorf(CodeValidation, "invalid stream name %.300q: expected NAME or ACCOUNT/REGION/NAME", full)
	}
	return CheckName(parts[2])
}

// deliveryRegion is where the streams are in which records wait that were put into
// delivery streams, in the account of these. No shard there has a quota.
const deliveryRegion = "firehose"

// BehindDelivery reports whether full names the internal stream that buffers the records of a
// direct-put delivery stream.
func BehindDelivery(full string) bool {
	const account, end = 12, 12 + len("/"+deliveryRegion+"/")
	return len(full) > end && full[account:end] == "/"+deliveryRegion+"/"
}

// channelMark begins the region of the delivery streams that are the channels of another.
const channelMark = "channel-"

// Channels returns the internal realm of the delivery streams that implement r's channels.
func (r Realm) Channels() Realm { return Realm{r.Account, channelMark + r.Region} }

// IsChannel reports whether full names a delivery stream that implements a channel.
func IsChannel(full string) bool {
	const account = 12
	return len(full) > account && strings.HasPrefix(full[account:], "/"+channelMark)
}

// Hidden reports whether full is an internal name, which API callers must not use.
func Hidden(full string) bool { return BehindDelivery(full) || IsChannel(full) }

// DeliveryGroup returns the name of the consumer group that a delivery stream reads with, given its
// full name and ID. A recreated delivery stream has a new ID and therefore a new group. Names
// longer than 64 bytes, which only channels have, are truncated.
func DeliveryGroup(full string, id uint64) string {
	const longest = 64
	name := full[strings.LastIndexByte(full, '/')+1:]
	return fmt.Sprintf("delivery.%s.%d", name[:min(len(name), longest)], id)
}

// BehindName returns the full name of the internal stream that buffers a delivery stream's records.
// mark distinguishes successive delivery streams with the same name.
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
