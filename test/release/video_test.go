//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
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
	header := http.Header{
		"X-Amzn-Stream-Name":            {"door"},
		"X-Amzn-Fragment-Timecode-Type": {"ABSOLUTE"},
		"X-Amz-Content-Sha256":          {"UNSIGNED-PAYLOAD"},
	}
	for i := range u.nodes {
		media := slices.Concat(mkvtest.Header(mkvtest.H264), mkvtest.Cluster(int64(i)*1000, mkvtest.Block(1, 0, true, videotest.Frame(i))))
		r := u.connect(i).in(otherRegion).send("kinesisvideo", "POST /putMedia", header, string(media))
		if !strings.Contains(r.body, "PERSISTED") {
			u.t.Fatalf("node %d did not store the fragment: status %d: %s", i, r.status, r.body)
		}
	}
}

// checkVideo reads the fragments of recordVideo through one node.
func (u *upgrade) checkVideo(node int) {
	u.t.Helper()
	s := u.connect(node).in(otherRegion)
	var list struct {
		Fragments []struct{ FragmentNumber string }
	}
	check(u.t, json.Unmarshal(s.rest("kinesisvideo", "POST /listFragments", `{"StreamName": "door", "FragmentSelector":
		{"FragmentSelectorType": "PRODUCER_TIMESTAMP", "TimestampRange": {"StartTimestamp": 0, "EndTimestamp": 60}}}`), &list))
	if len(list.Fragments) != len(u.nodes) {
		u.t.Fatalf("node %d lists %d fragments, want %d", node, len(list.Fragments), len(u.nodes))
	}
	for i, f := range list.Fragments {
		r := s.send("kinesisvideo", "POST /getMediaForFragmentList", nil, fmt.Sprintf(`{"StreamName": "door", "Fragments": [%q]}`, f.FragmentNumber))
		if !strings.Contains(r.body, string(videotest.Frame(i))) {
			u.t.Fatalf("fragment %d lacks its frame: status %d: %.200q", i, r.status, r.body)
		}
	}
}
