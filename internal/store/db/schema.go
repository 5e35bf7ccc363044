package db

// Schema is a Table or a Setting without its type, for code that walks all stored data.
type Schema interface {
	// KeyPrefix begins the keys of the rows, or the names of the settings.
	KeyPrefix() string
	// Check decodes a stored value as its service would. The key includes the prefix.
	Check(key string, raw []byte) error
}

// KeyPrefix implements Schema.
func (t Table[T]) KeyPrefix() string { return t.Prefix }

// Check implements Schema.
func (t Table[T]) Check(key string, raw []byte) error {
	_, err := codecOrDefault(t.Codec).Decode(key, raw)
	return err
}

// KeyPrefix implements Schema.
func (s Setting[T]) KeyPrefix() string { return s.Prefix }

// Check implements Schema.
func (s Setting[T]) Check(name string, raw []byte) error { return s.table().Check(name, raw) }

// RawSetting describes settings whose service encodes the values itself.
func RawSetting(prefix string) Setting[[]byte] {
	return Setting[[]byte]{Prefix: prefix, Codec: Bytes{}}
}
