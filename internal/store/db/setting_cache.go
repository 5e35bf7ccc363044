package db

import (
	"fmt"
	"net/netip"
	"reflect"
	"time"

	"grange/internal/cluster/catalog"
)

// cachedSetting is a setting in the catalog's cache. Copying a value costs a tenth of decoding its JSON, and one mail
// delivery reads its recipient's record seven times.
type cachedSetting[T any] struct {
	raw   rawRow
	value *T // nil if the setting is missing or unreadable, or if deepCopy refuses it
}

func newCachedSetting[T any](stored *catalog.Setting) *cachedSetting[T] {
	if stored == nil {
		return &cachedSetting[T]{}
	}
	c := &cachedSetting[T]{raw: rawSetting(*stored)}
	if value, err := Decode[T](c.raw.data, c.raw.key); err == nil {
		c.value = deepCopy(value)
	}
	return c
}

// getCachedRow is GetRow for the default codec. Each caller gets a value of its own, which it may change.
func (s Setting[T]) getCachedRow(v catalog.View, key string) (Row[T], error) {
	c, err := catalog.DecodedSetting(v, s.Prefix+key, newCachedSetting[T])
	if err != nil {
		return Row[T]{}, fmt.Errorf("read setting %s: %w", s.Prefix+key, err)
	}
	if c.value == nil {
		return s.table().decode(c.raw)
	}
	return Row[T]{key, deepCopy(c.value), c.raw.revision}, nil
}

// deepCopy returns a copy of a value decoded from JSON that shares nothing mutable with it. It returns nil if the value
// has an unexported field that is set, as a custom unmarshaller may leave, unless its type is known to be immutable.
func deepCopy[T any](value *T) *T {
	copied := *value
	if !detach(reflect.ValueOf(&copied).Elem()) {
		return nil
	}
	return &copied
}

// detach replaces all that an addressable value refers to by copies, and reports whether that was possible.
func detach(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Struct:
		return detachFields(v)
	case reflect.Array:
		return detachElements(v)
	case reflect.Slice:
		if v.IsNil() {
			return true
		}
		copied := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(copied, v)
		v.Set(copied)
		return detachElements(v)
	case reflect.Pointer:
		if v.IsNil() {
			return true
		}
		copied, ok := detachedCopy(v.Elem())
		v.Set(copied.Addr())
		return ok
	case reflect.Map:
		return v.IsNil() || detachMap(v)
	case reflect.Interface, reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return v.IsZero()
	default:
		return true
	}
}

func detachedCopy(v reflect.Value) (reflect.Value, bool) {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied, detach(copied)
}

func detachFields(v reflect.Value) bool {
	switch v.Type() {
	case reflect.TypeFor[time.Time](), reflect.TypeFor[netip.Addr](), reflect.TypeFor[netip.Prefix]():
		return true
	}
	for i := range v.NumField() { //nolint:modernize // Fields also builds each StructField, which is slow
		field := v.Field(i)
		if !field.IsZero() && (!field.CanSet() || !detach(field)) {
			return false
		}
	}
	return true
}

func detachElements(v reflect.Value) bool {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		return true
	}
	for i := range v.Len() {
		if !detach(v.Index(i)) {
			return false
		}
	}
	return true
}

func detachMap(v reflect.Value) bool {
	copied := reflect.MakeMapWithSize(v.Type(), v.Len())
	for key, element := range v.Seq2() {
		element, ok := detachedCopy(element)
		if !ok {
			return false
		}
		copied.SetMapIndex(key, element)
	}
	v.Set(copied)
	return true
}
