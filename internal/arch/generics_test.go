package arch

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The compiler instantiates every generic type that it can reach from an imported type, through
// unexported fields and methods too. For Pebble's types that takes over a second in each package
// above storage, and again in its tests. Package storage/internal/opaque hides them.
func TestStorageHidesPebblesGenerics(t *testing.T) {
	const path = module + "/storage"
	file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
	if err != nil {
		t.Fatal(err)
	}
	storage, err := importer.ForCompiler(token.NewFileSet(), "gc", func(string) (io.ReadCloser, error) {
		return os.Open(strings.TrimSpace(string(file)))
	}).Import(path)
	if err != nil {
		t.Fatal(err)
	}
	w := typeWalk{t: t, seen: map[types.Type]bool{}}
	for _, name := range storage.Scope().Names() {
		if object := storage.Scope().Lookup(name); object.Exported() {
			w.visit(object.Type(), name)
		}
	}
	if len(w.seen) < 100 {
		t.Errorf("only %d types were checked", len(w.seen))
	}
}

type typeWalk struct {
	t    *testing.T
	seen map[types.Type]bool
}

// visit fails the test if typ leads to a generic type from outside the standard library and this module.
func (w typeWalk) visit(typ types.Type, path string) {
	typ = types.Unalias(typ)
	if w.seen[typ] {
		return
	}
	w.seen[typ] = true
	switch typ := typ.(type) {
	case *types.Named:
		if pkg := typ.Obj().Pkg(); typ.TypeArgs().Len() > 0 && !standard(pkg.Path()) && !strings.HasPrefix(pkg.Path(), self) {
			w.t.Errorf("storage.%s has the generic type %s.%s", path, pkg.Name(), typ.Obj().Name())
			return
		}
		for argument := range typ.TypeArgs().Types() {
			w.visit(argument, path)
		}
		for method := range typ.Methods() {
			w.visit(method.Type(), path+"."+method.Name())
		}
		w.visit(typ.Underlying(), path)
	case *types.Struct:
		for field := range typ.Fields() {
			w.visit(field.Type(), path+"."+field.Name())
		}
	case *types.Interface:
		for method := range typ.Methods() {
			w.visit(method.Type(), path+"."+method.Name())
		}
	case *types.Signature:
		w.visit(typ.Params(), path)
		w.visit(typ.Results(), path)
	case *types.Tuple:
		for variable := range typ.Variables() {
			w.visit(variable.Type(), path)
		}
	case *types.Map:
		w.visit(typ.Key(), path)
		w.visit(typ.Elem(), path)
	case interface{ Elem() types.Type }:
		w.visit(typ.Elem(), path)
	}
}
