package usage

import "github.com/runnel-io/runnel/stream"

func ofVideo(prefix string, m ...measure) *family {
	return &family{namespace: "AWS/KinesisVideo", dimensions: []string{StreamName}, prefix: prefix, metrics: m}
}

// videoEvents lists the samples of each event. An event that is named after an operation is a call of it.
var videoEvents = map[string]*family{
	"PutMedia":                  ofVideo("PutMedia.", count("Requests")),
	"GetMedia":                  ofVideo("GetMedia.", count("Requests")),
	"GetMediaForFragmentList":   ofVideo("GetMediaForFragmentList.", count("Requests")),
	"ListFragments":             ofVideo("ListFragments.", count("Requests")),
	"GetHLSStreamingSessionURL": ofVideo("GetHLSStreamingSessionURL.", count("Requests")),
	"GetClip":                   ofVideo("GetClip.", count("Requests")),

	"PutMedia.Fragment": ofVideo("PutMedia.", count("Success"), count("ErrorAckCount"), count("IncomingFragments"), size("IncomingBytes"),
		count("IncomingFrames"), millis("FragmentIngestionLatency"), millis("FragmentPersistLatency")),
	"GetMedia.Fragment":                ofVideo("GetMedia.", count("OutgoingFragments"), size("OutgoingBytes"), millis("MillisBehindNow")),
	"GetMediaForFragmentList.Fragment": ofVideo("GetMediaForFragmentList.", count("OutgoingFragments"), size("OutgoingBytes")),
}

// VideoEvent records the first samples of an event of a video stream. It ignores an event that has no metrics.
func (m *Meter) VideoEvent(realm stream.Realm, name, event string, samples ...float64) {
	if f := videoEvents[event]; f != nil {
		m.guarded(func() { m.add(f, m.home.Full(realm, name), "", samples...) })
	}
}
