package crawlersvc

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/restorehold"
)

// holdAfterRestore pauses the schedules of a restored cluster until "runnel cluster resume".
func holdAfterRestore(env *service.Env, store *crawler.Store) {
	c := env.Broker.Cluster()
	store.Cluster = func() string {
		if !formatgate.Open(c) {
			return ""
		}
		return restorehold.Cluster(env)
	}
	c.Health().AddResumer(store.ResumeRestored)
	c.Health().Add(func() (conditions []health.Condition) {
		for _, document := range c.Metadata().Documents(crawler.Prefix) {
			if paused, ok := crawler.PausedByRestore(document.Value, restorehold.Cluster(env)); ok {
				conditions = append(conditions, paused.Condition())
			}
		}
		return conditions
	})
}
