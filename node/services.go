package node

import (
	"context"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/browsesvc"
	"github.com/runnel-io/runnel/service/bucketsvc"
	"github.com/runnel-io/runnel/service/catalogsvc"
	"github.com/runnel-io/runnel/service/crawlersvc"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/service/identitysvc"
	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/service/querysvc"
	"github.com/runnel-io/runnel/service/queuesvc"
	"github.com/runnel-io/runnel/service/sqlsvc"
	"github.com/runnel-io/runnel/service/tablesvc"
	"github.com/runnel-io/runnel/service/trafficsvc"
)

// listServices returns everything that the node serves. A service comes after those that it uses.
func (n *Node) listServices(env *service.Env) []service.Service {
	n.queues = queuesvc.New(env, 0) // first, because guards read the policies of queues
	catalog := catalogsvc.New(env)
	n.delivery = deliverysvc.New(env, n.cfg.Delivery, catalog.Catalog)
	n.delivery.OnPut, n.delivery.OnEvent = n.recorder.DeliveryPut, n.recorder.DeliveryEvent
	buckets := bucketsvc.New(env, n.delivery)
	functions := n.newFunctionService(env, buckets)
	queries := querysvc.New(env, n.cfg.Query, n.queryDir(), n.queryPeers, catalog.Catalog, buckets)
	queries.ReservedBytes = functions.MemoryBytes()
	return []service.Service{
		core{n},
		n.queues,
		catalog,
		functions,
		n.delivery,
		buckets,
		functions.Triggers(),
		crawlersvc.New(env, catalog, buckets, n.guard()),
		tablesvc.New(env),
		sqlsvc.New(env, n.cfg.SQL, n.delivery, buckets, n.recorder),
		queries,
		identitysvc.New(),
		browsesvc.New(env),
		trafficsvc.New(env, n.cfg.Broker.Quotas),
		metricsvc.New(env, n.recorder), // last, so that it stops first and saves while the cluster has a quorum
	}
}

// queryDir returns the directory for the files of queries, or "" if the node does not use the real disk.
func (n *Node) queryDir() string {
	if n.cfg.FS != nil {
		return ""
	}
	return filepath.Join(n.cfg.DataDir, "query")
}

// env returns what the node gives its services.
func (n *Node) env() *service.Env {
	env := &service.Env{
		Broker: n.broker, KV: n.kv, Client: n.internalClient, NodeID: n.id, Home: n.home(), Strict: n.cfg.Auth == auth.Strict,
		Stopping: n.servers.stopping, Now: n.cfg.Broker.Now, Logger: n.log, Trace: n.cfg.Trace, Memory: n.memory,
	}
	if env.Now == nil {
		env.Now = time.Now
	}
	return env
}

func (n *Node) openServices(context.Context) (err error) {
	env := n.env()
	all := n.listServices(env)
	for _, open := range n.cfg.Services {
		all = append(all, open(env))
	}
	n.services, err = service.Open(n.registry, all...)
	return err
}

func (n *Node) startServices(context.Context) error {
	n.services.Start(n.fail)
	return nil
}

func (n *Node) stopServices(ctx context.Context) error {
	if n.services == nil {
		return nil
	}
	return n.services.Stop(ctx)
}
