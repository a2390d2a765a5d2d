//go:build release

package release

import (
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

const modulePath = "github.com/runnel-io/runnel"

// goAPI holds the packages that another module can import, by import path.
type goAPI map[string]*types.Package

// loadAPI reads the API of the module at root from the compiler's export data.
func loadAPI(t *testing.T, root string) goAPI {
	t.Helper()
	out, err := runGo(root, "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	check(t, err)
	paths := slices.DeleteFunc(strings.Fields(string(out)), isInternal)
	exports, api := exportData(t, root, paths), goAPI{}
	for _, path := range paths {
		api[path], err = exports.Import(path)
		check(t, err)
	}
	return api
}

// exportData compiles packages in the module at root, and returns an importer for them.
func exportData(t *testing.T, root string, paths []string) types.Importer {
	t.Helper()
	out, err := runGo(root, "list", append([]string{"-export", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...)
	check(t, err)
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[path])
	})
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

// apiDiff finds the changes that break a program written against the old API.
//
// It follows the rules of golang.org/x/exp/apidiff, but matches types across the
// whole module. That package identifies a type by its package and name, so it
// rejects a type that moved to another package and left an alias behind.
type apiDiff struct {
	breaks
	// successors maps each defined type of the old module to the type that
	// replaces it. For an exported type, that is whatever its name refers to in
	// the new API. For a type that callers can use but not name, it is the first
	// type found in its place.
	successors map[*types.Named]*types.Named
	// queue holds the keys of successors in a fixed order. It grows while
	// definitions are compared.
	queue []*types.Named
}

func diffAPI(old, new goAPI) breaks {
	d := &apiDiff{successors: map[*types.Named]*types.Named{}}
	var pairs [][2]types.Object
	for _, path := range slices.Sorted(maps.Keys(old)) {
		if new[path] == nil {
			d.addf("%s: package removed", relative(old[path]))
			continue
		}
		for _, name := range old[path].Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			o, n := old[path].Scope().Lookup(name), new[path].Scope().Lookup(name)
			if n == nil {
				d.addf("%s: removed", objectName(o))
				continue
			}
			pairs = append(pairs, [2]types.Object{o, n})
			defined, isDefined := o.Type().(*types.Named)
			successor, isNamed := types.Unalias(n.Type()).(*types.Named)
			if isDefined && isNamed && defined.Obj() == o {
				d.bind(defined, successor.Origin())
			}
		}
	}
	for _, pair := range pairs {
		d.compareObjects(pair[0], pair[1])
	}
	for i := 0; i < len(d.queue); i++ {
		d.compareDefinitions(d.queue[i], d.successors[d.queue[i]])
	}
	d.compareImplementations()
	return d.breaks
}

func (d *apiDiff) bind(old, new *types.Named) {
	d.successors[old] = new
	d.queue = append(d.queue, old)
}

func (d *apiDiff) compareObjects(old, new types.Object) {
	name := objectName(old)
	if o, n := objectKind(old), objectKind(new); o != n {
		d.addf("%s: changed from %s to %s", name, o, n)
		return
	}
	newType := new.Type()
	if generic, ok := types.Unalias(newType).(*types.Named); ok {
		// A generic alias refers to an instance of the type that it stands for.
		if alias, ok := newType.(*types.Alias); ok && alias.TypeParams().Len() > 0 && alias.TypeArgs().Len() == 0 {
			newType = generic.Origin()
		}
	}
	if !d.compareTypes(name, old.Type(), newType) {
		return
	}
	if o, ok := old.(*types.Const); ok {
		was, is := o.Val(), new.(*types.Const).Val()
		allowed := token.EQL
		if name == newestFormat {
			allowed = token.LEQ
		}
		if !constant.Compare(was, allowed, is) {
			d.addf("%s: value changed from %s to %s", name, was, is)
		}
	}
}

// newestFormat is defined as the newest format version that the binary
// supports, so it is the one constant whose value may rise.
const newestFormat = "broker/metadata.ProgramVersion"

func (d *apiDiff) compareTypes(name string, old, new types.Type) bool {
	same := d.same(old, new)
	if !same {
		d.addf("%s: changed from %s to %s", name, types.TypeString(old, relative), types.TypeString(new, relative))
	}
	return same
}

// same reports whether two types are identical once each old defined type is
// replaced by its successor.
func (d *apiDiff) same(old, new types.Type) bool {
	new = types.Unalias(new)
	switch o := types.Unalias(old).(type) {
	case *types.Basic:
		n, ok := new.(*types.Basic)
		return ok && o.Kind() == n.Kind()
	case *types.Pointer:
		n, ok := new.(*types.Pointer)
		return ok && d.same(o.Elem(), n.Elem())
	case *types.Slice:
		n, ok := new.(*types.Slice)
		return ok && d.same(o.Elem(), n.Elem())
	case *types.Array:
		n, ok := new.(*types.Array)
		return ok && o.Len() == n.Len() && d.same(o.Elem(), n.Elem())
	case *types.Map:
		n, ok := new.(*types.Map)
		return ok && d.same(o.Key(), n.Key()) && d.same(o.Elem(), n.Elem())
	case *types.Chan:
		n, ok := new.(*types.Chan)
		return ok && o.Dir() == n.Dir() && d.same(o.Elem(), n.Elem())
	case *types.Tuple:
		n, ok := new.(*types.Tuple)
		return ok && pairwise(o.Len(), n.Len(), func(i int) bool { return d.same(o.At(i).Type(), n.At(i).Type()) })
	case *types.Signature:
		n, ok := new.(*types.Signature)
		return ok && o.Variadic() == n.Variadic() && d.sameTypeParams(o.TypeParams(), n.TypeParams()) &&
			d.same(o.Params(), n.Params()) && d.same(o.Results(), n.Results())
	case *types.Struct:
		n, ok := new.(*types.Struct)
		return ok && pairwise(o.NumFields(), n.NumFields(), func(i int) bool {
			return o.Field(i).Name() == n.Field(i).Name() && o.Tag(i) == n.Tag(i) && d.same(o.Field(i).Type(), n.Field(i).Type())
		})
	case *types.Interface:
		n, ok := new.(*types.Interface)
		return ok && d.sameTypeTerms(o, n) && pairwise(o.NumMethods(), n.NumMethods(), func(i int) bool {
			return o.Method(i).Name() == n.Method(i).Name() && d.same(o.Method(i).Type(), n.Method(i).Type())
		})
	case *types.Union:
		n, ok := new.(*types.Union)
		return ok && pairwise(o.Len(), n.Len(), func(i int) bool {
			return o.Term(i).Tilde() == n.Term(i).Tilde() && d.same(o.Term(i).Type(), n.Term(i).Type())
		})
	case *types.TypeParam:
		n, ok := new.(*types.TypeParam)
		return ok && o.Index() == n.Index()
	case *types.Named:
		n, ok := new.(*types.Named)
		return ok && d.succeeds(o.Origin(), n.Origin()) && pairwise(o.TypeArgs().Len(), n.TypeArgs().Len(), func(i int) bool {
			return d.same(o.TypeArgs().At(i), n.TypeArgs().At(i))
		})
	}
	return false
}

func (d *apiDiff) sameTypeParams(old, new *types.TypeParamList) bool {
	return pairwise(old.Len(), new.Len(), func(i int) bool { return d.same(old.At(i).Constraint(), new.At(i).Constraint()) })
}

// sameTypeTerms compares the part of two constraints that is not methods.
func (d *apiDiff) sameTypeTerms(old, new *types.Interface) bool {
	return old.IsMethodSet() && new.IsMethodSet() || pairwise(old.NumEmbeddeds(), new.NumEmbeddeds(), func(i int) bool {
		return d.same(old.EmbeddedType(i), new.EmbeddedType(i))
	})
}

// succeeds reports whether new is the successor of old. Types of other modules
// must keep their names.
func (d *apiDiff) succeeds(old, new *types.Named) bool {
	if pkg := old.Obj().Pkg(); pkg == nil || !strings.HasPrefix(pkg.Path(), modulePath+"/") {
		return objectName(old.Obj()) == objectName(new.Obj())
	}
	if d.successors[old] == nil {
		d.bind(old, new)
	}
	return d.successors[old] == new
}

func (d *apiDiff) compareDefinitions(old, new *types.Named) {
	name := objectName(old.Obj())
	if !d.sameTypeParams(old.TypeParams(), new.TypeParams()) {
		d.addf("%s: type parameters changed", name)
	}
	oldStruct, wasStruct := old.Underlying().(*types.Struct)
	_, isStruct := new.Underlying().(*types.Struct)
	oldInterface, wasInterface := old.Underlying().(*types.Interface)
	newInterface, isInterface := new.Underlying().(*types.Interface)
	switch {
	case wasStruct && isStruct:
		d.compareFields(old, new, fieldNames(oldStruct, map[*types.Struct]bool{}))
	case wasInterface && isInterface:
		d.compareInterfaces(name, oldInterface, newInterface)
	default:
		d.compareTypes(name, old.Underlying(), new.Underlying())
	}
	d.compareMethods(name, old, new)
	d.compareMethods("(*"+name+")", types.NewPointer(old), types.NewPointer(new))
}

func (d *apiDiff) compareFields(old, new *types.Named, fields []string) {
	name := objectName(old.Obj())
	if types.Comparable(old) && !types.Comparable(new) {
		d.addf("%s: no longer comparable", name)
	}
	for _, field := range fields {
		o, oldPath, _ := types.LookupFieldOrMethod(old, true, nil, field)
		if _, ok := o.(*types.Var); !ok {
			continue // The field is ambiguous or hidden by a method.
		}
		n, newPath, _ := types.LookupFieldOrMethod(new, true, nil, field)
		if _, ok := n.(*types.Var); !ok {
			d.addf("%s.%s: removed", name, field)
			continue
		}
		if len(oldPath) == 1 && len(newPath) > 1 {
			d.addf("%s.%s: moved into an embedded struct, where a literal cannot set it", name, field)
		}
		d.compareTypes(name+"."+field, o.Type(), n.Type())
	}
}

// fieldNames returns the exported fields of s and of the structs that it embeds.
func fieldNames(s *types.Struct, seen map[*types.Struct]bool) (names []string) {
	seen[s] = true
	for field := range s.Fields() {
		if field.Exported() {
			names = append(names, field.Name())
		}
		inner := field.Type().Underlying()
		if pointer, ok := inner.(*types.Pointer); ok {
			inner = pointer.Elem().Underlying()
		}
		if inner, ok := inner.(*types.Struct); ok && field.Embedded() && !seen[inner] {
			names = append(names, fieldNames(inner, seen)...)
		}
	}
	return names
}

// compareInterfaces reports what would break a caller's own implementation.
func (d *apiDiff) compareInterfaces(name string, old, new *types.Interface) {
	if !d.sameTypeTerms(old, new) {
		d.addf("%s: type terms changed", name)
	}
	if isSealed(old) {
		return
	}
	for method := range new.Methods() {
		if was, _, _ := types.LookupFieldOrMethod(old, false, method.Pkg(), method.Name()); was == nil {
			d.addf("%s.%s: added to an interface that callers may implement", name, method.Name())
		}
	}
}

// isSealed reports whether an interface has an unexported method. Callers can
// implement such an interface only by embedding one of its implementations.
func isSealed(i *types.Interface) bool {
	return slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool { return !m.Exported() })
}

