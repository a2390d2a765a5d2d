package definition

import (
	"testing"

	"github.com/runnel-io/runnel/delivery/pack"
)

func TestSnappyFormats(t *testing.T) {
	for _, c := range []struct {
		name, stored string
		update       pack.Format
		format       pack.Format
		extension    string
	}{
		{"new Snappy", "GZIP", pack.Snappy, pack.SnappyJava, ".snappy"},
		{"new Hadoop", "GZIP", pack.HadoopSnappy, pack.HadoopSnappy, ".snappy"},
		{"existing Snappy", "Snappy", pack.Snappy, pack.Snappy, ".snappy"},
		{"existing Hadoop", "HADOOP_SNAPPY", pack.HadoopSnappy, pack.HadoopSnappy, ".hsnappy"},
		{"changed to the other", "HADOOP_SNAPPY", pack.Snappy, pack.SnappyJava, ".snappy"},
	} {
		d, err := Decode([]byte(`{"s3": {"bucket": "lake", "bufferMiB": 5, "compression": "` + c.stored + `"}}`))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // an update that repeats the compression changes nothing
			d.S3.Compression = c.update
			b, err := d.Encode()
			if err != nil {
				t.Fatal(err)
			}
			if d, err = Decode(b); err != nil {
				t.Fatal(err)
			}
			if d.S3.Format() != c.format || d.S3.compressionExtension() != c.extension {
				t.Errorf("%s: format %s with %s, want %s with %s", c.name, d.S3.Format(), d.S3.compressionExtension(), c.format, c.extension)
			}
		}
	}
}
