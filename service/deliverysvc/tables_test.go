package deliverysvc

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/catalogsvc"
	"github.com/runnel-io/runnel/stream"
)

// The backup is killed, so its freeze ends by expiring.
func TestNoFileIsDoneWhileABackupPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ctx, realm := testbroker.Start(t), t.Context(), stream.Realm{Account: "111111111111", Region: "eu-west-1"}
		all := catalogsvc.New(&service.Env{Broker: n.Broker, KV: n.KV, Now: time.Now}).Catalog
		n.Must(all.CreateDatabase(ctx, realm, catalog.DatabaseInput{Name: "web"}))
		n.Must(all.CreateTable(ctx, realm, "web", catalog.TableInput{
			Name: "clicks", PartitionKeys: []catalog.Column{{Name: "day"}}, StorageDescriptor: &catalog.StorageDescriptor{Location: "s3://lake/"},
		}))
		backlog := &partitionBacklog{kv: n.KV, broker: n.Broker, catalog: all, log: slog.New(slog.DiscardHandler), unsaved: map[string]deliveredFile{}}
		to := tables{all, realm, backlog}
		to.Landed(ctx, "web", "clicks", "lake", "day=known/file")

		until := time.Now().Add(45 * time.Second)
		_, err := n.Broker.Cluster().ProposeMetadata(ctx, &metadata.Freeze{Token: [16]byte{1}, UntilMs: until.UnixMilli()})
		n.Must(err)
		var workers sync.WaitGroup
		for day, valid := range map[string]bool{"known": true, "new": true, strings.Repeat("x", 16_001): false} {
			workers.Go(func() {
				if registered := to.Landed(ctx, "web", "clicks", "lake", "day="+day+"/file"); registered != valid || time.Until(until) > 0 {
					t.Errorf("day %.5s: got %v, %v before the freeze ended", day, registered, time.Until(until))
				}
			})
		}
		workers.Wait()
	})
}
