package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// Nodes write to all buckets with the same credentials, so in strict mode they must keep accounts
// apart themselves. A bucket belongs to the cluster's own account unless another account has
// claimed it. An account claims a bucket by being the first to deliver to it while it is empty.
// The claim lapses when the bucket is empty again and no delivery stream of the account names it.
const (
	claimPrefix      = "delivery/bucket/" // followed by the bucket's name in lower case
	claimVersion     = 1
	maxClaims        = 1000 // per account
	claimTimeout     = 15 * time.Second
	bucketOfAnother  = "Access denied to bucket %s: it belongs to another account. Choose a bucket that is empty and that no other account uses."
	claimNotReadable = "The owner of bucket %s is stored in a format that this node cannot read. Upgrade the node."
)

type bucketClaim struct {
	Version int    `json:"version"`
	Account string `json:"account"`
}

// claimant returns the account that a claim document names; "" if doc is nil.
func claimant(doc *broker.Document) (string, error) {
	if doc == nil {
		return "", nil
	}
	var c bucketClaim
	if err := json.Unmarshal(doc.Value, &c); err != nil || c.Version != claimVersion {
		return "", stream.Errorf(stream.CodeAccessDenied, claimNotReadable, strings.TrimPrefix(doc.Name, claimPrefix))
	}
	return c.Account, nil
}

// bucketUsers caches which accounts' delivery streams name each bucket.
type bucketUsers struct {
	mu       sync.Mutex
	changed  <-chan struct{} // identifies the list of delivery streams that accounts was built from
	accounts map[string][]string
}

// usersOf returns the accounts that have an active delivery stream or channel that names a bucket.
func (n *Node) usersOf(bucket string) []string {
	active, changed := n.broker.ActiveDeliveries()
	u := &n.bucketUsers
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.changed == changed {
		return u.accounts[bucket]
	}
	u.changed, u.accounts = changed, map[string][]string{}
	for i := range active {
		d, err := definition.Decode(active[i].Definition)
		if err != nil {
			continue // it does not run either
		}
		realm, _ := n.home().Split(active[i].Name)
		for _, b := range d.Buckets() {
			if b = strings.ToLower(b); !slices.Contains(u.accounts[b], realm.Account) {
				u.accounts[b] = append(u.accounts[b], realm.Account)
			}
		}
	}
	return u.accounts[bucket]
}

// claimBuckets returns an error unless the account of the named delivery stream owns, or can
// claim, all buckets of d.
func (n *Node) claimBuckets(name string, d *definition.Definition) error {
	if n.cfg.Auth != auth.Strict {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), claimTimeout)
	defer cancel()
	realm, _ := n.home().Split(name)
	for _, bucket := range d.Buckets() {
		err := n.claimBucket(ctx, realm.Account, bucket)
		if stream.CodeOf(err) == stream.CodeFenced { // a concurrent claim came first, maybe of the same account
			err = n.claimBucket(ctx, realm.Account, bucket)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) claimBucket(ctx context.Context, account, bucket string) error {
	home, folded := n.home().Account, strings.ToLower(bucket) // some file systems ignore case
	doc, err := n.broker.Document(ctx, claimPrefix+folded)
	if err != nil {
		return err
	}
	owner, err := claimant(doc)
	if err != nil || owner == account || owner == "" && account == home {
		return err
	}
	users := n.usersOf(folded)
	if slices.ContainsFunc(users, func(user string) bool { return user != account }) {
		return stream.Errorf(stream.CodeAccessDenied, bucketOfAnother, bucket)
	}
	// Without a claim, the account's own delivery stream was created outside strict mode.
	if owner != "" || len(users) == 0 {
		switch empty, err := n.bucketIsEmpty(ctx, bucket); {
		case err != nil:
			n.log.Warn("cannot list a bucket to decide which account owns it", "bucket", bucket, "error", err)
			return stream.Errorf(stream.CodeAccessDenied, "Access denied to bucket %s: the server cannot check that it is empty. It must exist, and the nodes must be allowed to list it.", bucket)
		case !empty:
			return stream.Errorf(stream.CodeAccessDenied, bucketOfAnother, bucket)
		}
	}
	var version uint32
	if doc != nil {
		version = doc.Version
	}
	if account == home {
		return n.broker.SetDocument(ctx, claimPrefix+folded, version, nil)
	}
	if err := n.checkClaimLimit(ctx, account); err != nil {
		return err
	}
	value, err := json.Marshal(bucketClaim{Version: claimVersion, Account: account})
	if err != nil {
		return err
	}
	return n.broker.SetDocument(ctx, claimPrefix+folded, version, value)
}

func (n *Node) checkClaimLimit(ctx context.Context, account string) error {
	all, err := n.broker.Documents(ctx, claimPrefix)
	if err != nil {
		return err
	}
	claims := 0
	for _, doc := range all {
		if owner, _ := claimant(doc); owner == account {
			claims++
		}
	}
	if claims >= maxClaims {
		return stream.Errorf(stream.CodeLimitExceeded, "Account %s already owns %d buckets, which is the limit. Deliver to one of those.", account, maxClaims)
	}
	return nil
}

func (n *Node) bucketIsEmpty(ctx context.Context, bucket string) (bool, error) {
	store, err := n.cfg.Buckets(bucket, "")
	if err != nil {
		return false, err
	}
	archive, ok := store.(destination.Archive)
	if !ok {
		return false, errors.New("the object store cannot list objects")
	}
	for _, err := range archive.List(ctx, "", "") {
		return false, err
	}
	return true, nil
}

// checkBuckets returns an error if a delivery stream of another account names a bucket that is
// not its own. It catches those that claimBuckets never saw, because they were created outside
// strict mode. It does not block.
func (n *Node) checkBuckets(name string, d *definition.Definition) error {
	home := n.home().Account
	realm, _ := n.home().Split(name)
	if n.cfg.Auth != auth.Strict || realm.Account == home {
		return nil
	}
	for _, bucket := range d.Buckets() {
		folded := strings.ToLower(bucket)
		owner, err := claimant(n.broker.LocalDocument(claimPrefix + folded))
		if err != nil {
			return err
		}
		if owner != "" && owner != realm.Account || slices.Contains(n.usersOf(folded), home) {
			return fmt.Errorf("bucket %s belongs to another account; update the destination", bucket)
		}
	}
	return nil
}
