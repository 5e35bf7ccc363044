package catalog

import (
	"encoding/base64"
	"fmt"
	"strings"

	"grange/internal/lib/seal"
)

// SecretKeys counts the encrypted secrets of the catalog by the key that they need; total includes those in the clear.
// It decrypts nothing, so it works on a node that lacks the keys.
func (v View) SecretKeys() (counts map[seal.KeyID]int, total int, err error) {
	counts = map[seal.KeyID]int{}
	count := func(stored string) {
		const headChars = 12 // the version and the key id in base64
		total++
		text, sealed := strings.CutPrefix(stored, sealedMark)
		if !sealed || len(text) < headChars {
			return
		}
		if head, err := base64.RawURLEncoding.DecodeString(text[:headChars]); err == nil {
			counts[seal.KeyID(head[1:])]++
		}
	}
	for page, more := (Page{}), true; more; more = page.After != "" {
		keys, next, err := v.storedKeys(page)
		if err != nil {
			return nil, 0, fmt.Errorf("list access keys: %w", err)
		}
		for i := range keys {
			count(keys[i].Secret)
		}
		page.After = next
	}
	for _, prefix := range secretSettings {
		for page, more := (Page{Prefix: prefix}), true; more; more = page.After != "" {
			settings, next, err := v.storedSettings(page)
			if err != nil {
				return nil, 0, fmt.Errorf("list settings: %w", err)
			}
			for _, s := range settings {
				count(string(s.Value))
			}
			page.After = next
		}
	}
	return counts, total, nil
}
