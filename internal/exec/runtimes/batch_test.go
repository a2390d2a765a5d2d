package runtimes

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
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
		{"bin/spark-submit", "", "/venv/python -m pip install pyspark boto3 pyarrow\ncannot find Java 17"},
		{jars + "hadoop-client-api-3.5.0.jar", "", "does not hold Spark 4"},
		{jars + "spark-core_2.13-4.3.0.jar", "", "--packages org.apache.hadoop:hadoop-aws:3.5.0"},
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
