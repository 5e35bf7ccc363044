package k2v

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"unicode/utf8"
)

// decode reads the document that a request brings.
func (c *call) decode(into any) error {
	if !utf8.Valid(c.body) {
		return refuse(InvalidUTF8, "The body is not in UTF-8.")
	}
	return badJSON(json.Unmarshal(c.body, into))
}

// decodeList reads a document that is a list. It is read one by one, so that a short text cannot make much of itself.
func decodeList[T any](c *call, most int) (all []T, err error) {
	if !utf8.Valid(c.body) {
		return nil, refuse(InvalidUTF8, "The body is not in UTF-8.")
	}
	d := json.NewDecoder(bytes.NewReader(c.body))
	if begin, err := d.Token(); err != nil || begin != json.Delim('[') {
		return nil, refuse(InvalidRequest, "The body is not the JSON list that this call takes.")
	}
	for d.More() {
		if len(all) == most {
			return nil, refuse(InvalidRequest, "A batch has at most %d entries.", most)
		}
		var one T
		if err := d.Decode(&one); err != nil {
			return nil, badJSON(err)
		}
		all = append(all, one)
	}
	if _, err := d.Token(); err != nil {
		return nil, badJSON(err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, refuse(InvalidRequest, "There is something behind the list of the body.")
	}
	return all, nil
}

// badJSON is what a client hears of a text that is no JSON, or another one than it should be.
func badJSON(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return refuse(InvalidRequest, "The field %s cannot be a %s.", wrong.Field, wrong.Value)
	}
	if err != nil {
		return &Error{InvalidRequest, "The body is not the JSON that this call takes.", err}
	}
	return nil
}
