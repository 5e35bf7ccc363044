package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

// A parallel test sees what another test has put into a package-level variable. A parallel subtest runs only after its
// parent has returned, and has put the old value back.
func TestParallelTestsSwapNoGlobals(t *testing.T) {
	byPackage := map[string][]*ast.File{}
	paths := map[*ast.File]string{}
	for _, f := range goFiles(t) {
		key := path.Dir(f.path) + " " + f.syntax.Name.Name
		byPackage[key] = append(byPackage[key], f.syntax)
		paths[f.syntax] = f.path
	}
	for _, files := range byPackage {
		globals := globalVariables(files)
		for _, file := range files {
			if !strings.HasSuffix(paths[file], "_test.go") {
				continue
			}
			for _, swap := range swappedGlobals(file, globals) {
				t.Errorf("%s: %s <- please pass the value as an argument or an option", paths[file], swap)
			}
		}
	}
}

func TestSwappedGlobalsAreFound(t *testing.T) {
	const source = `package p
import "net/http"
var newStore, limit = 1, 2
func TestParallel(t *testing.T) { t.Parallel(); newStore = 3; http.DefaultClient = nil }
func TestParent(t *testing.T)   { defer func() { limit = 2 }(); t.Run("a", TestParallel) }
func TestAlone(t *testing.T)    { limit = 4 }
func TestShadow(t *testing.T)   { t.Parallel(); limit := 1; limit = 2 }
`
	file, err := parser.ParseFile(token.NewFileSet(), "p_test.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	got := swappedGlobals(file, globalVariables([]*ast.File{file}))
	want := []string{
		"TestParallel assigns newStore", "TestParallel assigns http.DefaultClient", "TestParent assigns limit",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func globalVariables(files []*ast.File) map[string]bool {
	names := map[string]bool{}
	for _, file := range files {
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.VAR {
				for _, spec := range group.Specs {
					for _, name := range spec.(*ast.ValueSpec).Names {
						names[name.Name] = name.Name != "_"
					}
				}
			}
		}
	}
	return names
}

// swappedGlobals lists the assignments to package-level variables in functions that call t.Parallel or t.Run.
func swappedGlobals(file *ast.File, globals map[string]bool) (swaps []string) {
	imported := map[string]bool{}
	for _, spec := range file.Imports {
		imported[path.Base(strings.Trim(spec.Path.Value, `"`))] = true
	}
	for _, decl := range file.Decls {
		function, ok := decl.(*ast.FuncDecl)
		if !ok || !startsParallelWork(function) {
			continue
		}
		isOutside := func(name *ast.Ident) bool {
			return name.Obj == nil || name.Obj.Pos() < function.Pos() || name.Obj.Pos() > function.End()
		}
		for node := range ast.Preorder(function) {
			assignment, ok := node.(*ast.AssignStmt)
			if !ok || assignment.Tok != token.ASSIGN {
				continue
			}
			for _, target := range assignment.Lhs {
				switch target := target.(type) {
				case *ast.Ident:
					if globals[target.Name] && isOutside(target) {
						swaps = append(swaps, function.Name.Name+" assigns "+target.Name)
					}
				case *ast.SelectorExpr:
					owner, ok := target.X.(*ast.Ident)
					if ok && (imported[owner.Name] || globals[owner.Name]) && isOutside(owner) {
						swaps = append(swaps, function.Name.Name+" assigns "+owner.Name+"."+target.Sel.Name)
					}
				}
			}
		}
	}
	return swaps
}

func startsParallelWork(function *ast.FuncDecl) bool {
	for node := range ast.Preorder(function) {
		selector, ok := node.(*ast.SelectorExpr)
		if owner, isName := selectorPackage(selector, ok); isName && owner == "t" &&
			(selector.Sel.Name == "Parallel" || selector.Sel.Name == "Run") {
			return true
		}
	}
	return false
}
