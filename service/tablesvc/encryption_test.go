package tablesvc_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// ring is a key ring file with the default key of streams and the key alias/mine.
type ring struct {
	t    *testing.T
	path string
}

func newRing(t *testing.T) ring {
	r := ring{t, filepath.Join(t.TempDir(), "keyring.json")}
	for _, alias := range []string{keyring.DefaultAlias, "mine"} {
		check(t, keyring.Update(r.path, func(keys *keyring.Ring) error {
			_, err := keys.Create(alias, time.Now())
			return err
		}))
	}
	return r
}

func (r ring) use(cfg *node.Config) {
	file, err := keyring.Open(r.path, nil)
	check(r.t, err)
	cfg.Keys = file
}

// set changes the state of a key, and waits for as long as the manual says that this may take.
func (r ring) set(name string, state keyring.State) {
	check(r.t, keyring.Update(r.path, func(keys *keyring.Ring) error {
		k, err := keys.Find(name)
		if err == nil {
			k.State = state
		}
		return err
	}))
	time.Sleep(30 * time.Second)
}

func encrypted(table obj, pairs ...any) obj {
	sse := obj{"Enabled": true}
	for i := 0; i < len(pairs); i += 2 {
		sse[pairs[i].(string)] = pairs[i+1]
	}
	table["SSESpecification"] = sse
	return table
}

func TestEncryptionSettings(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		keys := newRing(t)
		n := startNode(t, keys.use)
		const arn = `"KMSMasterKeyArn":"arn:aws:kms:us-east-1:000000000000:alias/`
		put, get := on("things", "Item", itemOf("id", "a", "v", "kept")), on("things", "Key", itemOf("id", "a"))

		n.fails("CreateTable", encrypted(newTable("things", "id:S"), "KMSMasterKeyId", "alias/other"), "is not in the key ring")
		n.fails("CreateTable", encrypted(newTable("things", "id:S"), "SSEType", "AES256"), "SSEType AES256 is not supported")
		n.fails("CreateTable", encrypted(newTable("things", "id:S"), "Enabled", false, "KMSMasterKeyId", "alias/mine"), "Enabled is false")
		n.do("CreateTable", newTable("things", "id:S"))
		n.do("PutItem", put)
		n.fails("UpdateTable", encrypted(on("things")), "only an empty table")
		n.do("DeleteItem", get)
		n.do("UpdateTable", encrypted(on("things")), `"Status":"ENABLED","SSEType":"KMS",`+arn+`aws/dynamodb"`)
		n.do("PutItem", put)

		n.do("UpdateTable", encrypted(on("things"), "SSEType", "KMS", "KMSMasterKeyId", "alias/mine"), arn+`mine"`)
		keys.set(keyring.DefaultAlias, keyring.Disabled)
		n.do("GetItem", get, "kept")
		keys.set("alias/mine", keyring.Disabled)
		for operation, input := range map[string]obj{"GetItem": get, "PutItem": put, "Scan": on("things")} {
			n.fails(operation, input, "KMS key disabled error")
		}
		n.do("DescribeTable", on("things"), `"ItemCount":1`)
		keys.set("alias/mine", keyring.Enabled)
		keys.set(keyring.DefaultAlias, keyring.Enabled)

		if r := n.do("UpdateTable", encrypted(on("things"), "Enabled", false)); strings.Contains(r.body, "SSEDescription") {
			t.Errorf("the setting is off, but the description is %s", r.body)
		}
		keys.set("alias/mine", keyring.Disabled)
		n.do("GetItem", get, "kept")
		keys.set(keyring.DefaultAlias, keyring.Disabled)
		n.fails("GetItem", get, "KMS key disabled error")
		n.do("DeleteTable", on("things"))
	})
}

// The records wait in the outbox while their key is disabled, and after their table is deleted.
func TestChangesOfAnEncryptedTable(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		keys := newRing(t)
		n, streams := startCapture(t, keys.use)
		n.do("UpdateTable", encrypted(on("things"), "KMSMasterKeyId", "alias/mine"))
		n.do("UpdateTimeToLive", on("things", "TimeToLiveSpecification", obj{"Enabled": true, "AttributeName": "until"}))
		n.do("PutItem", on("things", "Item", itemOf("id", "expires", "until", int(time.Now().Unix())-1)))
		if changes := awaitChanges(t, streams, "changes", 2); changes[1].EventName != "REMOVE" {
			t.Errorf("the second change is %s", changes[1].data)
		}

		check(t, streams.DeleteStream(t.Context(), "changes"))
		n.await(describeDestination, on("things"), "does not exist")
		for range 3 {
			n.do("UpdateItem", increment("things", "a"))
		}
		keys.set("alias/mine", keyring.Disabled)
		testcluster.Create(t, streams, "changes", 1)
		n.await(describeDestination, on("things"), "is disabled")
		n.do("DeleteTable", on("things"))
		keys.set("alias/mine", keyring.Enabled)
		if left := checkChains(t, awaitChanges(t, streams, "changes", 3)); left["a"].number("n") != 3 {
			t.Errorf("the changes leave %v", left)
		}
	})
}
