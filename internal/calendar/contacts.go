package calendar

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"grange/internal/calendar/vcard"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// contactsMax is how many a search gives at most.
const contactsMax = 20_000

// Contact is a line in a list of them. Its texts are cut short.
type Contact struct {
	In               *Collection
	Name, UID, Title string
	Emails, Phones   []string
	Group            bool

	folded string
}

// Contacts lists those that have all the words, whatever their case and accents, by title.
func Contacts(ctx context.Context, words string, books ...*Collection) (all []*Contact, err error) {
	wanted := strings.Fields(phrase.FoldForSearch(words))
	for i := 0; err == nil && i < len(books); i++ {
		err = books[i].Abridged().Each(ctx, Range{}, func(o *Object) error {
			card, err := vcard.Parse(o.Data)
			if err != nil || len(all) == contactsMax {
				return cmp.Or(err, db.StopScan)
			}
			if len(wanted) == 0 || hasWords(card, wanted) {
				all = append(all, contactOf(books[i], o.Name, card))
			}
			return nil
		})
	}
	slices.SortStableFunc(all, func(a, b *Contact) int { return cmp.Compare(a.folded, b.folded) })
	return all, err
}

func hasWords(card vcard.Card, words []string) bool {
	var texts []string
	for name := range strings.FieldsSeq("FN N NICKNAME ORG TITLE EMAIL TEL ADR NOTE CATEGORIES") {
		texts = append(texts, card.Values(name)...)
	}
	for _, number := range card.Values("TEL") {
		texts = append(texts, digitsOf(number))
	}
	text := phrase.FoldForSearch(strings.Join(texts, " "))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

func digitsOf(number string) string {
	return strings.Join(strings.FieldsFunc(number, func(r rune) bool { return !unicode.IsDigit(r) }), "")
}

func contactOf(in *Collection, name string, card vcard.Card) *Contact {
	short := func(text string) string { return fmt.Sprintf("%.100s", strings.TrimPrefix(text, "tel:")) }
	first := func(field string) (values []string) {
		for _, f := range card[field][:min(3, len(card[field]))] {
			values = append(values, short(f.Value))
		}
		return values
	}
	title := short(vcard.Name(card))
	return &Contact{
		in, name, short(vcard.UID(card)), title, first("EMAIL"), first("TEL"), vcard.IsGroup(card), phrase.Fold(title),
	}
}

// Doubles finds pairs in one address book that have the same name, mail address or number. Only a human knows whether
// they are one person.
func Doubles(contacts []*Contact) (pairs [][2]*Contact) {
	const significant = 9 // digits, so that +33 6... and 06... are the same
	first := map[[2]string]*Contact{}
	for _, c := range contacts {
		marks := []string{strings.Join(slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(c.folded, ",", " "))), " ")}
		for _, address := range c.Emails {
			marks = append(marks, Address(address))
		}
		for _, number := range c.Phones {
			digits := digitsOf(number)
			marks = append(marks, digits[max(0, len(digits)-significant):])
		}
		var other *Contact
		for _, mark := range marks {
			if key := [2]string{c.In.ID, mark}; first[key] == nil && mark != "" && !c.Group {
				first[key] = c
			} else if first[key] != c {
				other = cmp.Or(other, first[key])
			}
		}
		if other != nil && !c.Group {
			pairs = append(pairs, [2]*Contact{other, c})
		}
	}
	return pairs
}

// Merge makes one contact of two, in one step. No value is lost, and groups that had the other have this one.
func (c *Collection) Merge(ctx context.Context, name, other string) error {
	return c.change(ctx, Write, func(t *step, h *head) error {
		var cards [2]vcard.Card
		for i, one := range []string{name, other} {
			e, err := t.entry(ctx, h, one)
			if err != nil || e == nil || name == other {
				return cmp.Or(err, ErrNotFound)
			}
			if cards[i], err = vcard.Parse(e.data); err != nil {
				return err
			}
		}
		merged := vcard.Merge(cards[0], cards[1])
		if err := c.remove(ctx, t, h, other, Conditions{}); err != nil {
			return err
		}
		if _, err := c.put(ctx, t, h, name, vcard.Encode(merged), Conditions{}); err != nil {
			return err
		}
		return t.entries(ctx, h, "", Range{}, func(e *entry) error {
			if e.Whole != nil && bytes.Contains(bytes.ToUpper(e.data), []byte("MEMBER")) {
				if err := t.complete(ctx, h, e); err != nil {
					return err
				}
			}
			group, err := vcard.Parse(e.data)
			if err != nil || e.name == name || e.name == other || !replaceMember(group, vcard.UID(cards[1]), vcard.UID(merged)) {
				return err
			}
			if t.isFull() {
				return ErrTooMany
			}
			_, err = c.put(ctx, t, h, e.name, vcard.Encode(group), Conditions{})
			return err
		})
	})
}

func replaceMember(group vcard.Card, old, now string) (found bool) {
	has := slices.Contains(vcard.Members(group), now)
	for _, name := range []string{"MEMBER", "X-ADDRESSBOOKSERVER-MEMBER"} {
		group[name] = slices.DeleteFunc(group[name], func(f *vcard.Field) bool {
			if old == "" || strings.TrimPrefix(f.Value, "urn:uuid:") != old {
				return false
			}
			f.Value, found = strings.TrimSuffix(f.Value, old)+now, true
			return has
		})
	}
	return found
}
