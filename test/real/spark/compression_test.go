//go:build real

package spark

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Hadoop selects a codec by the object's name, so this tests the extensions too.
func (l *lake) testCompression(t *testing.T) {
	const (
		snappyJavaBlock = 32 << 10
		hadoopBuffer    = 256 << 10
		hadoopBlock     = hadoopBuffer - (hadoopBuffer/6 + 32)
	)
	noise := make([]byte, 1_000_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	contents := []string{"x", string(noise), strings.Repeat("a line of text\n", 60_000), strings.Repeat("\x00", 2*hadoopBuffer)}
	for _, size := range []int{snappyJavaBlock, hadoopBlock, hadoopBuffer} {
		contents = append(contents, string(noise[:size-1]), string(noise[:size]), string(noise[:size+1]))
	}
	for _, c := range []struct{ format, reader, suffix, header string }{
		{"GZIP", "hadoop", ".gz", ""},
		{"HADOOP_SNAPPY", "hadoop", ".snappy", ""},
		{"Snappy", "snappy-java", ".snappy", "\x82SNAPPY\x00"}, // without the header, snappy-java reads one raw block
	} {
		t.Run(c.format, func(t *testing.T) {
			name := strings.ToLower(strings.ReplaceAll(c.format, "_", "-"))
			l.create(t, name, "ExtendedS3", object{"BucketARN": "arn:aws:s3:::" + name, "CompressionFormat": c.format})
			for _, content := range contents {
				before := l.objects(name)
				l.put(t, name, content)
				testenv.Eventually(t, "the object is delivered", func() bool { return len(l.objects(name)) > len(before) })
				path := slices.DeleteFunc(l.objects(name), func(p string) bool { return slices.Contains(before, p) })[0]
				if stored, err := os.ReadFile(path); err != nil || !strings.HasSuffix(path, c.suffix) || !strings.HasPrefix(string(stored), c.header) {
					t.Fatalf("%s begins with %.10q: %v", path, stored, err)
				}
				if l.read(t, c.reader, path).SHA256 != fmt.Sprintf("%x", sha256.Sum256([]byte(content))) {
					t.Errorf("%s reads other data than the %d bytes that were put", c.reader, len(content))
				}
			}
		})
	}
}
