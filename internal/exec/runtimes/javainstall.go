package runtimes

import (
	"archive/zip"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

//go:embed java
var javaSources embed.FS

// The SDKs are needed only to compile javaSources. Version 2 is an old one, like those that the classes are for.
const javaProject = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>runnel</groupId><artifactId>runtime</artifactId><version>1</version>
  <dependencies>
    <dependency>
      <groupId>com.amazonaws</groupId><artifactId>` + javaClient + `</artifactId><version>` + javaClientVersion + `</version>
    </dependency>
    <dependency>
      <groupId>com.amazonaws</groupId><artifactId>aws-java-sdk-core</artifactId><version>1.12.797</version><scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>software.amazon.awssdk</groupId><artifactId>sdk-core</artifactId><version>2.17.107</version><scope>provided</scope>
    </dependency>
  </dependencies>
</project>`

// installJava puts the runtime client and Runnel's compiled classes into dir. It leaves other files in work.
func installJava(work, dir string, run func(args ...string) error) error {
	project, sdks := filepath.Join(work, "pom.xml"), filepath.Join(work, "sdks")
	if err := os.WriteFile(project, []byte(javaProject), 0o600); err != nil {
		return err
	}
	for scope, to := range map[string]string{"runtime": dir, "provided": sdks} {
		err := run("mvn", "--quiet", "--batch-mode", "--strict-checksums", "--file", project,
			"dependency:copy-dependencies", "-DincludeScope="+scope, "-DoutputDirectory="+to)
		if err != nil {
			return fmt.Errorf("%w; check that Maven can reach its registry", err)
		}
	}
	sources, _ := fs.Sub(javaSources, "java") // the name is valid
	if err := os.CopyFS(dir, sources); err != nil {
		return err
	}
	compile := []string{"javac", "-source", "8", "-target", "8", "-Xlint:-options", "-cp", dir + "/*:" + sdks + "/*"}
	names, _ := fs.Glob(sources, "*/runnel/*.java") // the pattern is valid
	for _, name := range names {
		compile = append(compile, filepath.Join(dir, name))
	}
	if err := run(compile...); err != nil {
		return fmt.Errorf("javac: %w", err)
	}
	return extractJavaLibrary(dir)
}

// extractJavaLibrary copies the client's native library out of its jar. The client itself would write it
// to /tmp, which a function does not have on every node.
func extractJavaLibrary(dir string) error {
	jar, err := zip.OpenReader(filepath.Join(dir, javaClient+"-"+javaClientVersion+".jar"))
	if err != nil {
		return err
	}
	defer jar.Close()
	system := "linux"
	if glibc, _ := filepath.Glob("/lib*/ld-linux*"); glibc == nil {
		system = "linux_musl"
	}
	machine := map[string]string{"amd64": "x86_64", "arm64": "aarch_64"}[runtime.GOARCH]
	library, err := fs.ReadFile(jar, "jni/libaws-lambda-jni."+system+"-"+machine+".so")
	if err != nil {
		return fmt.Errorf("the Java runtime client does not support %s: %w", runtime.GOARCH, err)
	}
	return os.WriteFile(filepath.Join(dir, javaClientLibrary), library, 0o644)
}
