package admin

import (
	"reflect"
	"strings"

	"grange/internal/store/access"
)

type object = map[string]any

// OpenAPI is the OpenAPI 3.1 document of the API, built from the declared operations and their Go types.
func OpenAPI() map[string]any {
	types := []reflect.Type{reflect.TypeFor[Error]()}
	for _, e := range Endpoints() {
		for _, body := range []reflect.Type{e.Request, e.Response} {
			if body != nil {
				types = append(types, body)
			}
		}
	}
	schemas := newSchemaSet(types)
	schemas.of(reflect.TypeFor[Error]())
	paths := object{}
	for _, e := range Endpoints() {
		if paths[e.Path] == nil {
			paths[e.Path] = object{}
		}
		paths[e.Path].(object)[strings.ToLower(e.Method)] = e.describe(schemas)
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

// describe builds the endpoint's OpenAPI operation object.
func (e *Endpoint) describe(schemas *schemaSet) object {
	op := object{"summary": e.Summary, "x-action": string(e.Permission)}
	if e.Permission != access.AdminReadHealth {
		op["security"] = []any{object{"token": []any{}}}
	}
	params := e.describeParams()
	if len(params) > 0 {
		op["parameters"] = params
	}
	if e.Request != nil {
		op["requestBody"] = object{"required": true, "content": jsonContent(e.Request, schemas)}
	}
	responses := object{"default": object{
		"description": "Error.",
		"content":     object{"application/json": object{"schema": reference("Error")}},
	}}
	switch {
	case e.Response != nil:
		responses["200"] = object{"description": "Success.", "content": jsonContent(e.Response, schemas)}
	case e.RawResponse:
		responses["200"] = object{"description": "Success."}
	default:
		responses["204"] = object{"description": "Success."}
	}
	op["responses"] = responses
	return op
}

func (e *Endpoint) describeParams() (params []any) {
	for _, name := range e.PathParams() {
		params = append(params, object{"name": name, "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for _, name := range e.Query {
		params = append(params, object{"name": name, "in": "query", "schema": object{"type": "string"}})
	}
	return params
}

func jsonContent(t reflect.Type, schemas *schemaSet) object {
	return object{"application/json": object{"schema": schemas.of(t)}}
}

func reference(name string) object { return object{"$ref": "#/components/schemas/" + name} }
