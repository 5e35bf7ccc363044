package admin

import (
	"net/http"
	"reflect"
	"strings"

	"grange/internal/store/access"
)

// openAPI is the OpenAPI 3.1 description of the API. It is made from the table of routes and the types that the
// handlers use, so that it cannot say something else than they do.
func (s *Server) openAPI(*http.Request) (any, error) { return s.describe(), nil }

type object = map[string]any

func (s *Server) describe() object {
	types := []reflect.Type{reflect.TypeFor[Error]()}
	for _, rt := range s.routes() {
		for _, body := range []any{rt.request, rt.response} {
			if body != nil {
				types = append(types, reflect.TypeOf(body))
			}
		}
	}
	schemas := newSchemaSet(types)
	schemas.of(reflect.TypeFor[Error]())
	paths := object{}
	for _, rt := range s.routes() {
		if paths[rt.path] == nil {
			paths[rt.path] = object{}
		}
		paths[rt.path].(object)[strings.ToLower(rt.method)] = rt.operation(schemas)
	}
	return object{
		"openapi": "3.1.0",
		"info":    object{"title": "Grange admin API", "version": "1"},
		"paths":   paths,
		"components": object{
			"schemas":         schemas.schemas,
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}},
		},
	}
}

func (rt route) operation(schemas *schemaSet) object {
	op := object{"summary": rt.summary, "x-action": string(rt.action)}
	if rt.action != access.AdminReadHealth {
		op["security"] = []any{object{"token": []any{}}}
	}
	if params := rt.parameters(); len(params) > 0 {
		op["parameters"] = params
	}
	if rt.request != nil {
		op["requestBody"] = object{"required": true, "content": jsonContent(reflect.TypeOf(rt.request), schemas)}
	}
	responses := object{"default": object{
		"description": "A failure.",
		"content":     object{"application/json": object{"schema": reference("Error")}},
	}}
	switch {
	case rt.response != nil:
		responses["200"] = object{"description": "Done.", "content": jsonContent(reflect.TypeOf(rt.response), schemas)}
	case rt.raw != nil:
		responses["200"] = object{"description": "Done."}
	default:
		responses["204"] = object{"description": "Done."}
	}
	op["responses"] = responses
	return op
}

func (rt route) parameters() []any {
	var params []any
	for rest := rt.path; ; {
		_, after, ok := strings.Cut(rest, "{")
		if !ok {
			break
		}
		name, tail, _ := strings.Cut(after, "}")
		params = append(params, object{"name": name, "in": "path", "required": true, "schema": object{"type": "string"}})
		rest = tail
	}
	for _, name := range rt.query {
		params = append(params, object{"name": name, "in": "query", "schema": object{"type": "string"}})
	}
	return params
}

func jsonContent(t reflect.Type, schemas *schemaSet) object {
	return object{"application/json": object{"schema": schemas.of(t)}}
}

func reference(name string) object { return object{"$ref": "#/components/schemas/" + name} }
