package node

import (
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/host/cert"
)

// remindEvery is how often the log says that a certificate expires soon.
const remindEvery = 24 * time.Hour

// certificates tells when those expire that the node uses, by the setting that names the
// file. One that cannot be read is left out: whoever uses it complains.
func (n *Node) certificates() map[string]time.Time {
	files := map[string]string{}
	if t := n.cfg.HTTPTLS; t != nil {
		files["http-tls-cert"] = t.CertFile
	}
	if t := n.cfg.GRPCTLS; t != nil {
		files["grpc-tls-cert"], files["grpc-tls-client-ca"] = t.CertFile, t.ClientCAFile
	}
	if t := n.cfg.PeerTLS; t != nil {
		files["peer-cert"], files["peer-ca"] = t.CertFile, t.CAFile
	}
	expiries := map[string]time.Time{}
	for setting, file := range files {
		if c, err := cert.Read(file); err == nil {
			expiries[setting] = c.NotAfter
		}
	}
	return expiries
}

// watchCertificates warns of certificates that expire soon, until the node stops.
func (n *Node) watchCertificates(stopping <-chan struct{}) {
	tick := time.NewTicker(remindEvery)
	defer tick.Stop()
	for {
		n.warnOfExpiry(time.Now())
		select {
		case <-tick.C:
		case <-stopping:
			return
		}
	}
}

func (n *Node) warnOfExpiry(now time.Time) {
	expiries := n.certificates()
	for _, setting := range slices.Sorted(maps.Keys(expiries)) {
		if at := expiries[setting]; at.Before(now.Add(cert.Soon)) {
			n.log.Warn("a certificate has expired or expires soon; replace the file, which is reloaded automatically", "setting", setting, "expires", at.UTC())
		}
	}
}
