// Package analysis turns mail into searchable text, and what people type into a search box into queries. The search of
// mailboxes and that of list archives share it. It stores nothing.
//
// [Walk] yields the text that a reader sees in a message, [ParseQuery] reads a query, a [Matcher] tests text against
// its terms, and [Snippet] marks the matches.
//
// Stored indexes depend on the exact output of Walk. Whoever changes it raises fulltext.Version.
package analysis
