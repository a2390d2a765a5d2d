//go:build faults

package mirror

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// sourceWithOrders starts a node that has records in the stream "orders", and returns the command that
// mirrors it under the name "move".
func sourceWithOrders(t *testing.T, flags ...string) (source *site, orders *ledger, create string) {
	source, orders = startSite(t, 1, flags...), newLedger(t, "orders")
	source.run("stream create orders")
	must(t, orders.put(source.kinesis(), 50))
	return source, orders, "mirror create move --stream orders --from " + source.Cluster[0].URL()
}

func TestCreateKeepsLocalStream(t *testing.T) {
	source, _, create := sourceWithOrders(t)
	target, _, _ := sourceWithOrders(t)
	before := target.read("orders")
	target.rejects(create, exitInUse, "orders", "exists")
	target.rejects("mirror create move --stream * --from "+source.Endpoint(), exitInUse, "orders", "exists")
	target.rejects("mirror reverse move --yes --stream orders --from "+source.Endpoint(), exitUsage, "was not copied from")
	target.rejects("mirror status move", exitNotFound, "runnel mirror list")
	must(t, compare(before, target.read("orders")))
}

func TestCopyIsReadOnlyUntilPromoted(t *testing.T) {
	source, orders, create := sourceWithOrders(t)
	target := startSite(t, 1)
	target.run(create)
	awaitEqual(t, source.kinesis(), target.kinesis(), "orders")
	rejectsPuts(t, orders, target)
	target.rejects("stream reshard orders --shards 2", exitInUse, "promote")
	target.rejects("mirror delete move", exitInUse, "promote")
	target.rejects("mirror promote move --force", exitUsage, "--yes")
	target.run(create) // the same definition may be repeated
	target.rejects(create+" --stream other", exitInUse, "already exists")
	source.rejects("mirror reverse back --yes --stream orders --from "+target.Endpoint(), exitUsage, "promote")

	source.Kill()
	target.rejects("mirror verify move", exitUnavailable)
	target.rejects("mirror promote move --timeout 3s", exitUnavailable, "--abort")
	target.run("mirror promote move --abort --wait=off")
	source.Start()
	target.awaitStatus("move", "the promotion is aborted", func(s status) bool { return s.State == "COPYING" })
	must(t, orders.put(source.kinesis(), 50))

	for _, line := range []string{"mirror status move --wait --shards", "mirror list", "mirror verify move", "mirror promote move", "mirror verify move"} {
		t.Logf("%s\n%s", line, target.run(line))
	}
	must(t, orders.put(target.kinesis(), 50))
	target.run("stream reshard orders --shards 2")
	must(t, orders.check(target.read("orders")))
}

func TestEncryptedSourceNeedsKeyOrConsent(t *testing.T) {
	keyring := func() string {
		file := filepath.Join(t.TempDir(), "keyring.json")
		processes.Runnel(t).MustRun(t, "keyring", "create", "--keyring", file)
		return "--keyring=" + file
	}
	source, orders, create := sourceWithOrders(t, keyring())
	target := startSite(t, 1, keyring())
	target.run("mirror create early --region eu-west-1 --stream orders --from " + source.Endpoint())
	target.run("mirror status early --wait")
	_, err := source.kinesis().StartStreamEncryption(t.Context(), &kinesis.StartStreamEncryptionInput{
		StreamName: &orders.stream, EncryptionType: types.EncryptionTypeKms, KeyId: new("alias/aws/kinesis"),
	})
	must(t, err)
	source.awaitOutput("stream describe orders", "ACTIVE")
	must(t, orders.put(source.kinesis(), 50))

	s := target.awaitStatus("early", "the running mirror asks for a key", func(s status) bool { return strings.Contains(s.Problem, "encrypted") })
	if s.Progress.CopiedRecords != 50 {
		t.Errorf("%d records were copied in clear text, want the 50 unencrypted ones", s.Progress.CopiedRecords)
	}
	target.run("mirror update early --allow-clear-text")

	target.rejects(create, exitUsage, "--key-id", "--allow-clear-text")
	target.rejects(create+" --key-id alias/missing", exitFailed, "alias/missing")
	target.run(create + " --key-id alias/aws/kinesis")
	for region, want := range map[string]types.EncryptionType{"us-east-1": types.EncryptionTypeKms, "eu-west-1": types.EncryptionTypeNone} {
		target.region = region
		awaitEqual(t, source.kinesis(), target.kinesis(), "orders")
		out, err := target.kinesis().DescribeStreamSummary(t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: &orders.stream})
		must(t, err)
		if got := out.StreamDescriptionSummary.EncryptionType; got != want {
			t.Errorf("the copy in %s has the encryption %s, want %s", region, got, want)
		}
	}
}

