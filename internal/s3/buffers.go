package s3

import "context"

const (
	// documentMemory is the default of Options.DocumentMemory.
	documentMemory = 32 << 20
	// decodingsMax is how many long documents are decoded at a time: what that takes for a moment is a multiple of their
	// length.
	decodingsMax = 2
	// shortDocument is the length up to which a document is decoded at once.
	shortDocument = 64 << 10
)

// decode waits for its turn, and not for any client.
func (s *Server) decode(ctx context.Context, raw []byte, v any) error {
	if len(raw) > shortDocument {
		select {
		case s.decodings <- struct{}{}:
			defer func() { <-s.decodings }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return decodeXML(raw, v)
}

// known tells whether a key asks that may do something in the bucket, whatever the objects are.
func (c *call) known() bool {
	return !c.who.IsAnonymous() && (c.who.Account == c.bucket.Account || c.who.Rights(c.bucket) != 0)
}
