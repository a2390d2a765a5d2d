package procpool

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/aws/principal"
)

func TestProcessIsReplacedBeforeItsSessionEnds(t *testing.T) {
	x := newFixture(t, Config{StrictAuth: true})
	f, issued := x.evaluator(), 0
	f.Credentials = func(context.Context) (principal.Credentials, error) {
		lifetime := f.Timeout + time.Minute + time.Duration(issued)*time.Hour
		issued++
		return principal.Credentials{AccessKeyID: "key", SessionToken: fmt.Sprint("token", issued), Expires: time.Now().Add(lifetime)}, nil
	}
	const token = "[os.environ['AWS_SESSION_TOKEN']]"
	x.expect(f, token, "", "token1")
	x.expect(f, token, "", "token2")

	// Another version does not evict that process, and its own key wins over the role.
	other := *f
	other.Version, other.Revision, other.Environment = "1", "other", map[string]string{"AWS_ACCESS_KEY_ID": "own"}
	x.expect(&other, token, "", `[""]`)
	x.expect(f, token, "", "token2")
}

func TestLayersWithoutAView(t *testing.T) {
	x := newFixture(t, Config{})
	x.limits.checkViews = func() error { return errors.ErrUnsupported }
	f := x.function(nodejs, "app.js", "exports.handler = async () => require('shared')")
	f.LayersKey, f.Layers = "layers", x.function(nodejs, "nodejs/node_modules/shared.js", "module.exports = 'layered'").Code
	x.expect(f, "", "", "layered")
}
