package admin

import (
	"encoding"
	"encoding/json"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"
)

// schemaSet describes Go types in JSON Schema, by the rules with which encoding/json writes them.
type schemaSet struct {
	schemas object // components.schemas
	names   map[reflect.Type]string
}

// newSchemaSet prepares for the given types and all that they contain.
func newSchemaSet(types []reflect.Type) *schemaSet {
	s := &schemaSet{schemas: object{}, names: map[reflect.Type]string{}}
	for _, t := range types {
		s.collect(t)
	}
	// Structs of different packages may have one name. Those that are not the API's own then get their package as a
	// prefix.
	own := []string{reflect.TypeFor[Error]().PkgPath(), reflect.TypeFor[Status]().PkgPath()}
	uses := map[string]int{}
	for _, name := range s.names {
		uses[name]++
	}
	for t, name := range s.names {
		if uses[name] > 1 && !slices.Contains(own, t.PkgPath()) {
			pkg := path.Base(t.PkgPath())
			s.names[t] = strings.ToUpper(pkg[:1]) + pkg[1:] + name
		}
	}
	return s
}

func (s *schemaSet) collect(t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		s.collect(t.Elem())
	case reflect.Struct:
		if s.names[t] != "" || marshalsItself(t) != nil {
			return
		}
		if t.Name() != "" {
			s.names[t] = t.Name()
		}
		for _, f := range jsonFields(t) {
			s.collect(f.Type)
		}
	default:
	}
}

// marshalsItself is the schema of a type with a JSON or text form of its own; nil for all others.
func marshalsItself(t reflect.Type) object {
	switch pointer := reflect.PointerTo(t); {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[JSONObject]():
		return object{"type": "object", "additionalProperties": object{}}
	case pointer.Implements(reflect.TypeFor[json.Marshaler]()):
		return object{} // anything
	case pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return object{"type": "string"}
	}
	return nil
}

// of is the schema of a type. A named struct is described once, and referred to.
func (s *schemaSet) of(t reflect.Type) object {
	if schema := marshalsItself(t); schema != nil {
		return schema
	}
	switch t.Kind() {
	case reflect.Struct:
		name := s.names[t]
		if name == "" {
			return s.ofStruct(t)
		}
		if s.schemas[name] == nil {
			s.schemas[name] = object{} // before its fields, which may refer to it
			s.schemas[name] = s.ofStruct(t)
		}
		return reference(name)
	case reflect.Pointer:
		return s.of(t.Elem())
	case reflect.Slice, reflect.Array:
		if t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && marshalsItself(t.Elem()) == nil {
			return object{"type": "string", "format": "byte"} // base64
		}
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Float32, reflect.Float64:
		return object{"type": "number"}
	case reflect.Interface:
		return object{}
	default:
		return object{"type": "integer"}
	}
}

func (s *schemaSet) ofStruct(t reflect.Type) object {
	properties, required := object{}, []any{}
	for _, f := range jsonFields(t) {
		schema := s.of(f.Type)
		if _, options, _ := strings.Cut(f.Tag.Get("json"), ","); slices.Contains(strings.Split(options, ","), "string") {
			schema = object{"type": "string"} // a number too large for JavaScript
		}
		if kind := f.Type.Kind(); !f.optional && (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map) {
			schema = orNull(schema)
		}
		properties[f.Name] = schema
		if !f.optional {
			required = append(required, f.Name)
		}
	}
	schema := object{"type": "object", "properties": properties}
	if len(required) > 0 {
		schema["required"] = required
	}
	return schema
}

// orNull widens a schema for a Go value that may be nil.
func orNull(schema object) object {
	if name, ok := schema["type"].(string); ok {
		schema["type"] = []string{name, "null"}
		return schema
	}
	return object{"anyOf": []any{schema, object{"type": "null"}}}
}

// jsonField is a field of a struct under its name in JSON.
type jsonField struct {
	reflect.StructField
	optional bool
}

// jsonFields lists the fields that encoding/json writes. Those of an embedded struct count as the outer struct's own,
// unless that has a field of the same name.
func jsonFields(t reflect.Type) (fields []jsonField) {
	var promoted []jsonField
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		switch {
		case tag == "-":
		case f.Anonymous && name == "" && inner.Kind() == reflect.Struct:
			for _, below := range jsonFields(inner) {
				below.optional = below.optional || inner != f.Type
				promoted = append(promoted, below)
			}
		case f.IsExported():
			if name != "" {
				f.Name = name
			}
			fields = append(fields, jsonField{f, strings.Contains(options, "omit")})
		}
	}
	for _, f := range promoted {
		if !slices.ContainsFunc(fields, func(other jsonField) bool { return other.Name == f.Name }) {
			fields = append(fields, f)
		}
	}
	return fields
}
