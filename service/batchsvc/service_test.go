package batchsvc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/catalogsvc"
)

func newService(n *testbroker.Node) *Service {
	env := &service.Env{Broker: n.Broker, KV: n.KV, Now: time.Now}
	return New(env, Deps{Catalog: catalogsvc.New(env)})
}

func TestDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		var page strings.Builder
		n.Must(awsapi.WriteDocument(&page, "Glue operations for jobs and workflows", newService(n).apis[0]))
		testenv.Golden(t, "../../docs/reference/api/glue-jobs.md", page.String())
	})
}
