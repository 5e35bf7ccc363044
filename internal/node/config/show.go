package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// WriteTOML writes the configuration as a file that [Load] reads back to the same.
func (c Config) WriteTOML() []byte { return c.writeTOML(func(Setting) string { return "" }) }

// WriteTOMLWithOrigins is WriteTOML with a comment above each value that is not a default.
func (l *Loaded) WriteTOMLWithOrigins() []byte {
	return l.writeTOML(func(s Setting) string {
		origin := l.Origin(s.Path)
		if origin == FromDefault {
			return ""
		}
		if stored, ok := l.Cluster.Values[s.Path]; ok && origin.Local() && stored != l.Text(s) {
			return fmt.Sprintf("# from the %s; the cluster has %s\n", origin, tomlString(Masked(s.Path, stored)))
		}
		return fmt.Sprintf("# from the %s\n", origin)
	})
}

func (c Config) writeTOML(comment func(Setting) string) []byte {
	var b bytes.Buffer
	section := ""
	for _, s := range Settings() {
		if s.Section() != section {
			section = s.Section()
			fmt.Fprintf(&b, "\n[%s]\n", section)
		}
		value := reflect.ValueOf(c).FieldByIndex(s.Field.Index).Interface()
		b.WriteString(comment(s))
		fmt.Fprintf(&b, "%s = %s\n", s.Path[strings.Index(s.Path, ".")+1:], tomlValue(value))
	}
	return b.Bytes()
}

// MarshalJSON writes the settings by their names without sections, sizes and durations in their text forms.
func (c Config) MarshalJSON() ([]byte, error) {
	m := map[string]any{}
	for _, s := range Settings() {
		value := reflect.ValueOf(c).FieldByIndex(s.Field.Index).Interface()
		switch x := value.(type) {
		case time.Duration:
			value = x.String()
		case []string:
			value = append([]string{}, x...)
		case []BlockDir:
			value = append([]BlockDir{}, x...)
		}
		m[s.Name] = value
	}
	return json.Marshal(m)
}

func tomlValue(value any) string {
	switch x := value.(type) {
	case string:
		return tomlString(x)
	case bool:
		return strconv.FormatBool(x)
	case float64:
		return strconv.FormatFloat(x, 'f', -1, 64)
	case []string:
		items := make([]string, len(x))
		for i, s := range x {
			items[i] = tomlString(s)
		}
		return "[" + strings.Join(items, ", ") + "]"
	case []BlockDir:
		items := make([]string, len(x))
		for i, d := range x {
			items[i] = fmt.Sprintf("{path = %s, capacity = %s}", tomlString(d.Path), tomlString(d.Capacity.String()))
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	return tomlString(fmt.Sprint(value))
}

// tomlString quotes s: TOML's basic strings are JSON's without the escape of the slash, and with DEL escaped.
func tomlString(s string) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // a string always encodes
	return strings.ReplaceAll(strings.TrimSuffix(b.String(), "\n"), "\x7f", `\u007f`)
}
