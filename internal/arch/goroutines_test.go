package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A panic on an unsupervised goroutine ends the node, and with it the streams.
func TestServicesSuperviseTheirGoroutines(t *testing.T) {
	for _, p := range packages(t) {
		if !under(p.rel(), "service", "delivery", "catalog", "internal/exec/procpool", "internal/host/groupmember") || p.rel() == "service" || p.rel() == "delivery/deliverytest" {
			continue
		}
		for _, name := range p.GoFiles {
			for _, at := range unsupervised(t, filepath.Join(p.Dir, name), nil) {
				t.Errorf("%s: use supervise.Go, or wrap the function in supervise.Func or supervise.ErrFunc", at)
			}
		}
	}
}

func TestUnsupervisedGoroutinesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		"go f()": 1, "wg.Go(f)": 1, "group.TryGo(wrap(f))": 1, "time.AfterFunc(d, func() { go f() })": 2, "context.AfterFunc(ctx, s.stop)": 1,
		"supervise.Go(ctx, f)": 0, "wg.Go(supervise.Func(ctx, f))": 0, "context.AfterFunc(ctx, cancel)": 0,
	} {
		if got := unsupervised(t, "planted.go", "package p; func _() {"+code+"}"); len(got) != want {
			t.Errorf("%s: %d findings, want %d", code, len(got), want)
		}
	}
}

// unsupervised returns where a file starts a goroutine or a timer without supervision.
func unsupervised(t *testing.T, path string, source any) (found []token.Position) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for n := range ast.Preorder(file) {
		_, bare := n.(*ast.GoStmt)
		if call, ok := n.(*ast.CallExpr); bare || ok && startsUnsupervised(call) {
			found = append(found, files.Position(n.Pos()))
		}
	}
	return found
}

func startsUnsupervised(call *ast.CallExpr) bool {
	starter, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) == 0 || !slices.Contains([]string{"Go", "TryGo", "AfterFunc", "DoChan", "OnBalance"}, starter.Sel.Name) {
		return false
	}
	task, _, _ := strings.Cut(types.ExprString(call.Args[len(call.Args)-1]), "(")
	return types.ExprString(starter) != "supervise.Go" && !slices.Contains([]string{"supervise.Func", "supervise.ErrFunc", "cancel"}, task)
}
