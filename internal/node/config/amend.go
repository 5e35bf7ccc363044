package config

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/knadh/koanf/parsers/toml/v2"
	"github.com/knadh/koanf/v2"
)

// Change is a setting that a file is to have, by its path, such as "web.domain", with its value as TOML has it. An
// empty Value removes the setting.
type Change struct{ Path, Value string }

// ChangeTo is the change that gives a setting a value in the form of [Config.Text].
func ChangeTo(s Setting, text string) (Change, error) {
	var c Config
	if err := c.setText(s, text); err != nil {
		return Change{}, err
	}
	return Change{s.Path, tomlValue(c.field(s).Interface())}, nil
}

// split returns the section, which is empty at the top of the file, and the key in it.
func (c Change) split() (section, key string) {
	if section, key, ok := strings.Cut(c.Path, "."); ok {
		return section, key
	}
	return "", c.Path
}

// Amend gives the text of a settings file with some settings changed; all else in it stays as somebody wrote it. The
// error says what to change by hand.
func Amend(text []byte, changes []Change) ([]byte, error) {
	lines := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	if len(bytes.TrimSpace(text)) == 0 {
		lines = nil
	}
	for _, c := range changes {
		section, key := c.split()
		old := regexp.MustCompile(`^\s*` + regexp.QuoteMeta(key) + `\s*=`)
		if c.Value == "" {
			lines = remove(lines, section, old)
		} else {
			lines = amend(lines, section, key+" = "+c.Value, old)
		}
	}
	out := []byte(strings.Join(lines, "\n") + "\n")
	ko := koanf.New(".")
	if err := ko.Load(rawText(out), toml.Parser()); err != nil {
		return nil, fmt.Errorf("config: write these lines into the file by hand, since it has them in another form: %v",
			changes)
	}
	return out, nil
}

// String is how the change stands in a file.
func (c Change) String() string {
	section, key := c.split()
	if section == "" {
		return key + " = " + c.Value
	}
	return "[" + section + "] " + key + " = " + c.Value
}

// rawText is a koanf.Provider of what is in memory.
type rawText []byte

// ReadBytes implements koanf.Provider.
func (r rawText) ReadBytes() ([]byte, error) { return r, nil }

// Read implements koanf.Provider.
func (rawText) Read() (map[string]any, error) { panic("config: text is read as bytes") }

var header = regexp.MustCompile(`^\s*\[\s*([^\[\]]+?)\s*\]`)

// amend puts a line into a section: in the place of the one that is there, else first in it, else in a new section.
func amend(lines []string, section, line string, old *regexp.Regexp) []string {
	now, begins := "", -1
	for i, l := range lines {
		if m := header.FindStringSubmatch(l); m != nil {
			if now = m[1]; now == section {
				begins = i
			}
			continue
		}
		if now == section && old.MatchString(l) {
			lines[i] = line
			return lines
		}
	}
	if section == "" {
		return slices.Insert(lines, 0, line)
	}
	if begins < 0 {
		if len(lines) > 0 {
			lines = append(lines, "")
		}
		return append(lines, "["+section+"]", line)
	}
	return append(lines[:begins+1], append([]string{line}, lines[begins+1:]...)...)
}

// remove takes the line of a setting out of its section.
func remove(lines []string, section string, old *regexp.Regexp) []string {
	now := ""
	for i, l := range lines {
		if m := header.FindStringSubmatch(l); m != nil {
			now = m[1]
		} else if now == section && old.MatchString(l) {
			return slices.Delete(lines, i, i+1)
		}
	}
	return lines
}