func TestRestoredMirrorIsPaused(t *testing.T) {
	source, orders, create := sourceWithOrders(t)
	target, restored, backups := startSite(t, 1), newSite(t, 1), t.TempDir()
	target.run(create)
	before := awaitEqual(t, source.kinesis(), target.kinesis(), "orders")
	target.run("backup " + backups)
	target.Kill()
	must(t, orders.put(source.kinesis(), 50))

	if out := restored.run("restore " + backups + " --data-dir " + restored.Cluster[0].Dir); !strings.Contains(out, "mirror move") {
		t.Errorf("the restore does not list the mirror as paused:\n%s", out)
	}
	restored.Start()
	restored.awaitOutput("mirror status move", "PAUSED by a restore")
	restored.awaitOutput("cluster status --output json", "paused_by_restore")
	restored.rejects("mirror status move --wait", exitInUse, "resume")
	rejectsPuts(t, orders, restored)
	must(t, compare(before, restored.read("orders")))
	restored.run("cluster resume")
	must(t, orders.check(awaitEqual(t, source.kinesis(), restored.kinesis(), "orders")))
}

func TestDeletedSourceKeepsCopy(t *testing.T) {
	source, orders, create := sourceWithOrders(t)
	target := startSite(t, 1)
	target.run(create)
	before := awaitEqual(t, source.kinesis(), target.kinesis(), "orders")
	stops := func() {
		t.Helper()
		target.awaitStatus("move", "the mirror stops", func(s status) bool { return s.State == "STOPPED" })
		target.rejects("mirror status move --wait", exitInUse, "deleted")
		must(t, compare(before, target.read("orders")))
	}
	source.run("stream delete orders")
	stops()
	target.awaitOutput("cluster status --output json", "mirror_stalled")

	source.run("stream create orders")
	must(t, orders.put(source.kinesis(), 200))
	target.run("mirror resume move")
	stops()
	target.rejects("mirror promote move", exitInUse, "forced")
	target.run("mirror promote move --force --yes") // which must not stop the unrelated stream at the source
	must(t, orders.put(target.kinesis(), 1))
	must(t, orders.put(source.kinesis(), 1))
}

// A cap expires the records, because the shortest retention is a day.
func TestExpiredRecordsRaiseAlarm(t *testing.T) {
	source, orders, create := sourceWithOrders(t)
	target := startSite(t, 1)
	target.run(create)
	const id = "shardId-000000000000"
	last := awaitEqual(t, source.kinesis(), target.kinesis(), "orders").shards[id].records[49]
	target.Kill()
	source.run("cap stream orders --size 1MiB --when-full expire")
	testenv.Within(t, timeout, "uncopied records expire", func() error {
		if err := orders.put(source.kinesis(), 500); err != nil || source.read("orders").count() < orders.count()-50 {
			return err
		}
		return errors.New("the source still has them")
	})
	source.run("cap stream orders --size none")
	must(t, orders.put(source.kinesis(), 1))
	target.Start()

	gap := target.awaitStatus("move", "a gap is reported", func(s status) bool { return s.UnacknowledgedGaps > 0 }).Streams[0].Gaps[0]
	t.Log(target.run("mirror status move --wait"))
	next := target.read("orders").shards[id].records[50]
	if gap.After.SequenceNumber != last.number || gap.Before.SequenceNumber != next.number {
		t.Errorf("the gap is %+v, but the copy lacks the records between %v and %v", gap, last, next)
	}
	target.awaitOutput("cluster status", "between "+time.UnixMilli(last.arrivedMs).UTC().Format(time.RFC3339))
	target.run("mirror accept-gaps move")
	target.awaitOutput("mirror status move", "(accepted)")
	target.poll("cluster status --output json", "the alarm ends", func(out string) bool { return out != "" && !strings.Contains(out, "mirror_gap") })
}

