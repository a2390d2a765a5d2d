package deliverysvc

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/stream"
)

// Nodes write to all buckets with the same credentials, so in strict mode they must keep accounts
// apart themselves. A bucket belongs to the cluster's own account unless another account has
// claimed it. An account claims a bucket by being the first to deliver to it while it is empty.
// The claim lapses when the bucket is empty again and no delivery stream of the account names it,
// unless the account has created the bucket through the S3 API.
const (
	claimTimeout    = 15 * time.Second
	bucketOfAnother = "Access denied to bucket %s: it belongs to another account. Choose an empty bucket that no other account uses, or ask an operator to assign this one."
)

var (
	bucketName = regexp.MustCompile(`^[\w.-]{1,255}$`)
	accountID  = regexp.MustCompile(`^[0-9]{12}$`)
)

// bucketUsers indexes the buckets that the active delivery streams and channels name. It is
// immutable, and valid until changed is closed.
type bucketUsers struct {
	changed  <-chan struct{}
	accounts map[string][]string // by bucket
	streams  map[uint64]bucketUser
}

type bucketUser struct {
	account string
	buckets []string
}

func (s *Service) currentBucketUsers() *bucketUsers {
	if u := s.bucketUsers.Load(); u != nil {
		select {
		case <-u.changed:
		default:
			return u
		}
	}
	active, changed := s.broker.ActiveDeliveries()
	u := &bucketUsers{changed: changed, accounts: map[string][]string{}, streams: make(map[uint64]bucketUser, len(active))}
	for i := range active {
		d, err := definition.Decode(active[i].Definition)
		if err != nil {
			continue // it does not run either
		}
		realm, _ := s.env.Home.Split(active[i].Name)
		user := bucketUser{account: realm.Account}
		for _, b := range d.Buckets() {
			b = strings.ToLower(b)
			user.buckets = append(user.buckets, b)
			if !slices.Contains(u.accounts[b], user.account) {
				u.accounts[b] = append(u.accounts[b], user.account)
			}
		}
		u.streams[active[i].ID] = user
	}
	s.bucketUsers.Store(u)
	return u
}

// BucketUsers returns the accounts whose delivery streams and channels name a bucket.
func (s *Service) BucketUsers(bucket string) []string {
	return slices.Clone(s.currentBucketUsers().accounts[strings.ToLower(bucket)])
}

// claimBuckets returns an error unless the account of the named delivery stream owns, or can
// claim, all buckets of d.
func (s *Service) claimBuckets(name string, d *definition.Definition) error {
	ctx, cancel := context.WithTimeout(context.Background(), claimTimeout)
	defer cancel()
	realm, _ := s.env.Home.Split(name)
	for _, bucket := range d.Buckets() {
		if s.Served != nil {
			if err := s.Served.Ensure(ctx, realm, bucket); err != nil {
				return err
			}
		}
		if !s.env.Strict {
			continue
		}
		err := s.claimBucket(ctx, realm.Account, bucket)
		if stream.CodeOf(err) == stream.CodeFenced { // a concurrent claim came first, maybe of the same account
			err = s.claimBucket(ctx, realm.Account, bucket)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) claimBucket(ctx context.Context, account, bucket string) error {
	claim, err := bucketclaim.Get(ctx, s.broker, bucket)
	home, owner := s.env.Home.Account, claim.Account
	if err != nil || owner == account {
		return err
	}
	users := s.BucketUsers(bucket)
	switch {
	case owner == "" && account == home && (len(users) == 0 || slices.Contains(users, home)):
		return nil
	case claim.Created(), slices.ContainsFunc(users, func(user string) bool { return user != account }):
		return stream.Errorf(stream.CodeAccessDenied, bucketOfAnother, bucket)
	}
	if err := s.AwaitSharedBuckets(ctx); err != nil { // a bucket that looks empty here may not be
		return err
	}
	switch empty, err := s.bucketIsEmpty(ctx, bucket); {
	case !empty && owner == "" && len(users) > 0:
		// The account began to use the bucket without this check. It may go on, but it gets no
		// claim, because the objects may be another account's.
		return nil
	case err != nil:
		s.log.Warn("cannot list a bucket to decide which account owns it", "bucket", bucket, "error", err)
		return stream.Errorf(stream.CodeAccessDenied, "Access denied to bucket %s: the server cannot check that it is empty. It must exist, and the nodes must be allowed to list it.", bucket)
	case !empty:
		return stream.Errorf(stream.CodeAccessDenied, bucketOfAnother, bucket)
	}
	if err := bucketclaim.CheckLimit(ctx, s.broker, account); err != nil {
		return err
	}
	claim.TakeOver(account)
	return bucketclaim.Set(ctx, s.broker, bucket, claim)
}

// assignBucket gives a bucket to an account, whatever it holds and whoever uses it.
func (s *Service) assignBucket(ctx context.Context, bucket, account string) error {
	if !bucketName.MatchString(bucket) {
		return stream.Errorf(stream.CodeInvalidArgument, "%.300q is not the name of a bucket", bucket)
	}
	if !accountID.MatchString(account) {
		return stream.Errorf(stream.CodeInvalidArgument, "%.50q is not an account ID, which has 12 digits", account)
	}
	claim, err := bucketclaim.Get(ctx, s.broker, bucket)
	if err != nil {
		return err
	}
	if claim.Account != account { // the previous owner must not lock out the new one, or expire its objects
		delete(claim.Settings, bucketclaim.AccessPolicy)
		claim.Settings.DropLifecycle()
	}
	if s.Served != nil {
		if err := s.Served.Adopt(ctx, bucket, &claim); err != nil {
			return err
		}
	}
	claim.Account = account
	if err = bucketclaim.Set(ctx, s.broker, bucket, claim); err == nil && s.env.Strict {
		fanout.AwaitPolicies(ctx, s.broker)
	}
	return err
}

func (s *Service) bucketIsEmpty(ctx context.Context, bucket string) (bool, error) {
	if dir := s.cfg.Place.Dir; dir != "" {
		// A claim also gives access through the S3 API: to uploads in progress, and to directories
		// whose names differ only in case.
		objects, err := store.Open(dir)
		if err != nil {
			return false, err
		}
		defer objects.Close()
		used, err := objects.InUse(bucket)
		return !used && err == nil, err
	}
	archive, err := s.Archive(bucket)
	if err != nil {
		return false, err
	}
	for _, err := range archive.List(ctx, "", "") {
		return false, err
	}
	return true, nil
}

// Archive opens a bucket for reading. It does not check which account owns it.
func (s *Service) Archive(bucket string) (destination.Archive, error) {
	objects, err := s.openBucket(bucket, "")
	if err != nil {
		return nil, err
	}
	archive, ok := objects.(destination.Archive)
	if !ok {
		return nil, errors.New("the object store cannot list or read objects")
	}
	return archive, nil
}

// foreignBucket returns a bucket that the delivery stream with that ID names although another
// account owns it, or "". This happens if claimBuckets never saw the delivery stream, or if an
// operator has reassigned the bucket. It does not block.
func (s *Service) foreignBucket(id uint64) string {
	if !s.env.Strict {
		return ""
	}
	home, users := s.env.Home.Account, s.currentBucketUsers()
	user := users.streams[id]
	for _, bucket := range user.buckets {
		claim, err := bucketclaim.Local(s.broker, bucket)
		owner := claim.Account
		if owner == "" && slices.Contains(users.accounts[bucket], home) {
			owner = home
		}
		if err != nil || owner != "" && owner != user.account {
			return bucket
		}
	}
	return ""
}
