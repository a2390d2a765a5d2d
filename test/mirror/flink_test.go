//go:build faults

package mirror

import (
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
)

func TestFlinkJobMoves(t *testing.T) {
	// The newer source names streams by ARN, which kinesalite does not accept.
	for class, start := range map[string]func(testing.TB) *foreign{"FlinkKinesisConsumer": startKinesalite, "KinesisStreamsSource": startRelease} {
		t.Run(class, func(t *testing.T) {
			source, target := start(t), startSite(t, 1)
			put := func(c *kinesis.Client, first, end int) {
				for n := first; n < end; n++ {
					for _, key := range kclKeys {
						_, err := c.PutRecord(t.Context(), &kinesis.PutRecordInput{StreamName: orders, PartitionKey: &key, Data: []byte(kclRecord(key, n))})
						must(t, err)
					}
				}
			}
			runJob := func(endpoint string, first int, restore ...string) (savepoint string) {
				flink, dir := installed(t, "mirror/flink"), t.TempDir()
				job := thirdParty("java").Spawn(t, append([]string{
					"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED",
					"-Djava.io.tmpdir=" + dir, "-cp", flink + ":" + flink + "/*", "Main", class, endpoint, "20", dir,
				}, restore...)...)
				expectProcessed(t, job, first, first+10)
				code := job.Wait()
				found, _ := filepath.Glob(filepath.Join(dir, "savepoint-*"))
				if code != 0 || len(found) != 1 {
					t.Fatalf("the job ended with code %d and the savepoints %v", code, found)
				}
				return found[0]
			}

			source.create(2)
			put(source.Client, 0, 10)
			target.run("mirror create move --stream orders --from " + source.url())
			savepoint := runJob(source.url(), 0)
			put(source.Client, 10, 15)
			target.run("mirror promote move --quiet-for 2s")
			put(target.kinesis(), 15, 20)
			runJob(target.Cluster[0].URL(), 10, savepoint)
		})
	}
}
