package restore_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// Each kind of data is encrypted after a rotation, so the copy of the ring from before lacks only its version.
func TestVerifyTestsTheKeyRing(t *testing.T) {
	t.Parallel()
	const logs, parameters = "logs Logs_20140328", "ssm AmazonSSM"
	testnet.Simulate(t, func(t *testing.T) {
		path := t.TempDir() + "/keyring.json"
		file, err := keyring.OpenDefault(path, time.Now(), nil)
		check(t, err)
		c, place := start(t, 1, "", func(cfg *node.Config) { cfg.HTTP, cfg.Keys = testnet.Listen(t), file }), backup.Dir(t.TempDir())
		c.create(t, "s", 1)
		for i, step := range []struct {
			purpose string
			calls   []awsCall
		}{
			{"stream ", []awsCall{{home, kinesis, "StartStreamEncryption", `{"StreamName":"s","EncryptionType":"KMS","KeyId":"alias/aws/kinesis"}`}}},
			{"parameter", []awsCall{{abroad, parameters, "PutParameter", `{"Name":"p","Type":"SecureString","Value":"v"}`}}},
			{"table", []awsCall{{home, dynamoDB, "CreateTable", `{"TableName":"carts","BillingMode":"PAY_PER_REQUEST","SSESpecification":{"Enabled":true},` +
				`"AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}],"KeySchema":[{"AttributeName":"id","KeyType":"HASH"}]}`}}},
			{"logs", []awsCall{
				{home, logs, "CreateLogGroup", `{"logGroupName":"g"}`},
				{home, logs, "CreateLogStream", `{"logGroupName":"g","logStreamName":"s"}`},
				{home, logs, "PutLogEvents", fmt.Sprintf(`{"logGroupName":"g","logStreamName":"s","logEvents":[{"timestamp":%d,"message":"m"}]}`, time.Now().UnixMilli())},
			}},
		} {
			stale, err := keyring.Read(path)
			check(t, err)
			check(t, keyring.Update(path, func(r *keyring.Ring) error {
				r.Keys[0].Rotate(time.Now())
				return nil
			}))
			time.Sleep(time.Minute)
			for _, call := range step.calls {
				call.send(t, c)
			}
			cfg := restore.Config{From: place, Manifest: c.backup(t, place), Random: rand.Reader, Now: time.Now, KeyRing: file}
			if res, err := restore.Verify(t.Context(), cfg); err != nil || res.KeyVersions != i+1 {
				t.Errorf("%s, with the nodes' ring: %d versions, %v", step.purpose, res.KeyVersions, err)
			}
			cfg.KeyRing = stale
			if _, err := restore.Verify(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), `data key for "`+step.purpose) {
				t.Errorf("%s, with an older ring: %v", step.purpose, err)
			}
		}
	})
}

func TestVerifyFindsTheKeyOfTieredLogs(t *testing.T) {
	t.Parallel()
	const logs = "logs Logs_20140328"
	testnet.Simulate(t, func(t *testing.T) {
		ring, other, tierDir := &keyring.Ring{}, &keyring.Ring{}, t.TempDir()
		for _, r := range []*keyring.Ring{ring, other} {
			_, err := r.Create(keyring.DefaultAlias, time.Now())
			check(t, err)
		}
		c := start(t, 1, t.TempDir(), func(cfg *node.Config) {
			cfg.HTTP, cfg.Keys, cfg.TierTo, cfg.Broker.TierLocalAge = testnet.Listen(t), ring, tierDir, time.Second
			cfg.FS = &faultfs.Sized{FS: storage.OSFS(), TotalBytes: 1 << 40}
		})
		for _, call := range []awsCall{
			{home, logs, "CreateLogGroup", `{"logGroupName":"g"}`},
			{home, logs, "CreateLogStream", `{"logGroupName":"g","logStreamName":"s"}`},
			{home, logs, "PutLogEvents", fmt.Sprintf(`{"logGroupName":"g","logStreamName":"s","logEvents":[{"timestamp":%d,"message":"m"}]}`, time.Now().UnixMilli())},
		} {
			call.send(t, c)
		}
		testenv.Eventually(t, "an eviction", func() bool { return c.evictedBytes() > 0 })
		place := backup.Dir(t.TempDir())
		cfg := restore.Config{From: place, Manifest: c.backup(t, place), Random: rand.Reader, Now: time.Now, KeyRing: ring}
		if res, err := restore.Verify(t.Context(), cfg); err != nil || res.KeyVersions != 1 || res.Objects != 1 || res.Records != 1 {
			t.Errorf("with the nodes' ring: %+v, %v", res, err)
		}
		cfg.KeyRing = other
		if _, err := restore.Verify(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), `data key for "logs"`) {
			t.Errorf("with another ring: %v", err)
		}
	})
}
