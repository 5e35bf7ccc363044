package lint

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	// declaresRecords matches the type or value of a table or a setting, and declaresBucket the name of a bucket.
	declaresRecords = regexp.MustCompile(`^(db\.(Table|Setting|Outbox)\[|db\.RawSetting\(|[a-z]+Table\[)`)
	declaresBucket  = regexp.MustCompile(`^(catalog\.SystemBucket|store\.ServicePrefix) \+`)
	storesData      = regexp.MustCompile(`db\.(Table|Setting)\[|db\.SystemPartition\(|\.(System|Service)Bucket\(ctx`)
)

// notStored are the constants whose names only look like those of stored documents.
const notStored = "store/access.identityDocument migrate/buckets.noDocument store.ServicePrefix"

// storedThing is a table, a setting, a document or a bucket.
type storedThing struct {
	pkg, name string
	document  string // its stored name, which several packages may have a constant for
}

func storedThings(f goFile) (all []storedThing) {
	for _, decl := range f.syntax.Decls {
		ast.Inspect(decl, func(n ast.Node) bool {
			spec, isValue := n.(*ast.ValueSpec)
			if !isValue {
				_, isFunc := n.(*ast.FuncDecl)
				return !isFunc
			}
			for i, name := range spec.Names {
				definition := spec.Type
				if i < len(spec.Values) {
					definition = spec.Values[i]
				}
				if definition == nil {
					continue
				}
				thing, text := storedThing{pkg: packageOf(f), name: name.Name}, types.ExprString(definition)
				if strings.HasSuffix(strings.ToLower(name.Name), "document") && spec.Type == nil {
					thing.document = stringIn(definition)
				}
				if thing.document != "" || declaresRecords.MatchString(text) || declaresBucket.MatchString(text) {
					all = append(all, thing)
				}
			}
			return false
		})
	}
	return all
}

// namesInKinds collects what the files kinds.go use: "PATH.NAME" in their own package, "BASE.NAME" in another one, and
// string literals.
func namesInKinds(files []goFile) map[string]bool {
	used := map[string]bool{}
	for _, f := range files {
		if path.Base(f.path) != "kinds.go" {
			continue
		}
		used[packageOf(f)+"/"] = true
		var visit func(n ast.Node) bool
		visit = func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec: // a definition is no use
				for _, value := range n.Values {
					ast.Inspect(value, visit)
				}
				return false
			case *ast.SelectorExpr:
				used[types.ExprString(n)] = true
			case *ast.Ident:
				used[packageOf(f)+"."+n.Name] = true
			case *ast.BasicLit:
				used[n.Value] = true
			}
			return true
		}
		ast.Inspect(f.syntax, visit)
	}
	return used
}

func unownedThings(files []goFile) (unowned []string) {
	used := namesInKinds(files)
	var things []storedThing
	for _, f := range files {
		if pkg := packageOf(f); !f.isTest() && !forTests(pkg) && !f.generated {
			things = append(things, storedThings(f)...)
			if storesData.Match(f.text) && !used[pkg+"/"] && !under(pkg, "store") {
				unowned = append(unowned, "what "+f.path+" stores")
			}
		}
	}
	isUsed := func(t storedThing) bool { return used[t.pkg+"."+t.name] || used[path.Base(t.pkg)+"."+t.name] }
	for _, t := range things {
		owned := isUsed(t) || t.document != "" && (used[strconv.Quote(t.document)] ||
			slices.ContainsFunc(things, func(same storedThing) bool { return same.document == t.document && isUsed(same) }))
		if name := t.pkg + "." + t.name; !owned && !slices.Contains(strings.Fields(notStored), name) {
			unowned = append(unowned, name)
		}
	}
	return unowned
}

func TestAKindOwnsEverythingThatIsStored(t *testing.T) {
	for _, name := range unownedThings(goFiles(t)) {
		t.Errorf("no kind owns %s <- please declare it in kinds.go: see docs/develop/adding-a-service.md", name)
	}
}

func TestAThingWithoutAKindIsFound(t *testing.T) {
	parse := func(name, text string) goFile {
		syntax, err := parser.ParseFile(token.NewFileSet(), name, "package van\n"+text, 0)
		if err != nil {
			t.Fatal(err)
		}
		return goFile{path: "internal/van/" + name, text: []byte(text), syntax: syntax}
	}
	got := unownedThings([]goFile{
		parse("van.go", `var owned, rows = db.Table[int]{}, db.Table[int]{}
			var bare db.Table[int]
			const bucket, vanDocument = catalog.SystemBucket + "van", "van"`),
		parse("kinds.go", `var rules = db.RawSetting("van/"); func Kinds() { use(owned) }`),
	})
	if want := "van.rows van.bare van.bucket van.vanDocument van.rules"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestTheNodeListsAllKinds(t *testing.T) {
	declaration := regexp.MustCompile(`(?m)^func (\(.*\) )?Kinds\(.*userdata\.Kinds \{`)
	declared, listed := 0, 0
	for _, f := range goFiles(t) {
		if f.path == "internal/node/kinds.go" {
			listed = bytes.Count(f.text, []byte(".Kinds("))
		} else if !f.isTest() && !forTests(packageOf(f)) {
			declared += len(declaration.FindAll(f.text, -1))
		}
	}
	if declared != listed {
		t.Errorf("%d packages declare kinds, and internal/node/kinds.go lists %d", declared, listed)
	}
}

// The store, and what is below it, cannot import the data layer.
func TestServicesWriteSettingsThroughDB(t *testing.T) {
	for _, f := range goFiles(t) {
		if pkg := packageOf(f); f.isTest() || forTests(pkg) || under(pkg, "store") || under(pkg, "cluster") {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			call, isCall := n.(*ast.CallExpr)
			literal, isLiteral := n.(*ast.CompositeLit)
			if isCall && len(call.Args) == 2 && strings.HasSuffix(types.ExprString(call.Fun), ".SetSetting") ||
				isLiteral && len(literal.Elts) > 0 && types.ExprString(literal.Type) == "catalog.SettingChange" {
				t.Errorf("%s writes a setting by itself <- please use a db.Setting that a kind owns", f.path)
			}
			return true
		})
	}
}
