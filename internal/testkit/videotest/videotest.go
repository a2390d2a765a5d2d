// Package videotest records and replays video on a node without strict auth, for tests of storage.
package videotest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// Camera calls the API for the video stream "door". Its methods fail the test on any error.
type Camera struct {
	T    *testing.T
	Addr string // of the AWS port
}

// Frame returns the only frame of the fragment at a second. It spans records.
func Frame(second int) []byte { return testenv.Noise(fmt.Sprint("frame ", second), 150_000) }

// Call calls an operation, such as "createStream", with further JSON members, and returns the response.
func (c Camera) Call(operation string, members ...string) string {
	c.T.Helper()
	return c.post(operation, "{"+strings.Join(append(members, `"StreamName":"door"`), ",")+"}")
}

func (c Camera) post(operation, body string) string {
	c.T.Helper()
	req, err := http.NewRequestWithContext(c.T.Context(), http.MethodPost, "http://"+c.Addr+"/"+operation, strings.NewReader(body))
	c.check(err)
	req.Close, req.Header = true, http.Header{
		"Authorization":                 {"AWS4-HMAC-SHA256 Credential=dummy/20000101/us-east-1/kinesisvideo/aws4_request, SignedHeaders=host, Signature=0"},
		"X-Amz-Date":                    {"20000101T000000Z"},
		"X-Amzn-Stream-Name":            {"door"},
		"X-Amzn-Fragment-Timecode-Type": {"ABSOLUTE"},
	}
	resp, err := testnet.HTTPClient(c.T).Do(req)
	c.check(err)
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if c.check(err); resp.StatusCode != http.StatusOK {
		c.T.Fatalf("%s: %s %s", operation, resp.Status, data)
	}
	return string(data)
}

func (c Camera) check(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// Record uploads a fragment for each second in [from, to).
func (c Camera) Record(from, to int) {
	c.T.Helper()
	media := mkvtest.Header(mkvtest.H264)
	for second := from; second < to; second++ {
		media = append(media, mkvtest.Cluster(int64(second)*1000, mkvtest.Block(1, 0, true, Frame(second)))...)
	}
	if acks := c.post("putMedia", string(media)); strings.Count(acks, "PERSISTED") != to-from {
		c.T.Fatalf("not all of %d fragments were stored: %s", to-from, acks)
	}
}

// Replay checks the frame of every listed fragment, and returns their seconds.
func (c Camera) Replay() (seconds []int) {
	c.T.Helper()
	var list struct {
		Fragments []struct {
			FragmentNumber    string
			ProducerTimestamp float64
		}
	}
	const all = `"FragmentSelector":{"FragmentSelectorType":"PRODUCER_TIMESTAMP","TimestampRange":{"StartTimestamp":0,"EndTimestamp":1000}}`
	c.check(json.Unmarshal([]byte(c.Call("listFragments", all)), &list))
	for _, f := range list.Fragments {
		second := int(f.ProducerTimestamp)
		if !strings.Contains(c.Call("getMediaForFragmentList", `"Fragments":["`+f.FragmentNumber+`"]`), string(Frame(second))) {
			c.T.Fatalf("the fragment of second %d lacks its frame", second)
		}
		seconds = append(seconds, second)
	}
	return seconds
}
