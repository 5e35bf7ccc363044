package imap

import (
	"crypto/sha256"
	"slices"
	"strings"
	"unique"

	"grange/internal/lib/lru"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

const (
	// structureOverheadBytes is about what an entry of the cache takes beside its texts.
	structureOverheadBytes = 200
	// maxCachedStructureBytes keeps one odd message from evicting many others.
	maxCachedStructureBytes = 16 << 10
)

// structureCache holds ENVELOPE, BODY and BODYSTRUCTURE as they are sent, because the last two cost reading, decrypting
// and parsing a whole message. Messages never change, so nothing is invalidated. The texts are private: they stay in
// memory only, and only while their reader has a connection.
type structureCache = lru.Cache[structureKey, structureTexts]

type structureKey struct {
	scope   unique.Handle[structureScope]
	message mailbox.MessageID
}

// structureScope is all that the texts depend on, beside the message.
type structureScope struct {
	person     string
	keys       [sha256.Size]byte
	owner      mailbox.Owner
	utf8, rev2 bool
}

// structureTexts are the values of the items; empty for one that was not asked for.
type structureTexts struct{ envelope, body, bodyStructure string }

func newStructureCache(bytes int64) *structureCache {
	return &structureCache{
		MaxCost: bytes,
		Cost:    func(_ structureKey, t structureTexts) int64 { return int64(t.size() + structureOverheadBytes) },
	}
}

func (t *structureTexts) size() int { return len(t.envelope) + len(t.body) + len(t.bodyStructure) }

// of is the text of an item; nil for an item that is not cached.
func (t *structureTexts) of(item *fetchItem) *string {
	switch {
	case item.section != nil:
		return nil
	case item.name == "ENVELOPE":
		return &t.envelope
	case item.name == "BODY":
		return &t.body
	case item.name == "BODYSTRUCTURE":
		return &t.bodyStructure
	}
	return nil
}

// answers tells whether the items can be written without opening the message.
func (t *structureTexts) answers(items fetchItems) bool {
	for i := range items {
		if text := t.of(&items[i]); items[i].source != fromEntry && (text == nil || *text == "") {
			return false
		}
	}
	return true
}

// structureLookup is the cache as one FETCH uses it.
type structureLookup struct {
	cache *structureCache
	scope unique.Handle[structureScope]
	items fetchItems
}

// lookUpStructures returns nil unless the items need the MIME tree, and nothing that the cache does not hold.
func (c *conn) lookUpStructures(items fetchItems) *structureLookup {
	full := structureTexts{"-", "-", "-"}
	if !full.answers(items) || !slices.ContainsFunc(items, func(i fetchItem) bool { return i.source == fromTree }) {
		return nil
	}
	return &structureLookup{cache: c.server.structures, items: items, scope: unique.Make(structureScope{
		person: c.login.Person.ID, keys: c.login.KeysID(), owner: c.selected.box.Owner, utf8: c.w.UTF8, rev2: c.rev2,
	})}
}

// get finds the texts of a message, if all that are wanted are there.
func (l *structureLookup) get(e *mailbox.Entry) (texts structureTexts, ok bool) {
	if l == nil {
		return texts, false
	}
	texts, _ = l.cache.Get(structureKey{l.scope, e.Message})
	return texts, texts.answers(l.items)
}

// add writes the texts that are missing, and keeps them. A message whose texts are too large is left to writeFetch.
func (l *structureLookup) add(f *fetched) {
	if l == nil {
		return
	}
	scope := l.scope.Value()
	for i := range l.items {
		text := f.texts.of(&l.items[i])
		if text == nil || *text != "" {
			continue
		}
		out := &boundedText{room: maxCachedStructureBytes - f.texts.size()}
		w := &imapwire.Writer{Out: out, UTF8: scope.utf8}
		writeStructureItem(w, l.items[i].name, f.root, scope.rev2)
		if w.Flush() != nil || out.room < 0 {
			return
		}
		*text = out.text.String()
	}
	l.cache.Put(structureKey{l.scope, f.entry.Message}, f.texts)
}

// boundedText collects text until room turns negative, and drops the rest.
type boundedText struct {
	text strings.Builder
	room int
}

func (b *boundedText) Write(p []byte) (int, error) {
	b.room -= len(p)
	if b.room < 0 {
		return len(p), nil
	}
	return b.text.Write(p)
}

// writeStructureItem writes the value of ENVELOPE, BODY or BODYSTRUCTURE.
func writeStructureItem(w *imapwire.Writer, name string, root *message.Part, rev2 bool) {
	if name == "ENVELOPE" {
		writeEnvelope(w, root.Header)
	} else {
		structureForm{extended: name != "BODY", global: rev2}.write(w, root)
	}
}

// forgetStructures drops what is cached for a person.
func (s *Server) forgetStructures(person string) {
	s.structures.DeleteFunc(func(k structureKey) bool { return k.scope.Value().person == person })
}
