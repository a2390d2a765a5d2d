package capping

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

// expirySlackBytes is the least amount by which early expiry may fall behind before puts are throttled.
const expirySlackBytes = 256 << 20

type scope uint8

const (
	oneStream scope = iota
	wholeAccount
	// directPuts is the buffers of an account's delivery streams, if its cap expires records. The
	// buffers never expire early, so they get only half of the cap, or they could displace all else.
	directPuts
	// accountVideo is an account's video, if its cap throttles. It gets half of the cap, so that streams keep room.
	accountVideo
	// accountProtected is an account's protected streams, if its cap expires records. They are throttled at that cap instead.
	accountProtected
	// Logs count toward these two scopes only, so that they never throttle or displace a stream.
	oneLogGroup
	accountLogs
)

// subject is a set of streams whose bytes are added up.
type subject struct {
	scope scope
	name  string // a stream's full name, or an account
}

// limit is a storage cap on a subject. It limits nothing if bytes is 0.
type limit struct {
	subject
	bytes  int64
	expire bool
}

func (svc *Service) limitOn(set *caps.Set, s subject) limit {
	c := set.Accounts[s.name]
	switch {
	case s.scope == oneStream:
		c = set.Streams[s.name]
		c.Expire = c.Expire && !svc.protected(s.name)
	case s.scope == accountProtected && c.Expire:
		c = caps.Cap{Bytes: c.Bytes}
	case s.scope == directPuts && c.Expire, s.scope == accountVideo && !c.Expire:
		c = caps.Cap{Bytes: c.Bytes / 2}
	case s.scope == directPuts, s.scope == accountVideo, s.scope == accountProtected:
		c = caps.Cap{}
	case s.scope == oneLogGroup:
		c = caps.Cap{Bytes: svc.logCaps.Load().GroupBytes, Expire: true}
	case s.scope == accountLogs:
		c = caps.Cap{Bytes: svc.logCaps.Load().AccountBytes, Expire: true}
	}
	return limit{s, c.Bytes, c.Expire}
}

// limitsOf returns the limits that apply to a stream. It allocates nothing if there are none.
func (svc *Service) limitsOf(set *caps.Set, of *metadata.Stream) (limits []limit) {
	name := of.Name
	if len(set.Streams)+len(set.Accounts) == 0 && !logstore.Is(name) {
		return nil
	}
	realm, _ := svc.home.Split(name)
	own, account := subject{oneStream, logstore.Shown(svc.home, name)}, subject{wholeAccount, realm.Account}
	if stream.BehindDelivery(name) {
		own = subject{directPuts, realm.Account}
	} else if logstore.Is(name) {
		own.scope, account.scope = oneLogGroup, accountLogs
	}
	subjects := append(make([]subject, 0, 3), own, account)
	if logstore.IsVideo(name) {
		subjects = append(subjects, subject{accountVideo, realm.Account})
	}
	if of.Settings().Protected {
		subjects = append(subjects, subject{accountProtected, realm.Account})
	}
	for _, s := range subjects {
		if l := svc.limitOn(set, s); l.bytes > 0 {
			limits = append(limits, l)
		}
	}
	return limits
}

// room returns the bytes that the subject may gain before its puts are throttled. With early expiry
// that is only a backstop, for example while the metadata group has no leader. It ignores tiered
// bytes, because an object expires only after newer records have replaced it.
func (l limit) room(size meter.Size) int64 {
	if l.expire {
		return l.bytes + max(l.bytes, expirySlackBytes) - (size.Bytes - size.TieredBytes)
	}
	return l.bytes - size.Bytes
}

// target returns the subject as "runnel cap" names it.
func (s subject) target() string {
	if s.scope == oneStream {
		return "stream " + s.name
	}
	return "account " + s.name
}

func (l limit) problem() string {
	switch size := caps.FormatBytes(l.bytes); {
	case l.scope == directPuts:
		return fmt.Sprintf("the delivery streams of %s buffer %s, which is half of its cap", l.target(), size)
	case l.scope == accountVideo:
		return fmt.Sprintf("the video streams of %s hold %s, which is half of its cap", l.target(), size)
	case l.scope == accountProtected:
		return fmt.Sprintf("the protected streams of %s, whose records never expire early, have used its cap of %s", l.target(), size)
	case l.scope == oneLogGroup || l.scope == accountLogs:
		return fmt.Sprintf("logs are far above their cap of %s, because early expiry is behind", size)
	case l.expire:
		return fmt.Sprintf("%s is far above its cap of %s, because early expiry is behind", l.target(), size)
	default:
		return fmt.Sprintf("%s has used its cap of %s", l.target(), size)
	}
}

func (l limit) condition() health.Condition {
	c := health.Condition{
		Kind: health.StorageCap, Subject: l.target(), Message: "puts are throttled: " + l.problem(),
		Remedy: fmt.Sprintf(`raise the cap with "runnel cap %s --size SIZE", or wait for records to expire`, l.target()),
	}
	if l.scope == directPuts {
		c.Subject = "delivery streams of " + c.Subject
	}
	if l.scope == accountProtected {
		c.Subject = "protected streams of " + c.Subject
	}
	if l.scope == accountVideo {
		c.Subject = "video streams of " + c.Subject
	}
	if l.scope == oneLogGroup || l.scope == accountLogs {
		c.Subject, c.Remedy = "logs "+l.name, "check that the metadata group has a leader"
	}
	return c
}
