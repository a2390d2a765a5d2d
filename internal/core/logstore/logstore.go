// Package logstore names the hidden streams that hold log groups and video streams. The broker keeps them
// out of the limits of users' streams. Logs have caps of their own, and video is capped like users' streams.
// See docs/internals/formats/logs.md and video.md.
package logstore

import (
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// infix puts the streams into a region that every release reserves (see stream.Hidden), so no user has
// a stream there and no stream API accepts the name. Channels use that region only for delivery streams.
const infix = "/channel-logs/"

// ForeverHours is the retention of a log group whose events never expire: 50 years.
const ForeverHours = 50 * 365 * 24

// Caps limit the stored bytes of logs. The oldest events expire at a cap.
type Caps struct{ GroupBytes, AccountBytes int64 }

// Name returns the full name of the stream of the log group with that ID.
func Name(of stream.Realm, id string) string { return of.Account + infix + of.Region + "." + id }

// Is reports whether a stream holds the events of a log group.
func Is(full string) bool { return hasInfix(full, infix) }

// Managed reports whether a stream holds a log group or a video stream.
func Managed(full string) bool { return Is(full) || IsVideo(full) }

func hasInfix(full, infix string) bool {
	const accountBytes = 12
	return len(full) > accountBytes && strings.HasPrefix(full[accountBytes:], infix)
}

// Realm returns the realm that was given to Name or VideoName.
func Realm(full string) stream.Realm {
	hidden, rest := stream.Realm{}.Split(full)
	region, _, _ := strings.Cut(rest, ".")
	return stream.Realm{Account: hidden.Account, Region: region}
}
