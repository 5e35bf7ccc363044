package config

import (
	"reflect"
	"strings"
)

// Setting is a field of [Config] with its names. For the tag "arg", see [Setting.Placeholder].
type Setting struct {
	Field reflect.StructField
	// Path is where the file has it, "s3.listen": listen in the section [s3]. It is the tag "koanf".
	Path string
	// Name is the one for everything that has no sections: s3_listen for GRANGE_S3_LISTEN and --s3-listen. It is the tag
	// "name", or else the path with an underscore. Files had it too, before they had sections.
	Name string
}

// Section is that of the file; empty: above all sections.
func (s Setting) Section() string {
	section, _, ok := strings.Cut(s.Path, ".")
	if !ok {
		return ""
	}
	return section
}

// Settings are all that there are, in the order of the fields.
func Settings() []Setting {
	var all []Setting
	for f := range reflect.TypeFor[Config]().Fields() {
		s := Setting{Field: f, Path: f.Tag.Get("koanf"), Name: f.Tag.Get("name")}
		if s.Name == "" {
			s.Name = strings.ReplaceAll(s.Path, ".", "_")
		}
		all = append(all, s)
	}
	return all
}

// byName are the paths of the settings by their names, and the names.
func byName() (paths map[string]string, names []string) {
	paths = map[string]string{}
	for _, s := range Settings() {
		paths[s.Name] = s.Path
		names = append(names, s.Name)
	}
	return paths, names
}
