package db

import (
	"encoding/json"
	"fmt"
)

// Codec converts between a value and its stored bytes. The key is the full item key or setting name, so that a sealing
// codec can bind the ciphertext to it. Encode must not return nil.
type Codec[T any] interface {
	Encode(key string, value *T) []byte
	Decode(key string, raw []byte) (*T, error)
}

// envelopeFormat is the version in every JSON envelope. A program refuses versions that it does not know.
const envelopeFormat = 1

type envelope[T any] struct {
	Format int `json:"format"`
	Record *T  `json:"record"`
}

// Encode returns the JSON envelope {"format":1,"record":…}. It panics if T cannot be marshalled, which is a bug.
func Encode[T any](value *T) []byte {
	raw, err := json.Marshal(envelope[T]{envelopeFormat, value})
	if err != nil {
		panic(fmt.Sprintf("db: encode %T: %v", value, err))
	}
	return raw
}

// Decode parses what Encode wrote. The name appears in errors.
func Decode[T any](raw []byte, name string) (*T, error) {
	var e envelope[T]
	if err := json.Unmarshal(raw, &e); err != nil {
		return nil, fmt.Errorf("decode %s: %w", name, err)
	}
	if e.Format != envelopeFormat || e.Record == nil {
		return nil, fmt.Errorf("decode %s: it has format %d, this program knows %d", name, e.Format, envelopeFormat)
	}
	return e.Record, nil
}

type envelopeCodec[T any] struct{}

func (envelopeCodec[T]) Encode(_ string, value *T) []byte { return Encode(value) }

func (envelopeCodec[T]) Decode(key string, raw []byte) (*T, error) { return Decode[T](raw, key) }

func codecOrDefault[T any](c Codec[T]) Codec[T] {
	if c == nil {
		return envelopeCodec[T]{}
	}
	return c
}

// Bytes is the Codec that stores a byte slice as it is.
type Bytes struct{}

// Encode implements Codec.
func (Bytes) Encode(_ string, value *[]byte) []byte { return append([]byte{}, *value...) }

// Decode implements Codec.
func (Bytes) Decode(_ string, raw []byte) (*[]byte, error) {
	value := append([]byte{}, raw...)
	return &value, nil
}

// PlainJSON is the Codec that stores JSON without an envelope, for types that carry their own version.
type PlainJSON[T any] struct{}

// Encode implements Codec. It panics if T cannot be marshalled, which is a bug.
func (PlainJSON[T]) Encode(key string, value *T) []byte {
	raw, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("db: encode %s: %v", key, err))
	}
	return raw
}

// Decode implements Codec.
func (PlainJSON[T]) Decode(key string, raw []byte) (*T, error) {
	value := new(T)
	if err := json.Unmarshal(raw, value); err != nil {
		return nil, fmt.Errorf("decode %s: %w", key, err)
	}
	return value, nil
}
