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
)

// PythonModuleRemedy says how to give batch jobs a module.
func PythonModuleRemedy(python Runtime, module string) string {
	return fmt.Sprintf("on every node, run: %s -m pip install %s", python.Command[0], module)
}

// FindPython returns the interpreter of batch jobs. An empty program means python3 on PATH.
func (t *Table) FindPython(program string) (Runtime, error) {
	python, err := t.first("batch python", []string{cmp.Or(program, "python3")})
	if err == nil && python.Bootstrap.Text != pythonBootstrap {
		return Runtime{}, fmt.Errorf("--job-python must name a program such as python or python3, not %s", program)
	} else if err != nil {
		return Runtime{}, fmt.Errorf("cannot find Python (%w); install Python 3.11 or later, or set --job-python", errors.Unwrap(err))
	}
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
	s.Java, noJava = t.findSparkJava()
	home = cmp.Or(home, os.Getenv("SPARK_HOME"), python.Package("pyspark"), sparkOnPath())
	if home == "" {
		return s, errors.Join(fmt.Errorf("cannot find Spark; set --spark-home or, %s", PythonModuleRemedy(python, "pyspark boto3 pyarrow")), noJava)
	}
	s.Home = absolute(home)
	if s.Version = s.JarVersion("spark-core_2.13"); majorVersion(s.Version) < 4 {
		return s, errors.Join(fmt.Errorf("%s does not hold Spark 4 or later; install that, and set --spark-home", home), noJava)
	}
	if len(jarDirs) == 0 {
		jarDirs = []string{filepath.Join(userSDKDir(), "spark/jars"), filepath.Join(systemSDKDir, "spark/jars")}
	}
	for _, dir := range jarDirs {
		s.JarDirs = append(s.JarDirs, absolute(dir))
	}
	if s.JarVersion("hadoop-aws") == "" {
		err = fmt.Errorf("cannot find hadoop-aws, which Spark needs for buckets; name its directory with --spark-jars, or omit that flag and run: "+
			"%s/bin/spark-shell --packages org.apache.hadoop:hadoop-aws:%s --conf spark.jars.ivy=%s/spark </dev/null", s.Home, s.JarVersion("hadoop-client-api"), SDKDir())
	}
	return s, errors.Join(noJava, err)
}

func (t *Table) findSparkJava() (Runtime, error) {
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
	if err != nil {
		return java, fmt.Errorf("cannot find Java 17 or later (%w); install it, as with apt install default-jre-headless, or set JAVA_HOME", err)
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
