//go:build real

package sam

import (
	"bytes"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestAgainstTranslator compares the expansion with AWS's aws-sam-translator, which test/deploy/install.sh installs.
func TestAgainstTranslator(t *testing.T) {
	var cases list
	for _, name := range []string{"functions", "policies"} {
		template := sample(t, name)
		parameters := defaults(template)
		cases = append(cases, object{"name": name, "template": template, "parameters": parameters, "expanded": mustExpand(t, template)})
	}
	tools := cmp.Or(os.Getenv("RUNNEL_DEPLOY_TOOLS"), "../../../../bin/deploy")
	cmd := exec.CommandContext(t.Context(), filepath.Join(tools, "python/bin/python"), "testdata/compare.py")
	cmd.Env = []string{"AWS_DEFAULT_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true", "HOME=" + t.TempDir()}
	cmd.Stdin = bytes.NewReader(encode(cases))
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
}
