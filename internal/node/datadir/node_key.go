package datadir

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"grange/internal/lib/atomicfile"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
)

// keyFileMark names the file of the node's key on its file system: the number of its inode, and when it was made. A
// copy of the data directory has a file of its own, and so another mark, wherever it comes from: a backup, another
// disk, another machine. It is empty where the file system does not tell when files were made.
func (d *Dir) keyFileMark() string {
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, d.File(KeyName), unix.AT_SYMLINK_NOFOLLOW, unix.STATX_INO|unix.STATX_BTIME, &s)
	if err != nil || s.Mask&unix.STATX_BTIME == 0 || s.Btime.Sec == 0 {
		return ""
	}
	return fmt.Sprintf("%d-%d.%09d", s.Ino, s.Btime.Sec, s.Btime.Nsec)
}

// RememberKeyFile records the key file's mark, so that a later copy of the directory is noticed.
func (d *Dir) RememberKeyFile() error {
	d.changes.Lock()
	defer d.changes.Unlock()
	mark := d.keyFileMark()
	if mark == d.Identity.KeyFile {
		return nil
	}
	d.Identity.KeyFile = mark
	return d.save()
}

// The PEM block types of node-key.
const (
	PlainKey      = "PRIVATE KEY"       // PKCS #8, RFC 5958
	SealedKey     = "GRANGE SEALED KEY" // the same within seal.Ring's SealSecret
	sealedKeyUsed = "node key"          // where it lies
)

func (d *Dir) createKey() (ed25519.PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	return key, d.writeKey(key, d.ring != nil)
}

func (d *Dir) writeKey(key ed25519.PrivateKey, sealed bool) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	b := pem.Block{Type: PlainKey, Bytes: der}
	if sealed {
		b = pem.Block{Type: SealedKey, Bytes: d.ring.SealSecret(der, sealedKeyUsed)}
	}
	return atomicfile.Write(d.File(KeyName), pem.EncodeToMemory(&b), 0o600)
}

// ReadKey reads the node's private key, and unseals it if necessary.
func (d *Dir) ReadKey() (ed25519.PrivateKey, error) {
	raw, err := os.ReadFile(d.File(KeyName))
	if err != nil {
		return nil, err
	}
	b, _ := pem.Decode(raw)
	if b == nil {
		return nil, fmt.Errorf("%s is not PEM", KeyName)
	}
	if b.Type == SealedKey {
		if d.ring == nil {
			return nil, errors.New("it is sealed, and encryption_key_file is not set")
		}
		if b.Bytes, err = d.ring.OpenSecret(b.Bytes, sealedKeyUsed); err != nil {
			return nil, fmt.Errorf("it is sealed with another encryption_key_file: %w", err)
		}
	}
	parsed, err := x509.ParsePKCS8PrivateKey(b.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", KeyName, err)
	}
	key, ok := parsed.(ed25519.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s is not an Ed25519 key", KeyName)
	}
	return key, nil
}

// nodeOf names the node that has the key: the beginning of the SHA-256 of its public key.
func nodeOf(key ed25519.PrivateKey) (n id.Node) {
	sum := sha256.Sum256(key.Public().(ed25519.PublicKey))
	copy(n[:], sum[:])
	return n
}

// sealedKeyFormat is the oldest format of the cluster whose programs all read a sealed node-key.
const sealedKeyFormat = format.Four

// SettleKey brings node-key into the form that the cluster's format allows, and records the key epoch. From
// sealedKeyFormat on the file is sealed under the first key of the ring, so that a stolen disk cannot speak for the
// node. Before that it is plain, so that the node can go back to the older program.
func (d *Dir) SettleKey() error {
	d.changes.Lock()
	defer d.changes.Unlock()
	if d.ring == nil || d.keyFormat == d.Identity.Format {
		return nil
	}
	if err := d.rewriteKey(d.Identity.Format >= sealedKeyFormat); err != nil {
		return fmt.Errorf("rewrite %s: %w", KeyName, err)
	}
	if err := d.recordKeyEpoch(); err != nil {
		return fmt.Errorf("record the encryption keys in %s: %w", IdentityName, err)
	}
	d.keyFormat = d.Identity.Format
	return nil
}

// rewriteKey writes node-key again unless it has the wanted form. The caller holds d.changes.
func (d *Dir) rewriteKey(sealed bool) error {
	raw, err := os.ReadFile(d.File(KeyName))
	if err != nil {
		return err
	}
	b, _ := pem.Decode(raw)
	isSealed := b != nil && b.Type == SealedKey
	if isSealed == sealed && (!sealed || d.ring.IsNewest(b.Bytes)) {
		return nil
	}
	key, err := d.ReadKey()
	if err != nil {
		return err
	}
	trusted := !d.Copied || d.Identity.KeyFile == d.keyFileMark()
	if err := d.writeKey(key, sealed); err != nil || !trusted {
		return err
	}
	// After a crash before this the directory looks like a copy, and the others are asked about it.
	d.Identity.KeyFile = d.keyFileMark()
	return d.save()
}

// recordKeyEpoch begins a new key epoch if the ring has gained a key or encrypts with another one: see
// cluster.SharedSettings.KeyEpoch. The caller holds d.changes.
func (d *Dir) recordKeyEpoch() error {
	now, before := seal.KeyIDs(d.ring), d.Identity.EncryptionKeys
	if d.Identity.Format < format.Five || slices.Equal(now, before) {
		return nil
	}
	previous := d.Identity
	gained := slices.ContainsFunc(now, func(key string) bool { return !slices.Contains(before, key) })
	if gained || now[0] != before[0] {
		d.Identity.KeyEpoch = rand.Text()
	}
	d.Identity.EncryptionKeys = now
	err := d.save()
	if err != nil {
		d.Identity.EncryptionKeys, d.Identity.KeyEpoch = previous.EncryptionKeys, previous.KeyEpoch
	}
	return err
}

// KeyEpoch is empty until node-key is sealed under the present ring and the epoch is on disk.
func (d *Dir) KeyEpoch() string {
	d.changes.Lock()
	defer d.changes.Unlock()
	if d.keyFormat < format.Five {
		return ""
	}
	return d.Identity.KeyEpoch
}
