package runtimes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/exec/installed"
)

// HadoopJarsDir is the directory with hadoop-aws in the environment that "runnel install pyspark" creates.
const HadoopJarsDir = "hadoop-jars"

// PythonModuleRemedy says how to give batch jobs a module. Many systems let pip change only a virtual environment.
func PythonModuleRemedy(python Runtime, module string) string {
	if _, err := os.Stat(filepath.Join(python.Command[0], "../../pyvenv.cfg")); err == nil && python.environment == "" {
		return fmt.Sprintf("on every node, run: %s -m pip install %s", python.Command[0], module)
	}
	return installRemedy(python, "python "+module)
}

func installRemedy(python Runtime, args string) string {
	remedy := "run `runnel install " + args + "` on every node, with sudo for the systemd service"
	if python.named {
		return "omit --job-python, and " + remedy
	}
	return remedy
}

// FindPython returns the interpreter of batch jobs. An empty program means the one from "runnel install",
// or else python3 on PATH.
func (t *Table) FindPython(program string) (Runtime, error) {
	named, environment := program != "", ""
	if !named {
		program = "python3"
		if environment = installed.Find(installed.Jobs); environment != "" {
			program = filepath.Join(environment, "bin/python3")
		}
	}
	python, err := t.first("batch python "+program, []string{program})
	switch {
	case err != nil && environment != "":
		return Runtime{}, fmt.Errorf("the Python of jobs no longer works (%w); %s", errors.Unwrap(err), installRemedy(python, "python"))
	case err != nil:
		return Runtime{}, fmt.Errorf("cannot find Python (%w); install Python 3.11 or later, or set --job-python", errors.Unwrap(err))
	case python.Bootstrap.Text != pythonBootstrap:
		return Runtime{}, fmt.Errorf("--job-python must name a program such as python or python3, not %s", program)
	case environment != "":
		python.Readable = slices.Concat(python.Readable, []string{environment}) // with the programs of its packages
	}
	python.named, python.environment = named, environment
	return python, nil
}

// Package returns the directory of a package that is installed for a Python interpreter, or "".
func (r Runtime) Package(name string) string {
	for _, dir := range r.Readable {
		if _, err := os.Stat(filepath.Join(dir, name, "__init__.py")); err == nil {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// Spark is an installation of Apache Spark that can read buckets.
type Spark struct {
	Home, Version string
	Java          Runtime
	JarDirs       []string // besides Spark's own
}

// FindSpark looks for Spark, Java and hadoop-aws. Its error says how to install all that is missing.
// home and jarDirs may be empty.
func (t *Table) FindSpark(python Runtime, home string, jarDirs []string) (s Spark, err error) {
	var noJava error
	s.Java, noJava = t.FindJava()
	remedy := installRemedy(python, "pyspark")
	chosen := cmp.Or(home, os.Getenv("SPARK_HOME"))
	if chosen != "" {
		remedy = "omit --spark-home and SPARK_HOME, and " + remedy
	}
	if home = cmp.Or(chosen, python.Package("pyspark"), sparkOnPath()); home == "" {
		return s, errors.Join(fmt.Errorf("cannot find Spark; %s, or set --spark-home", remedy), noJava)
	}
	s.Home = absolute(home)
	if s.Version = s.JarVersion("spark-core_2.13"); majorVersion(s.Version) < 4 {
		return s, errors.Join(fmt.Errorf("%s does not hold Spark 4 or later; %s", home, remedy), noJava)
	}
	if len(jarDirs) == 0 {
		for _, root := range installed.Roots() {
			jarDirs = append(jarDirs, filepath.Join(root, "spark/jars"))
		}
	}
	for _, dir := range jarDirs {
		s.JarDirs = append(s.JarDirs, absolute(dir))
	}
	if s.JarVersion("hadoop-aws") == "" && python.environment != "" && strings.HasPrefix(s.Home, python.environment+"/") {
		s.JarDirs = append(s.JarDirs, filepath.Join(python.environment, HadoopJarsDir))
	}
	if s.JarVersion("hadoop-aws") == "" {
		err = fmt.Errorf("cannot find hadoop-aws %s, which Spark needs for buckets; name its directory with --spark-jars, or %s", s.JarVersion("hadoop-client-api"), remedy)
	}
	return s, errors.Join(noJava, err)
}

// FindJava returns a JVM that can run Spark.
func (t *Table) FindJava() (Runtime, error) {
	const name = "batch java"
	if known, ok := t.found.Load(name); ok {
		return known.(Runtime), nil
	}
	commands := javaCommands("java17")
	if home := os.Getenv("JAVA_HOME"); home != "" {
		commands = [][]string{{filepath.Join(home, "bin/java")}}
	}
	java, err := locate(commands[0], false)
	if err == nil && majorVersion(java.Version) < 17 {
		err = fmt.Errorf("%s is version %s", java.Command[0], java.Version)
	}
	if errors.Is(err, errNoExecutableMemory) {
		return java, fmt.Errorf("%w; run `sudo runnel install pyspark --allow-java` on every node, which also restarts it", err)
	} else if err != nil {
		return java, fmt.Errorf("cannot find Java 17 or later (%w); install it, as with sudo apt install default-jre-headless, or set JAVA_HOME", err)
	}
	t.found.Store(name, java)
	return java, nil
}

// sparkOnPath returns the installation that spark-submit on PATH belongs to, or "".
func sparkOnPath() string {
	program, err := exec.LookPath("spark-submit")
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err != nil {
		return ""
	}
	for _, layout := range []string{".", "libexec", "lib/python3*/site-packages/pyspark"} { // Apache's, Homebrew's and pip's
		if found, _ := filepath.Glob(filepath.Join(program, "../..", layout, "jars")); len(found) > 0 {
			return filepath.Dir(found[0])
		}
	}
	return ""
}

// Jars returns the paths of the jars in JarDirs.
func (s Spark) Jars() []string { return listJars(s.JarDirs...) }

// JarVersion returns the version of a Maven artifact on Spark's class path, or "".
func (s Spark) JarVersion(artifact string) string {
	for _, jar := range slices.Concat(s.Jars(), listJars(filepath.Join(s.Home, "jars"))) {
		if _, version, ok := strings.Cut(filepath.Base(jar), artifact+"-"); ok { // Ivy puts the group first
			return strings.TrimSuffix(version, ".jar")
		}
	}
	return ""
}

func listJars(dirs ...string) (jars []string) {
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir) // the caller reports what is missing
		for _, entry := range entries {
			if strings.HasSuffix(entry.Name(), ".jar") {
				jars = append(jars, filepath.Join(dir, entry.Name()))
			}
		}
	}
	return jars
}

func majorVersion(version string) int {
	major, _ := strconv.Atoi(strings.TrimSuffix(version, strings.TrimLeft(version, "0123456789")))
	return major
}

func absolute(path string) string {
	full, _ := filepath.Abs(path)
	return cmp.Or(full, path)
}
