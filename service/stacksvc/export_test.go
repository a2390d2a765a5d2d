package stacksvc

import (
	"maps"
	"testing"

	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes"
)

// AddType makes the nodes of a test serve another type.
func AddType(t testing.TB, name string, kind *provider.Type) {
	resourceTypes = func(env *service.Env, cfg appconfig.Stacks) map[string]*provider.Type {
		all := maps.Clone(resourcetypes.All(env, cfg))
		all[name] = kind
		return all
	}
	t.Cleanup(func() { resourceTypes = resourcetypes.All })
}
