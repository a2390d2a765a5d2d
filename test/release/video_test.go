//go:build release

package release

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/videotest"
)

const (
	// videoFormat is the first format version that has video streams.
	videoFormat = 6
	videoStream = `{"StreamName": "door", "DataRetentionInHours": 48, "KmsKeyId": "alias/records"}`
)

// checkVideoAwaitsFinalize checks that an upgraded node stores no video stream while a rollback is possible.
func (u *upgrade) checkVideoAwaitsFinalize(upgraded int) {
	u.t.Helper()
	u.step("create a video stream before finalize")
	r := u.connect(upgraded).in(otherRegion).send("kinesisvideo", "POST /createStream", nil, videoStream)
	if r.status != http.StatusBadRequest || !strings.Contains(r.body, "runnel cluster finalize") {
		u.t.Fatalf("CreateStream must fail and name the remedy; got status %d: %s", r.status, r.body)
	}
}

// recordVideo creates a video stream, and uploads one fragment through each node.
func (u *upgrade) recordVideo() {
	u.t.Helper()
	u.step("record video")
	u.connect(0).in(otherRegion).rest("kinesisvideo", "POST /createStream", videoStream)
	for i := range u.nodes {
		u.connect(i).in(otherRegion).putFragment("door", i, videotest.Frame(i))
	}
}

// checkVideo reads the fragments of recordVideo through one node.
func (u *upgrade) checkVideo(node int) {
	u.t.Helper()
	u.connect(node).in(otherRegion).checkFragments("door", len(u.nodes), videotest.Frame)
}

// storedVideo is a video stream of a dataset.
type storedVideo struct {
	name, settings string
	frameKiB       int
}

// videos returns a stream whose fragments span records, and an encrypted one. The latter has small frames,
// because a fixture cannot compress them.
func (d *dataset) videos() []storedVideo {
	return []storedVideo{
		{d.Name + "-video", `"Tags": {"team": "guards"}`, 150},
		{d.Name + "-secret-video", `"KmsKeyId": "alias/records"`, 1},
	}
}

// frame repeats with a period that does not divide the size of a record.
func (v storedVideo) frame(i int) []byte {
	return bytes.Repeat(testenv.Noise(fmt.Sprint("frame ", i), 1025), v.frameKiB)
}

func (d *dataset) createVideo(s *session) {
	for _, v := range d.videos() {
		s.rest("kinesisvideo", "POST /createStream", `{"StreamName": %q, "DataRetentionInHours": 48, %s}`, v.name, v.settings)
	}
}

func (d *dataset) writeVideo(s *session) {
	for _, v := range d.videos() {
		s.putFragment(v.name, d.Round-1, v.frame(d.Round-1))
	}
}

func (d *dataset) observeVideo(s *session, seen document) {
	for _, v := range d.videos() {
		seen.add(s.t, "fragments of "+v.name, s.checkFragments(v.name, d.Round, v.frame))
		for _, route := range []string{"POST /describeStream", "POST /listTagsForStream"} {
			seen.add(s.t, route+" "+v.name, s.rest("kinesisvideo", route, `{"StreamName": %q}`, v.name))
		}
	}
}

// putFragment uploads a frame as a fragment at second i.
func (s *session) putFragment(name string, i int, frame []byte) {
	s.t.Helper()
	header := http.Header{
		"X-Amzn-Stream-Name":            {name},
		"X-Amzn-Fragment-Timecode-Type": {"ABSOLUTE"},
		"X-Amz-Content-Sha256":          {"UNSIGNED-PAYLOAD"},
	}
	media := slices.Concat(mkvtest.Header(mkvtest.H264), mkvtest.Cluster(int64(i)*1000, mkvtest.Block(1, 0, true, frame)))
	if r := s.send("kinesisvideo", "POST /putMedia", header, string(media)); !strings.Contains(r.body, "PERSISTED") {
		s.t.Fatalf("the node at %s did not store fragment %d: status %d: %s", s.node.HTTP, i, r.status, r.body)
	}
}

// checkFragments reads the fragments of putFragment, and returns their list.
func (s *session) checkFragments(name string, want int, frame func(int) []byte) json.RawMessage {
	s.t.Helper()
	list := s.rest("kinesisvideo", "POST /listFragments", `{"StreamName": %q, "FragmentSelector":
		{"FragmentSelectorType": "PRODUCER_TIMESTAMP", "TimestampRange": {"StartTimestamp": 0, "EndTimestamp": 60}}}`, name)
	fragments := decode[struct {
		Fragments []struct{ FragmentNumber string }
	}](s.t, list).Fragments
	if len(fragments) != want {
		s.t.Fatalf("the node at %s lists %d fragments, want %d", s.node.HTTP, len(fragments), want)
	}
	for i, f := range fragments {
		r := s.send("kinesisvideo", "POST /getMediaForFragmentList", nil, fmt.Sprintf(`{"StreamName": %q, "Fragments": [%q]}`, name, f.FragmentNumber))
		if !strings.Contains(r.body, string(frame(i))) {
			s.t.Fatalf("fragment %d lacks its frame: status %d: %.200q", i, r.status, r.body)
		}
	}
	return list
}
