package config

import (
	"strings"

	"grange/internal/lib/redact"
)

// Masked is the text of a setting for listings and messages: without the keys of DNS block lists. Output that may be
// read back as configuration must not use it.
func Masked(path, text string) string {
	if path != "mail.block_lists" {
		return text
	}
	lists := strings.Split(text, ",")
	for i, name := range lists {
		lists[i] = redact.BlockList(name)
	}
	return strings.Join(lists, ",")
}
