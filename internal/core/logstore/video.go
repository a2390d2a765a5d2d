package logstore

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

const (
	videoInfix = "/channel-video/"
	// videoMark begins the name by which operators know a video stream. No other stream's name has a colon.
	videoMark = "video:"
)

// VideoName returns the full name of the stream that holds a video stream. id has up to 30 letters and digits.
func VideoName(of stream.Realm, name, id string) string {
	return of.Account + videoInfix + of.Region + "." + shorten(name) + "." + id
}

// shorten makes the name of a video stream, which can have 256 bytes, fit into its hidden stream's name.
func shorten(name string) string {
	if len(name) <= 64 {
		return name
	}
	return fmt.Sprintf("%.47s-%.8x", name, sha256.Sum256([]byte(name)))
}

// IsVideo reports whether a stream holds a video stream.
func IsVideo(full string) bool { return hasInfix(full, videoInfix) }

// VideoID returns the ID that was given to VideoName.
func VideoID(full string) string { return full[strings.LastIndexByte(full, '.')+1:] }

// Shown returns the full name by which operators see and cap a stream, such as "video:door" for one that
// holds a video stream. Other names are returned as they are.
func Shown(home stream.Realm, full string) string {
	if !IsVideo(full) {
		return full
	}
	_, name, _ := strings.Cut(strings.TrimSuffix(full, "."+VideoID(full)), ".")
	return home.Full(Realm(full), videoMark+name)
}

// ParseShown checks a name that an operator has given, and returns it as Shown does.
func ParseShown(home stream.Realm, full string) (string, error) {
	of, plain := home.Split(full)
	name, video := strings.CutPrefix(plain, videoMark)
	if !video {
		return full, stream.CheckFullName(full)
	}
	return home.Full(of, videoMark+shorten(name)), stream.CheckFullName(home.Full(of, shorten(name)))
}
