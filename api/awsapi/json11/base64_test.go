package json11

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// referenceBlob decodes a JSON value as a blob with the string scanner and the standard library.
func referenceBlob(body []byte) (blob []byte, mismatch string, err error) {
	v, _, err := Decode(bytes.Clone(body), text, new(shape.Arena))
	if err != nil {
		return nil, "", err
	}
	if n := len(v.Bytes); n%4 != 0 {
		return nil, blobMismatch(v.Bytes, fmt.Sprint("Base64 encoded length is expected a multiple of 4 bytes but found: ", n)), nil
	}
	blob, err = base64.StdEncoding.Strict().DecodeString(string(v.Bytes))
	if err != nil || bytes.ContainsAny(v.Bytes, "\r\n") {
		return nil, blobMismatch(v.Bytes, base64Fault(v.Bytes)), nil
	}
	return blob, "", nil
}

// checkBlob compares the blob, the message and the syntax error for a string with the reference.
func checkBlob(t *testing.T, content string) {
	t.Helper()
	body := []byte(`"` + content + `"`)
	want, wantMismatch, wantErr := referenceBlob(body)
	v, mismatch, err := Decode(body, &shape.Shape{Kind: shape.Blob}, new(shape.Arena))
	if (err == nil) != (wantErr == nil) || mismatch != wantMismatch || !bytes.Equal(v.Bytes, want) {
		t.Fatalf("%q:\n got %x, %q, %v\nwant %x, %q, %v", content, v.Bytes, mismatch, err, want, wantMismatch, wantErr)
	}
}

func randomBase64(size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return base64.StdEncoding.EncodeToString(data)
}

func TestBlobWithAnyByteInAnyLane(t *testing.T) {
	valid := randomBase64(minChunk)
	for at := range valid {
		if at > 64 && at < len(valid)-48 {
			continue // the vector loop repeats here
		}
		for c := range 256 {
			checkBlob(t, valid[:at]+string([]byte{byte(c)})+valid[at+1:])
		}
	}
}

func TestBlobsAroundChunkBoundaries(t *testing.T) {
	// Four line breaks keep the length a multiple of four, and the vector library would skip them.
	faults := []string{"\n\n\r\n", `\n\n\r\n`, "AA==", "AAA=", "====", `\/\/\/\/`, `\u0041AAA`, `AA\"`, "AAé"}
	for _, around := range []int{minChunk, maxChunk, maxChunk + minChunk, 2 * maxChunk} {
		for size := around/4*3 - 7; size <= around/4*3+7; size++ {
			valid := randomBase64(size)
			checkBlob(t, valid)
			for _, fault := range faults {
				for _, at := range []int{0, 64, maxChunk - 4, maxChunk, len(valid) - 8, len(valid) - 4, len(valid)} {
					if at <= len(valid) {
						checkBlob(t, valid[:at]+fault+valid[at:])
					}
				}
			}
		}
	}
}

// FuzzBlob puts its input between valid blocks, so that short inputs reach the vector routine.
func FuzzBlob(f *testing.F) {
	f.Add(uint16(0), "aGVsbG8=", uint16(0))
	f.Add(uint16(40), "\r\n\r\n", uint16(40))
	f.Add(uint16(maxChunk/4-1), "AA==", uint16(100))
	f.Add(uint16(50), `\/\/\/\/`, uint16(1))
	const blocks = maxChunk / 2
	valid := randomBase64(3 * blocks)
	f.Fuzz(func(t *testing.T, before uint16, middle string, after uint16) {
		checkBlob(t, strings.Join([]string{valid[:4*(before%blocks)], middle, valid[:4*(after%blocks)]}, ""))
	})
}
