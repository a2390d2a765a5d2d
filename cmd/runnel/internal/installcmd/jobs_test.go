package installcmd

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestRecipeAdd(t *testing.T) {
	r := recipe{Packages: map[string]string{}}
	if err := r.add([]string{"pyarrow==1", "My_Lib[a,b]>=1,<2", "pandas==1", "pyarrow", "Pandas~=2.1", "six"}); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(slices.Sorted(maps.Values(r.Packages)), " "); got != "my-lib[a,b]>=1,<2 pandas~=2.1 pyarrow==1 six" {
		t.Errorf("got %s", got)
	}
	for _, text := range []string{"", "-r", "--index-url=x", "./dir", "a b", "a\n", "a @ file:///x", "a-1.0-py3-none-any.whl", "a==", "a;b"} {
		if err := r.add([]string{text}); err == nil || !strings.Contains(err.Error(), "is not a package") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func FuzzRecipeAdd(f *testing.F) {
	f.Add("My_Lib[a,b]>=1,<2")
	f.Fuzz(func(t *testing.T, text string) {
		r := recipe{Packages: map[string]string{}}
		if r.add([]string{text}) != nil {
			return
		}
		stored := slices.Collect(maps.Values(r.Packages))
		if stored[0][0] == '-' || strings.ContainsAny(stored[0], "/@; \n") {
			t.Errorf("%q became %q, which pip would not take as a name", text, stored[0])
		}
		if err := r.add(stored); err != nil || len(r.Packages) != 1 {
			t.Errorf("%q does not replace itself: %v, %v", text, r.Packages, err)
		}
	})
}

func TestVersionsAreTheTestedOnes(t *testing.T) {
	tested, err := os.ReadFile("../../../../test/real/spark/requirements.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, pin := range []string{"duckdb-cli==" + duckDBVersion, "pyspark==" + pySparkVersion, "pyarrow==" + pyArrowVersion, "boto3==" + boto3Version} {
		if !slices.Contains(strings.Fields(string(tested)), pin) {
			t.Errorf("the Spark suite does not use %s", pin)
		}
	}
}
