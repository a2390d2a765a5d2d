// Shapegen writes the input shapes of AWS operations to shapes_gen.go. It takes names and
// constraints, and no documentation, from the model that botocore ships. Run it with go generate:
//
//	//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen athena CreateWorkGroup ListWorkGroups
//
// The first argument is botocore's name of the service. RUNNEL_PYTHON names a Python that has
// botocore; the default is python3.
//
// For the operation CreateWorkGroup, the variable createWorkGroupInput is the Operation.Input. A REST
// operation also gets the constants createWorkGroupRoute and createWorkGroupStatus, and needs
// Operation.BindURI. Its members have the names that they have in the URI or the body.
//
// AWS's patterns are Java's. If Go cannot match one in the same way, shapegen fails, and an argument
// SHAPE=REGEXP must give an equivalent. Errors still quote AWS's pattern.
//
// An argument -MEMBER makes every member of that name shapes.Unsupported, and leaves out the shapes within it.
//
// A comment that begins with "The handler must" marks each rule of the model that a shape cannot
// express: headers, unions and the range of a double. Patterns have no examples for package apitest.
package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
)

const outputFile = "shapes_gen.go"

// printModel ignores models in the user's home directory, so that the output depends only on botocore's version.
const printModel = `
import json, sys
from botocore.loaders import Loader
loader = Loader([Loader.BUILTIN_DATA_PATH], include_default_search_paths=False, include_default_extras=False)
json.dump(loader.load_service_model(sys.argv[1], "service-2"), sys.stdout)`

func main() {
	if err := run(os.Getenv("GOPACKAGE"), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "shapegen:", err)
		os.Exit(1)
	}
}

func run(pkg string, args []string) error {
	if pkg == "" || len(args) < 2 {
		return errors.New("usage, in a go:generate line: shapegen SERVICE OPERATION... [SHAPE=REGEXP...] [-MEMBER...]")
	}
	model, err := loadModel(args[0])
	if err != nil {
		return err
	}
	source, err := generate(model, pkg, args)
	if err != nil {
		return err
	}
	return os.WriteFile(outputFile, source, 0o644)
}

func loadModel(service string) ([]byte, error) {
	cmd := exec.Command(cmp.Or(os.Getenv("RUNNEL_PYTHON"), "python3"), "-c", printModel, service)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	model, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot load the model of %q; RUNNEL_PYTHON must name a Python that has botocore: %w\n%s", service, err, &stderr)
	}
	return model, nil
}
