package lint

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"go/ast"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"grange/internal/lib/format"
)

var addFields = flag.Bool("add-fields", false, "list new fields in docs/formats/fields.txt under the current format")

const (
	fieldsFile = "docs/formats/fields.txt"
	// releasedFormat is that of the last release, and releasedFields the digest of its lines in fieldsFile.
	releasedFormat = format.Five
	releasedFields = "36378b28168b4938"
)

// isStoring reports whether a package may keep its types in the catalog, a bucket, a backup or the data directory, or
// send them to other nodes. Frontends keep nothing, but for the keys and grants of two.
func isStoring(pkg string) bool {
	if pkg == "identity/oidc" || pkg == "files/sftp" {
		return true
	}
	floor, _ := standing(pkg)
	if forTests(pkg) || floor < 0 || under(pkg, "ops/bench") || under(pkg, "ops/inspect") {
		return false
	}
	return !slices.Contains([]string{"commands", "settings", "frontends", "what frontends share"}, house[floor].name)
}

// encodedFields lists the protobuf numbers or JSON names of a struct's fields; nil if it has no such tags.
func encodedFields(s *ast.StructType) (names []string) {
	tagged := false
	for _, f := range s.Fields.List {
		var tag reflect.StructTag
		if f.Tag != nil {
			tag = reflect.StructTag(stringIn(f.Tag))
		}
		name, _, _ := strings.Cut(tag.Get("json"), ",")
		if parts := strings.Split(tag.Get("protobuf"), ","); len(parts) > 1 {
			name = parts[1]
		}
		tagged = tagged || name != ""
		for _, ident := range f.Names {
			switch {
			case name == "-" || !ident.IsExported():
			case name == "":
				names = append(names, ident.Name)
			default:
				names = append(names, name)
			}
		}
	}
	if !tagged {
		return nil
	}
	return names
}

// storedFields lists the encoded fields of the product by their type, as in "people.Person".
func storedFields(t *testing.T) map[string][]string {
	fields := map[string][]string{}
	for _, f := range goFiles(t) {
		pkg := strings.TrimPrefix(path.Dir(f.path), "internal/")
		if f.isTest() || !isStoring(pkg) {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok {
				if s, ok := spec.Type.(*ast.StructType); ok {
					name := pkg + "." + spec.Name.Name
					fields[name] = append(fields[name], encodedFields(s)...)
				}
			}
			return true
		})
	}
	return fields
}

// An older program ignores a field that it does not know, and drops it when it writes the record again. So even an
// optional field may be written only when the cluster has the format that came with it.
func TestEveryStoredFieldHasItsFormat(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, fieldsFile))
	if err != nil {
		t.Fatal(err)
	}
	listed, released := map[string][]string{}, sha256.New()
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		number, err := strconv.ParseUint(words[0], 10, 32)
		if err != nil || uint32(number) > format.Current || len(words) < 3 {
			t.Fatalf("%s: %q is not a format, a type and its fields", fieldsFile, line)
		}
		if uint32(number) <= releasedFormat {
			fmt.Fprintln(released, words)
		}
		listed[words[1]] = append(listed[words[1]], words[2:]...)
	}
	if digest := fmt.Sprintf("%.8x", released.Sum(nil)); digest != releasedFields {
		t.Errorf("%s: the fields of a released format have changed (digest %s): new ones need a new format",
			fieldsFile, digest)
	}
	fields, missing := storedFields(t), ""
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		unlisted := slices.DeleteFunc(fields[name], func(f string) bool { return slices.Contains(listed[name], f) })
		if len(unlisted) > 0 {
			missing += fmt.Sprintln(format.Current, name, strings.Join(unlisted, " "))
		}
	}
	switch {
	case missing == "":
	case *addFields:
		if err := os.WriteFile(filepath.Join(root, fieldsFile), append(text, missing...), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("these fields have no format:\n%sMake sure that none is stored before the cluster has that format "+
			"(catalog.Client.Allow), then run: go test ./internal/lint -run StoredField -add-fields", missing)
	}
}
