package runtimes

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/exec/installed"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestFindSparkSaysWhatToInstall(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir+"/bin")
	t.Setenv("JAVA_HOME", dir)
	t.Setenv("SPARK_HOME", "")
	const jars = "lib/python3.12/site-packages/pyspark/jars/"
	java := func(version string) string {
		return "#!/bin/sh\necho 'java.home = " + dir + "\njava.version = " + version + "' >&2"
	}
	var table Table
	for _, step := range []struct{ file, text, want string }{
		{"bin/spark-submit", "", "`runnel install pyspark` on every node, with sudo for the systemd service, or set --spark-home\ncannot find Java 17"},
		{jars + "hadoop-client-api-3.5.0.jar", "", "does not hold Spark 4"},
		{jars + "spark-core_2.13-4.3.0.jar", "", "cannot find hadoop-aws 3.5.0"},
		{"more/org.apache.hadoop_hadoop-aws-3.5.0.jar", "", "cannot find Java 17"},
		{"bin/java", java("1.8.0_402"), "is version 1.8.0_402"},
		{"bin/java", java("21"), ""},
	} {
		file := filepath.Join(dir, step.file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(step.text), 0o700)); err != nil {
			t.Fatal(err)
		}
		_, err := table.FindSpark(Runtime{Command: []string{"/venv/python"}}, "", []string{dir + "/more"})
		if (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("with %s: got %v, want %q", step.file, err, step.want)
		}
	}
}

func TestJobsUseWhatIsInstalledLater(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		testenv.Missing(t, "python3", "install Python 3")
	}
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	var table Table
	if _, err := table.FindPython(""); err != nil {
		t.Fatal(err)
	}
	update, err := installed.Begin(installed.Root(), installed.Jobs)
	if err != nil {
		t.Fatal(err)
	}
	defer update.Close()
	if err := update.Install("1", func(dir string) error { return exec.Command("python3", "-m", "venv", "--without-pip", dir).Run() }); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(update.Current(), "bin/python3")
	for flag, want := range map[string]string{"": "run `runnel install python numpy`", program: program + " -m pip install numpy"} {
		python, err := table.FindPython(flag)
		if err != nil || python.Command[0] != program || !strings.Contains(PythonModuleRemedy(python, "numpy"), want) {
			t.Errorf("with --job-python %q: got %+v, %v", flag, python.Command, err)
		}
	}
}
