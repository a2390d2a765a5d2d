package gluejobs

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/service/batchsvc/internal/launch"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// Arguments are the arguments of a run, whose author was allowed to set them. The JSON is a stored format.
type Arguments struct {
	Values map[string]string `json:"values,omitempty"`
	Pins   launch.Pins       `json:"pins,omitempty"` // of the code that they name
}

func checkArguments(values map[string]string) error {
	if len(kvdoc.Encode(values)) > maxDefinitionBytes {
		return invalid("Arguments must have at most %d KiB as JSON.", maxDefinitionBytes>>10)
	}
	if option, ok := values[bookmarkOption]; ok && option != bookmarkEnable && option != bookmarkDisable && option != bookmarkPause {
		return invalid("%s must be %s, %s or %s.", bookmarkOption, bookmarkEnable, bookmarkDisable, bookmarkPause)
	}
	return checkNames(values)
}

// checkNames rejects an argument that getResolvedOptions would take for another, which may be non-overridable.
func checkNames(values map[string]string) error {
	seen := map[string]string{}
	for name, value := range values {
		folded := strings.ReplaceAll(name, "_", "-")
		takesValue := strings.HasPrefix(name, "--") && !strings.HasPrefix(folded, "--enable-")
		switch other, repeated := seen[folded]; {
		case strings.Contains(name, "="):
			return invalid("The name of an argument must not contain =. Give the value separately.")
		case repeated:
			return invalid("A script cannot tell the arguments %.100q and %.100q apart. Use one spelling.", min(name, other), max(name, other))
		case !takesValue && strings.HasPrefix(value, "--"):
			return invalid("The value of %.100q must not begin with --, because a script would take it for another argument.", name)
		}
		seen[folded] = name
	}
	return nil
}

// checkSelection returns denied, which may be nil, if an argument selects code and differs from the approved one.
func checkSelection(values, approved map[string]string, denied error) error {
	for name, value := range values {
		if old, ok := approved[name]; denied != nil && launch.SelectsCode(name) && (!ok || old != value) {
			return stream.Errorf(stream.CodeOf(denied), "The argument %s selects the code that runs. %s", name, denied.Error())
		}
	}
	return nil
}

// Approve checks the arguments that a trigger will pass to a job, and pins the code that they name.
func (s *Service) Approve(ctx context.Context, caller *auth.Caller, job string, values map[string]string) (Arguments, error) {
	const script = "s3://the-job/script" // the job can change before it runs, so it brings its own pins
	urls, err := launch.Code(launch.Spark, script, values)
	err = cmp.Or(checkArguments(values), err, checkSelection(values, nil, s.launcher.MayUpload(caller, ARN(caller.Realm, job))))
	a := Arguments{Values: values}
	if urls = slices.DeleteFunc(urls, func(url string) bool { return url == script }); err == nil && len(urls) > 0 {
		a.Pins, err = s.launcher.Pin(ctx, caller, urls...)
	}
	return a, err
}

// approveRun checks the arguments that a caller passes to a job. If the caller may upload code, it pins all code
// of the run, and updates j.Pins.
func (s *Service) approveRun(ctx context.Context, caller *auth.Caller, j *job, values map[string]string) (Arguments, error) {
	a, merged := Arguments{Values: values}, j.arguments(values)
	denied := s.launcher.MayUpload(caller, ARN(caller.Realm, j.Name))
	urls, err := launch.Code(j.kind(), j.Script, merged)
	if err := cmp.Or(checkArguments(values), err, checkSelection(merged, j.arguments(nil), denied)); err != nil || denied != nil {
		return a, err
	}
	if a.Pins, err = s.launcher.Pin(ctx, caller, urls...); stream.CodeOf(err) == stream.CodeAccessDenied {
		return Arguments{Values: values}, nil // a caller who cannot read the code may still run what is pinned
	} else if err != nil {
		return a, err
	}
	own, err := launch.Code(j.kind(), j.Script, j.arguments(nil))
	pins := launch.Pins{}
	for _, url := range own {
		if sum := cmp.Or(a.Pins[url], j.Pins[url]); sum != "" {
			pins[url] = sum
		}
	}
	j.Pins = pins
	return a, err
}
