package functionzip

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	bootstrap = "bootstrap" // the executable of a provided runtime

	python   = "python3.13"
	nodejs   = "nodejs22.x"
	provided = "provided.al2023"
)

// runtimeOf maps the extensions of source files to the default runtime.
var runtimeOf = map[string]string{".py": python, ".js": nodejs, ".mjs": nodejs, ".cjs": nodejs}

// definitions match the conventional names of handlers where a module defines or exports them.
var definitions = map[string]*regexp.Regexp{
	python: regexp.MustCompile(`(?m)^\x{FEFF}?(?:def +)?(lambda_handler|handler) *[(=]`),
	nodejs: regexp.MustCompile(`\b(?:exports\.|export +(?:const|let|var|(?:async +)?function) +|exports?\s*=?\s*\{[^}]*?)\b(lambdaHandler|handler)\b`),
}

// Entry says how to run a function's code.
type Entry struct{ Runtime, Handler string }

// Entry completes what the user has given. The runtime and handler of the deployed function, which
// are zero for a new one, are kept as long as they fit the code.
func (c *Code) Entry(given, deployed Entry) (Entry, error) {
	kept := Entry{cmp.Or(given.Runtime, deployed.Runtime), cmp.Or(given.Handler, deployed.Handler)}
	if given.Runtime != "" && given.Handler != "" || c.fits(kept) {
		return kept, nil
	}
	found := slices.DeleteFunc(c.candidates(given.Handler), func(e Entry) bool {
		return given.Runtime != "" && family(given.Runtime) != family(e.Runtime)
	})
	switch {
	case len(found) == 0 && given.Handler != "":
		return Entry{}, fmt.Errorf("the code does not define the handler %q; write it as MODULE.FUNCTION, or also set --runtime", given.Handler)
	case len(found) == 0:
		return Entry{}, errors.New(`found no function named "handler" or "lambda_handler", and no file named "bootstrap"; set --handler MODULE.FUNCTION`)
	case len(found) > 1:
		return Entry{}, fmt.Errorf("found several handlers, such as %s and %s; choose one with --handler and --runtime", found[0].Handler, found[1].Handler)
	case family(kept.Runtime) == family(found[0].Runtime):
		found[0].Runtime = kept.Runtime
	}
	return found[0], nil
}

// family returns a runtime's name without its version.
func family(runtime string) string {
	if i := strings.IndexAny(runtime, ".0123456789"); i >= 0 {
		return runtime[:i]
	}
	return runtime
}

// fits reports whether e may be able to run the code. It trusts runtimes that the operator has added.
func (c *Code) fits(e Entry) bool {
	module, function := strings.TrimSuffix(e.Handler, path.Ext(e.Handler)), strings.TrimPrefix(path.Ext(e.Handler), ".")
	var files []string
	switch family(e.Runtime) {
	case family(provided):
		_, err := fs.Stat(c.files, bootstrap)
		return err == nil && e.Handler != ""
	case family(python):
		module = strings.ReplaceAll(module, ".", "/")
		files = []string{module + ".py", module + "/__init__.py"}
	case family(nodejs):
		dir, base := path.Split(module)
		base, _, _ = strings.Cut(base, ".") // the rest names a nested export
		module = path.Join(dir, base)
		files = []string{module + ".js", module + ".mjs", module + ".cjs"}
	default:
		return e.Runtime != "" && e.Handler != ""
	}
	word := regexp.MustCompile(`\b` + regexp.QuoteMeta(strings.ToValidUTF8(function, "?")) + `\b`)
	return function != "" && slices.ContainsFunc(files, func(name string) bool { return word.Match(c.source(name)) })
}

// candidates returns the ways to run a handler or, if it is "", the conventional handlers in the top folder.
func (c *Code) candidates(handler string) []Entry {
	if e := (Entry{provided, cmp.Or(handler, bootstrap)}); c.fits(e) {
		return []Entry{e}
	}
	if handler != "" {
		return slices.DeleteFunc([]Entry{{python, handler}, {nodejs, handler}}, func(e Entry) bool { return !c.fits(e) })
	}
	var found []Entry
	for _, ext := range slices.Sorted(maps.Keys(runtimeOf)) {
		names, _ := fs.Glob(c.files, "*"+ext) // the pattern is valid
		for _, name := range names {
			for _, match := range definitions[runtimeOf[ext]].FindAllSubmatch(c.source(name), -1) {
				found = append(found, Entry{runtimeOf[ext], strings.TrimSuffix(name, ext) + "." + string(match[1])})
			}
		}
	}
	return slices.Compact(found)
}

// source returns as much of a file as can be read. The server reports a corrupt zip file.
func (c *Code) source(name string) []byte {
	const maxLinks = 8
	for range maxLinks {
		file, err := c.files.Open(name)
		if err != nil {
			return nil
		}
		text, _ := io.ReadAll(io.LimitReader(file, maxZipBytes))
		info, err := file.Stat()
		_ = file.Close()
		if err != nil || info.Mode()&fs.ModeSymlink == 0 {
			return text
		}
		name = path.Join(path.Dir(name), string(text))
	}
	return nil
}
