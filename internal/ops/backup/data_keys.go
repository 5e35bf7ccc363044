package backup

import (
	"fmt"
	"slices"

	"grange/internal/lib/seal"
	"grange/internal/store"
)

// errUndecryptable counts like content that cannot be read: the backup is written, and is incomplete.
var errUndecryptable = fmt.Errorf("%w: this node cannot decrypt it", store.ErrCorrupt)

// lacksDataKey reports content under a key of the cluster whose data key is not in the backup. The passphrase alone
// does not open it.
func lacksDataKey(envelope seal.Envelope, dataKey []byte) bool {
	mode, err := envelope.Mode()
	return len(dataKey) == 0 && (err != nil || mode == seal.ByCluster)
}

// checkDataKey is errUndecryptable if lacksDataKey holds, and remembers which key the node lacks.
func (r *run) checkDataKey(envelope seal.Envelope, dataKey []byte) error {
	if !lacksDataKey(envelope, dataKey) {
		return nil
	}
	if _, err := envelope.Mode(); err != nil {
		return fmt.Errorf("%w: %w", errUndecryptable, err)
	}
	key := envelope.KeyID().String()
	if !slices.Contains(r.missingKeys, key) {
		r.missingKeys = append(r.missingKeys, key)
	}
	return fmt.Errorf("%w without the key %s", errUndecryptable, key)
}

// noteMissingKey counts restored content that the store cannot decrypt. It is kept: its key may be found later.
func (b *batch) noteMissingKey(envelope seal.Envelope) {
	if b.into.LacksKey(envelope) {
		b.undecryptable.Add(1)
	}
}
