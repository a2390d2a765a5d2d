package runtimes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"

	"github.com/runnel-io/runnel/internal/exec/installed"
)

// An SDK is what Lambda provides to some runtimes: the AWS SDK or, for Java, only the runtime client.
type SDK struct {
	Title    string
	dir      string // in a directory of SDKs
	runtimes *regexp.Regexp
	packages []string
}

// SDKs lists the SDKs. A runtime gets the first that matches. For version 3, Lambda has the clients of
// all services; these are the ones that Runnel serves, and a few that most handlers use.
var SDKs = []SDK{
	{"boto3", "python", regexp.MustCompile(`^python`), []string{"boto3"}},
	{"the JavaScript SDK v2", "nodejs-v2", regexp.MustCompile(`^nodejs((1[0246]|\d)\..*)?$`), []string{"aws-sdk@2"}},
	{"the JavaScript SDK v3", "nodejs", regexp.MustCompile(`^nodejs`), scoped(
		"client-athena", "client-cloudformation", "client-cloudwatch", "client-cloudwatch-logs", "client-iam", "client-kms",
		"client-dynamodb", "client-dynamodb-streams", "client-firehose", "client-glue",
		"client-kinesis", "client-kinesis-analytics", "client-lambda", "client-s3", "client-secrets-manager", "client-sns", "client-sqs",
		"client-ssm", "client-sts", "credential-providers", "lib-dynamodb", "lib-storage", "s3-request-presigner", "util-dynamodb")},
	{"the Java runtime client", "java", regexp.MustCompile(`^java`), nil},
}

func scoped(names ...string) []string {
	for i, name := range names {
		names[i] = "@aws-sdk/" + name
	}
	return names
}

// SDKFor returns the directory with the SDK's modules for a runtime, or "" if none is installed.
func SDKFor(runtime string) string {
	if i := slices.IndexFunc(SDKs, func(s SDK) bool { return s.runtimes.MatchString(runtime) }); i >= 0 {
		return SDKs[i].Find()
	}
	return ""
}

// Find returns the directory with the SDK's modules, or "". The user's installation precedes the system's.
func (s SDK) Find() string {
	for _, root := range installed.Roots() {
		dir := filepath.Join(root, s.dir)
		if !s.isPython() && !s.isJava() {
			dir = filepath.Join(dir, "node_modules")
		}
		if _, err := os.Stat(dir); err == nil {
			return dir
		}
	}
	return ""
}

func (s SDK) isPython() bool { return s.dir == "python" }
func (s SDK) isJava() bool   { return s.dir == "java" }

// ErrNoInterpreter means that an SDK was not installed, because nothing could use it.
var ErrNoInterpreter = errors.New("this machine cannot use it")

// Install downloads the packages with pip, npm or Maven into a directory of SDKs. It replaces an earlier
// installation only if that succeeds. Version 3 also gets extraPackages.
func (s SDK) Install(ctx context.Context, root string, extraPackages []string, output io.Writer) error {
	if err := s.checkMachine(); err != nil {
		return err
	}
	if err := os.MkdirAll(root, 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(root, ".install-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	run := func(args ...string) error {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "PIP_ROOT_USER_ACTION=ignore") // its warning does not apply to --target
		cmd.Stdout, cmd.Stderr = output, output
		return cmd.Run()
	}
	fresh, final := filepath.Join(work, "new"), filepath.Join(root, s.dir)
	if s.isJava() {
		err = installJava(work, fresh, run)
	} else {
		err = s.installPackages(fresh, extraPackages, run)
	}
	if err != nil {
		return fmt.Errorf("cannot install %s: %w", s.Title, cmp.Or(ctx.Err(), err))
	}
	if err := os.Rename(final, filepath.Join(work, "old")); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Rename(fresh, final)
}

func (s SDK) checkMachine() error {
	programs := []string{"node"}
	switch {
	case s.isPython():
		programs = []string{"python3"}
	case s.isJava() && runtime.GOOS != "linux":
		return fmt.Errorf("%w: it needs Linux", ErrNoInterpreter)
	case s.isJava():
		programs = []string{"mvn", "javac"}
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%w: %s is not on PATH", ErrNoInterpreter, program)
		}
	}
	return nil
}

func (s SDK) installPackages(dir string, extraPackages []string, run func(args ...string) error) error {
	installer := "npm"
	args := []string{"npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"}
	if s.isPython() {
		installer = "pip"
		args = []string{"python3", "-m", "pip", "install", "--target", dir, "--only-binary=:all:", "--quiet", "--disable-pip-version-check", "--no-warn-conflicts"}
	}
	if s.dir != "nodejs" {
		extraPackages = nil
	}
	if err := run(slices.Concat(args, []string{"--"}, s.packages, extraPackages)...); err != nil {
		return fmt.Errorf("%w; check that %s is installed and can reach its registry", err, installer)
	}
	return nil
}
