package installcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/exec/installed"
	"github.com/runnel-io/runnel/internal/exec/runtimes"
)

const recipeFile = "recipe.json"

// A recipe describes the Python environment of jobs, which keeps it in recipeFile. An environment never
// changes: adding a package builds another one.
type recipe struct {
	Python   string            `json:"python"`
	Packages map[string]string `json:"packages"` // pip's requirements by normalized name
}

var (
	// requirement admits no option, path or URL, whose meaning could differ when the recipe is used again.
	requirement    = regexp.MustCompile(`^([A-Za-z0-9][\w.-]*)((?:\[[\w.,-]+\])?(?:[=<>!~]=?\w[\w.*+!,=<>~-]*)?)$`)
	archiveName    = regexp.MustCompile(`(?i)\.(whl|zip|tar|t?gz|bz2|xz)$`)
	nameSeparators = regexp.MustCompile(`[-_.]+`)
)

// add replaces the requirements for the same packages. A bare name keeps the version that was chosen before.
func (r *recipe) add(requirements []string) error {
	for _, text := range requirements {
		m := requirement.FindStringSubmatch(text)
		if m == nil || archiveName.MatchString(m[1]) {
			return cli.Usage("%q is not a package; give a name with an optional version, such as pandas or pandas==2.3.1", text)
		}
		if name := nameSeparators.ReplaceAllString(strings.ToLower(m[1]), "-"); m[2] != "" || r.Packages[name] == "" {
			r.Packages[name] = name + m[2]
		}
	}
	return nil
}

func (r *recipe) hasSpark() bool { return r.Packages["pyspark"] != "" }

// readRecipe returns the recipe of an environment, or the initial one if dir is "".
func readRecipe(dir string) (recipe, error) {
	r := recipe{Packages: map[string]string{"boto3": "boto3==" + boto3Version}}
	if dir == "" {
		return r, nil
	}
	text, err := os.ReadFile(filepath.Join(dir, recipeFile))
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil || r.Packages == nil {
		return r, fmt.Errorf("cannot read the list of installed packages, %s; delete %s, and install them again", filepath.Join(dir, recipeFile), filepath.Dir(dir))
	}
	return r, nil
}

// jobs adds packages to the environment of batch jobs.
func (in *installer) jobs(ctx context.Context, requirements []string) error {
	previous := in.update.Current()
	r, err := readRecipe(previous)
	if err == nil {
		err = r.add(requirements)
	}
	if err != nil {
		return err
	}
	base, err := in.checkPrerequisites(ctx, r)
	if err != nil {
		return err
	}
	if installed.Root() == installed.SystemRoot && (strings.HasPrefix(base.path, "/home/") || strings.HasPrefix(base.path, "/root/")) {
		fmt.Fprintf(in.std.Err, "note: the systemd service cannot read %s; for that node, name a Python outside home directories with --python\n", base.path)
	}
	r.Python = base.path
	text, _ := json.Marshal(r) // strings always encode
	// The same recipe has the same path on every machine, which a Spark cluster needs.
	version := fmt.Sprintf("python%d.%d-%.6x", base.version[0], base.version[1], sha256.Sum256(text))
	packages := slices.Sorted(maps.Values(r.Packages))
	list := strings.Join(packages, ", ")
	if filepath.Base(previous) == version {
		if err := checkEnvironment(ctx, previous, r); ctx.Err() != nil {
			return err
		} else if err == nil {
			fmt.Fprintf(in.std.Out, "already installed in %s: %s\n", previous, list)
			return nil
		}
	}
	fmt.Fprintf(in.std.Err, "downloading %s with pip\n", list)
	err = in.build(version, func(dir string) error {
		err := in.pipInstall(ctx, base, dir, append([]string{"--"}, packages...)...)
		if err == nil && r.hasSpark() {
			err = in.addHadoopJars(ctx, dir, previous)
		}
		if err != nil {
			return err
		}
		return cmp.Or(checkEnvironment(ctx, dir, r), os.WriteFile(filepath.Join(dir, recipeFile), text, 0o644))
	})
	if err == nil {
		fmt.Fprintf(in.std.Out, "installed in %s: %s\n", in.update.Current(), list)
	}
	return err
}

// checkPrerequisites reports what is missing before anything is downloaded.
func (in *installer) checkPrerequisites(ctx context.Context, r recipe) (python, error) {
	base, err := in.findPython(ctx, r.Python)
	if err == nil && slices.Compare(base.version[:], []int{3, 11}) < 0 {
		err = fmt.Errorf("jobs need Python 3.11 or later, and %s is version %d.%d; name another interpreter with --python", base.path, base.version[0], base.version[1])
	}
	if err == nil && r.hasSpark() {
		_, err = new(runtimes.Table).FindJava()
	}
	return base, err
}

// checkEnvironment returns an error unless a node could run jobs with the environment in dir.
func checkEnvironment(ctx context.Context, dir string, r recipe) error {
	modules := slices.DeleteFunc([]string{"boto3", "pyarrow", "pyspark"}, func(name string) bool { return r.Packages[name] == "" })
	out, err := exec.CommandContext(ctx, filepath.Join(dir, "bin/python3"), "-I", "-c", "import "+strings.Join(modules, ", ")).CombinedOutput()
	if err != nil {
		return fmt.Errorf("the packages cannot be imported (%w), and nothing was installed; choose other versions\n%s", err, out)
	}
	if spark := sparkIn(dir); r.hasSpark() && spark.JarVersion("hadoop-aws") == "" {
		return fmt.Errorf("hadoop-aws is missing from %s", spark.JarDirs[0])
	}
	return nil
}
