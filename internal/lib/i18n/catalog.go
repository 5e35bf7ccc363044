// Package i18n loads the program's translations, which are gettext PO files in locales/LANGUAGE/DOMAIN.po, and
// formats their messages.
//
// The files are monolingual: msgid is a key, and English is a translation like the others. In a text, {1} stands for
// the first argument, and {1:zones} for the message "count.zones" of that argument. The msgid_plural of a message
// with plural forms names the argument that selects the form, such as "{2}".
//
// A Catalog never changes and is safe for concurrent use.
package i18n

import (
	"embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/leonelquinteros/gotext"
	"github.com/leonelquinteros/gotext/plurals"
)

//go:embed locales
var locales embed.FS

// Domain names one PO file of each language.
type Domain string

// The domains are separate so that the command line does not load the console's texts.
const (
	Console Domain = "console" // the web console
	Phrases Domain = "phrases" // health checks, alerts, errors and generated mail
)

// Catalog holds the messages of one language by key.
type Catalog struct {
	messages   map[string]Message
	pluralRule plurals.Expression
}

// Message is one entry of a catalog.
type Message struct {
	Forms    []string // one text, or the plural forms in the order of the language's rule
	CountArg int      // the argument that selects the plural form, from 1; 0 without plural forms
}

// Languages returns the codes of all languages, English first.
func Languages() []string {
	codes := []string{"en"}
	dirs, _ := locales.ReadDir("locales") // embedded, so it cannot fail
	for _, dir := range dirs {
		if dir.Name() != "en" {
			codes = append(codes, dir.Name())
		}
	}
	return codes
}

// MustLoad parses the embedded files of one of Languages. It panics if a file is missing or malformed.
func MustLoad(language string, domains ...Domain) *Catalog {
	var files [][]byte
	for _, domain := range domains {
		file, err := locales.ReadFile("locales/" + language + "/" + string(domain) + ".po")
		if err != nil {
			panic(err)
		}
		files = append(files, file)
	}
	catalog, err := Parse(files...)
	if err != nil {
		panic(fmt.Errorf("load language %s: %w", language, err))
	}
	return catalog
}

// Parse merges PO files of one language. Only the texts are kept: gotext's own catalog needs a map for each message.
func Parse(files ...[]byte) (*Catalog, error) {
	c := &Catalog{messages: map[string]Message{}}
	for _, file := range files {
		po := gotext.NewPo()
		po.Parse(file)
		_, rule, ok := strings.Cut(po.PluralForms, "plural=")
		if !ok {
			return nil, fmt.Errorf("header Plural-Forms %q has no rule", po.PluralForms)
		}
		var err error
		c.pluralRule, err = plurals.Compile(strings.TrimRight(rule, "; "))
		if err != nil {
			return nil, fmt.Errorf("compile plural rule %q: %w", rule, err)
		}
		for key, entry := range po.GetDomain().GetTranslations() {
			if key == "" || entry.Trs[0] == "" { // the header, or not translated
				continue
			}
			c.messages[strings.Clone(key)], err = newMessage(entry)
			if err != nil {
				return nil, fmt.Errorf("message %q: %w", key, err)
			}
		}
	}
	return c, nil
}

// newMessage copies the texts of an entry, so that they do not keep the whole file in memory.
func newMessage(entry *gotext.Translation) (Message, error) {
	m := Message{Forms: make([]string, len(entry.Trs))}
	for i := range m.Forms {
		m.Forms[i] = strings.Clone(entry.Trs[i])
	}
	if entry.PluralID != "" {
		if _, err := fmt.Sscanf(entry.PluralID, "{%d}", &m.CountArg); err != nil || m.CountArg < 1 {
			return m, fmt.Errorf("msgid_plural %q names no argument", entry.PluralID)
		}
	}
	return m, nil
}

// Keys returns the keys of all messages, sorted.
func (c *Catalog) Keys() []string { return slices.Sorted(maps.Keys(c.messages)) }

// Lookup returns the message with a key. The caller must not change its forms.
func (c *Catalog) Lookup(key string) (Message, bool) {
	m, ok := c.messages[key]
	return m, ok
}

// Has reports whether the catalog has a message with the key.
func (c *Catalog) Has(key string) bool {
	_, ok := c.messages[key]
	return ok
}

// Text returns a message that takes no arguments, or "" if the key is unknown.
func (c *Catalog) Text(key string) string {
	text, _ := c.Format(key)
	return text
}

// Rewrite returns a catalog in which each text has gone through a function. Unchanged texts are shared.
func (c *Catalog) Rewrite(rewrite func(string) string) *Catalog {
	out := &Catalog{messages: make(map[string]Message, len(c.messages)), pluralRule: c.pluralRule}
	for key, m := range c.messages {
		m.Forms = slices.Clone(m.Forms)
		for i, form := range m.Forms {
			m.Forms[i] = rewrite(form)
		}
		out.messages[key] = m
	}
	return out
}
