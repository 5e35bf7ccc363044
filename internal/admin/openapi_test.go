package admin

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// description is the OpenAPI document as a client reads it.
type description struct {
	Paths map[string]map[string]struct {
		Parameters  []struct{ Name, In string }
		RequestBody struct{ Content describedContent }
		Responses   map[string]struct{ Content describedContent }
	}
	Components struct{ Schemas map[string]*describedSchema }
}

type describedContent map[string]struct{ Schema *describedSchema }

type describedSchema struct {
	Ref                  string `json:"$ref"`
	Type                 any    // a name, or a list of names
	AnyOf                []*describedSchema
	Items                *describedSchema
	Properties           map[string]*describedSchema
	AdditionalProperties *describedSchema
	Required             []string
}

func readDescription(t *testing.T) (d description) {
	t.Helper()
	text, err := json.Marshal(OpenAPI())
	if err == nil {
		err = json.Unmarshal(text, &d)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// resolve follows references, and gives the schema, its type besides null, and whether it allows null.
func (d *description) resolve(s *describedSchema) (_ *describedSchema, kind string, nullable bool) {
	if len(s.AnyOf) > 0 {
		s, nullable = s.AnyOf[0], true
	}
	if s.Ref != "" {
		s = d.Components.Schemas[strings.TrimPrefix(s.Ref, "#/components/schemas/")]
	}
	switch types := s.Type.(type) {
	case string:
		return s, types, nullable
	case []any:
		return s, types[0].(string), true
	}
	return s, "any", true
}

// mismatches lists where a decoded JSON value does not fit a schema.
func (d *description) mismatches(value any, s *describedSchema, at string) (found []string) {
	s, kind, fits := d.resolve(s)
	switch value := value.(type) {
	case bool:
		fits = kind == "boolean"
	case string:
		fits = kind == "string"
	case float64:
		fits = kind == "number" || kind == "integer" && value == float64(int64(value))
	case []any:
		fits = kind == "array"
		if fits && len(value) > 0 {
			found = d.mismatches(value[0], s.Items, at+"[]")
		}
	case map[string]any:
		fits = kind == "object"
		for _, name := range s.Required {
			if _, ok := value[name]; !ok {
				found = append(found, at+"."+name+" is required and missing")
			}
		}
		for name, below := range value {
			switch {
			case s.Properties[name] != nil:
				found = append(found, d.mismatches(below, s.Properties[name], at+"."+name)...)
			case s.AdditionalProperties != nil:
				found = append(found, d.mismatches(below, s.AdditionalProperties, at+"."+name)...)
			case kind != "any":
				found = append(found, at+"."+name+" is not described")
			}
		}
	}
	if !fits && kind != "any" {
		found = append(found, at+" is no "+kind)
	}
	return found
}

// fill gives every part of a value, down to a depth, something that omitempty does not drop.
func fill(v reflect.Value, depth int) {
	switch kind := v.Kind(); {
	case depth == 0 || !v.CanSet() && kind != reflect.Struct || v.Type() == reflect.TypeFor[json.RawMessage]():
	case v.Type() == reflect.TypeFor[JSONObject]():
		v.Set(reflect.ValueOf(JSONObject{json.RawMessage(`{"a": 1}`)}))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, depth-1)
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), depth)
	case kind == reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		fill(element, depth)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), element)
	case kind == reflect.String:
		v.SetString("text")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(0.5)
	}
}

func TestTheDescriptionFitsWhatIsEncoded(t *testing.T) {
	d := readDescription(t)
	for _, e := range Endpoints() {
		op := d.Paths[e.Path][strings.ToLower(e.Method)]
		for _, body := range []struct {
			goType  reflect.Type
			content describedContent
		}{{e.Request, op.RequestBody.Content}, {e.Response, op.Responses["200"].Content}} {
			if body.goType == nil {
				continue
			}
			for depth := 1; depth < 10; depth++ { // what lies below the depth is empty
				v := reflect.New(body.goType)
				fill(v.Elem(), depth)
				var decoded any
				text, err := json.Marshal(v.Interface())
				if err == nil {
					err = json.Unmarshal(text, &decoded)
				}
				if err != nil {
					t.Fatal(err)
				}
				if found := d.mismatches(decoded, body.content["application/json"].Schema, ""); len(found) > 0 {
					t.Errorf("%s: %v: %q", e.Pattern(), body.goType, found)
					break
				}
			}
		}
	}
}

// addFields adds the leaves of a schema to fields, as "response.nodes[].id:string".
func (d *description) addFields(fields map[string]bool, s *describedSchema, at string, above []*describedSchema) {
	if s == nil {
		return
	}
	switch s, kind, _ := d.resolve(s); {
	case slices.Contains(above, s):
	case s.Items != nil:
		d.addFields(fields, s.Items, at+"[]", above)
	case s.Properties != nil:
		for name, below := range s.Properties {
			d.addFields(fields, below, at+"."+name, append(above, s))
		}
	default:
		fields[at+":"+kind] = true
	}
}

func TestReleasedRoutesAndFieldsStay(t *testing.T) {
	d := readDescription(t)
	released, err := os.ReadFile("testdata/released-api.txt")
	if err != nil {
		t.Fatal(err)
	}
	_, routes, _ := strings.Cut(string(released), "\n") // after the comment
	for line := range strings.Lines(routes) {
		words := strings.Fields(line)
		op, ok := d.Paths[words[1]][strings.ToLower(words[0])]
		if !ok {
			t.Errorf("%s %s is gone", words[0], words[1])
			continue
		}
		fields := map[string]bool{}
		for _, p := range op.Parameters {
			fields["?"+p.Name] = p.In == "query"
		}
		d.addFields(fields, op.RequestBody.Content["application/json"].Schema, "request", nil)
		d.addFields(fields, op.Responses["200"].Content["application/json"].Schema, "response", nil)
		if gone := slices.DeleteFunc(words[2:], func(field string) bool { return fields[field] }); len(gone) > 0 {
			t.Errorf("%s %s has lost %v; it has %v", words[0], words[1], gone, slices.Sorted(maps.Keys(fields)))
		}
	}
}