func (d *apiDiff) compareMethods(name string, old, new types.Type) {
	newMethods := types.NewMethodSet(new)
	for o := range types.NewMethodSet(old).Methods() {
		if !o.Obj().Exported() {
			continue
		}
		if n := newMethods.Lookup(nil, o.Obj().Name()); n == nil {
			d.addf("%s.%s: removed", name, o.Obj().Name())
		} else {
			d.compareTypes(name+"."+o.Obj().Name(), o.Type(), n.Type())
		}
	}
}

// compareImplementations checks that types still implement sealed interfaces.
// For other interfaces, that follows from the comparison of exported methods.
func (d *apiDiff) compareImplementations() {
	for _, sealed := range d.queue {
		oldInterface, wasInterface := sealed.Underlying().(*types.Interface)
		newInterface, isInterface := d.successors[sealed].Underlying().(*types.Interface)
		if !wasInterface || !isInterface || !isSealed(oldInterface) {
			continue
		}
		for _, old := range d.queue {
			new := d.successors[old]
			if types.Implements(old, oldInterface) && !types.Implements(new, newInterface) ||
				types.Implements(types.NewPointer(old), oldInterface) && !types.Implements(types.NewPointer(new), newInterface) {
				d.addf("%s: no longer implements %s", objectName(old.Obj()), objectName(sealed.Obj()))
			}
		}
	}
}

// pairwise reports whether two lists have the same length and same holds at
// every index.
func pairwise(oldLen, newLen int, same func(i int) bool) bool {
	if oldLen != newLen {
		return false
	}
	for i := range oldLen {
		if !same(i) {
			return false
		}
	}
	return true
}

func objectKind(o types.Object) string {
	switch o.(type) {
	case *types.Const:
		return "a constant"
	case *types.Var:
		return "a variable"
	case *types.Func:
		return "a function"
	}
	return "a type"
}

func objectName(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return relative(o.Pkg()) + "." + o.Name()
}

func relative(p *types.Package) string { return strings.TrimPrefix(p.Path(), modulePath+"/") }