func TestLoopIsRejected(t *testing.T) {
	source, _, create := sourceWithOrders(t)
	source.rejects(create, exitUsage, "this cluster")
	source.rejects("mirror create move --stream new* --from "+newLink(t).to(source.Endpoint()), exitUsage, "this cluster")
	target := startSite(t, 1)
	target.run(create)
	target.run("mirror status move --wait")
	source.rejects("mirror create back --stream orders --from "+target.Endpoint(), exitUsage, "loop")

	back := filepath.Join(t.TempDir(), "back.json")
	if err := os.WriteFile(back, []byte(`{"StreamDestinationConfiguration": {"StreamName": "orders", "Endpoint": "`+source.Endpoint()+`",
		"S3Configuration": {"BucketARN": "arn:aws:s3:::failed", "RoleARN": "arn:aws:iam::000000000000:role/any"}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	target.rejects("delivery create back --from orders --destination "+back, exitUsage, "loop")
}

func TestOnlyOperatorsManageMirrors(t *testing.T) {
	source, _, create := sourceWithOrders(t)
	target := startSite(t, 1, "--auth", "strict")
	user, operator, n := target.createKey(), target.createKey("--operator"), target.Cluster[0]
	n.Stop()
	n.Args = append(n.Args, "--local-operators=off")
	n.Start()
	target.key = user
	target.rejects(create, exitFailed, "runnel:CreateMirror")
	target.key = operator
	target.run(create)
	target.key = user
	for _, line := range []string{
		"list", "status move", "verify move", "pause move", "resume move", "delete move", "accept-gaps move", "sync-leases move",
		"update move --allow-clear-text", "promote move", "promote move --abort", "allow-writes orders",
		"reverse back --yes --stream orders --from " + source.Endpoint(),
		"check --stream orders --from " + source.Endpoint(),
	} {
		target.rejects("mirror "+line, exitFailed, "not authorized")
	}
	awaitEqual(t, source.kinesis(), target.kinesis(), "orders") // a user reads the copy
}

func TestOutboundRulesApply(t *testing.T) {
	source, _, _ := sourceWithOrders(t)
	target := startSite(t, 1, "--delivery-local=off")
	for _, from := range []string{source.Cluster[0].URL(), source.Endpoint(), strings.Replace(source.Endpoint(), "127.0.0.1", "localhost", 1)} {
		target.rejects("mirror create move --stream orders --from "+from, exitUsage, "--delivery-local")
	}
}

func TestMistakesAreExplained(t *testing.T) {
	source, _, create := sourceWithOrders(t)
	target := startSite(t, 1)
	target.writeSecret("empty", struct{}{})
	target.rejects(create+" --stream ordres", exitNotFound, "ordres", "--source-region")
	target.rejects(create+" --source-region eu-west-1", exitNotFound, "eu-west-1")
	target.rejects(create+" --stream a/b", exitUsage, "a/b")
	target.rejects(create+" --secret missing", exitUsage, "missing")
	target.rejects(create+" --secret empty", exitUsage, "access_key_id")
	target.rejects(create+" --for-account 12", exitUsage, "account")
	target.rejects(create+" --from ftp://"+source.Endpoint(), exitUsage, "HOST:PORT")
	target.rejects(create+" --from "+source.Cluster[0].HTTP, exitUsage, source.Cluster[0].HTTP)
	source.Kill()
	target.rejects(create, exitUsage, source.Cluster[0].HTTP)
	target.awaitOutput("mirror list", "no mirrors")
}
