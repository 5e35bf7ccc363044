package node

import (
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"slices"

	"grange/internal/lib/format"
	"grange/internal/lib/seal"
)

// sealedKeyFormat is the oldest format of the cluster whose programs all read a sealed node-key.
const sealedKeyFormat = format.Four

// settleKey brings node-key into the form that the cluster's format allows, and records the key epoch. From
// sealedKeyFormat on the file is sealed under the first key of the ring, so that a stolen disk cannot speak for the
// node. Before that it is plain, so that the node can go back to the older program.
func (d *dataDir) settleKey() error {
	d.changes.Lock()
	defer d.changes.Unlock()
	if d.ring == nil || d.keyFormat == d.identity.Format {
		return nil
	}
	if err := d.rewriteKey(d.identity.Format >= sealedKeyFormat); err != nil {
		return fmt.Errorf("rewrite %s: %w", keyName, err)
	}
	if err := d.recordKeyEpoch(); err != nil {
		return fmt.Errorf("record the encryption keys in %s: %w", identityName, err)
	}
	d.keyFormat = d.identity.Format
	return nil
}

// rewriteKey writes node-key again unless it has the wanted form. The caller holds d.changes.
func (d *dataDir) rewriteKey(sealed bool) error {
	raw, err := os.ReadFile(d.file(keyName))
	if err != nil {
		return err
	}
	b, _ := pem.Decode(raw)
	isSealed := b != nil && b.Type == sealedKey
	if isSealed == sealed && (!sealed || d.ring.IsNewest(b.Bytes)) {
		return nil
	}
	key, err := d.readKey()
	if err != nil {
		return err
	}
	trusted := !d.copied || d.identity.KeyFile == d.keyFileMark()
	if err := d.writeKey(key, sealed); err != nil || !trusted {
		return err
	}
	// After a crash before this the directory looks like a copy, and the others are asked about it.
	d.identity.KeyFile = d.keyFileMark()
	return d.save()
}

// recordKeyEpoch begins a new key epoch if the ring has gained a key or encrypts with another one: see
// cluster.SharedSettings.KeyEpoch. The caller holds d.changes.
func (d *dataDir) recordKeyEpoch() error {
	now, before := keyIDs(d.ring), d.identity.EncryptionKeys
	if d.identity.Format < format.Five || slices.Equal(now, before) {
		return nil
	}
	previous := d.identity
	gained := slices.ContainsFunc(now, func(key string) bool { return !slices.Contains(before, key) })
	if gained || now[0] != before[0] {
		d.identity.KeyEpoch = rand.Text()
	}
	d.identity.EncryptionKeys = now
	err := d.save()
	if err != nil {
		d.identity.EncryptionKeys, d.identity.KeyEpoch = previous.EncryptionKeys, previous.KeyEpoch
	}
	return err
}

// keyEpoch is empty until node-key is sealed under the present ring and the epoch is on disk.
func (d *dataDir) keyEpoch() string {
	d.changes.Lock()
	defer d.changes.Unlock()
	if d.keyFormat < format.Five {
		return ""
	}
	return d.identity.KeyEpoch
}

// keyIDs lists the ids of a ring's keys in their order; nil without a ring.
func keyIDs(ring *seal.Ring) (ids []string) {
	if ring == nil {
		return nil
	}
	for _, key := range ring.IDs() {
		ids = append(ids, key.String())
	}
	return ids
}
