package mailbox

import "crypto/sha256"

// KeysID is equal for logins that hold the same private keys, and so can open the same messages. A cache of anything
// decrypted must be keyed by it: after a password reset the same person has other keys.
func (l *Login) KeysID() [sha256.Size]byte {
	all := []byte("grange login keys")
	for _, key := range l.keys.private {
		all = appendBytes(all, key)
	}
	defer clear(all)
	return sha256.Sum256(all)
}
