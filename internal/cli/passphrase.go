package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/unicode/norm"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/textfile"
	"grange/internal/ops/backup"
)

// passphrases lists what to try on a backup repository, in order. The first is the text that the operator sees, and
// the only one that a new repository gets.
//
// Release b3b37c3 took the bytes of the passphrase file as they were. The other entries open its repositories: with
// the same file, or with the same words typed from paper if that file was saved on Windows.
func (t *backupTarget) passphrases(newRepository bool) ([]string, error) {
	raw := []byte(t.a.getenv("GRANGE_BACKUP_PASSPHRASE"))
	if t.passphraseFile != "" {
		var err error
		if raw, err = textfile.ReadSecretBytes(t.passphraseFile); err != nil {
			return nil, fmt.Errorf("read the passphrase: %w", err)
		}
	}
	undecoded := string(raw)
	if t.passphraseFile != "" {
		undecoded = strings.TrimSpace(undecoded)
	}
	text, err := textfile.Decode(raw)
	visible := strings.TrimSpace(string(text))
	if err == nil {
		err = textfile.CheckSecret(visible)
	}
	switch {
	case err != nil && newRepository:
		return nil, usage("the passphrase is %w", err)
	case err != nil:
		return []string{undecoded}, nil //nolint:nilerr // an earlier repository may have any bytes for a passphrase
	case visible == "":
		return nil, usage("the passphrase is missing: give a file with it by --passphrase-file; " +
			"\"openssl rand -base64 24\" makes a good one")
	case newRepository:
		return []string{normalizePassphrase(visible)}, nil
	}
	candidates := []string{
		normalizePassphrase(visible), visible, undecoded, norm.NFD.String(visible), textfile.ByteOrderMark + visible,
	}
	for _, ending := range []string{"\r\n", "\n", ""} {
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(visible + ending)
		if err != nil {
			return nil, fmt.Errorf("encode the passphrase: %w", err)
		}
		candidates = append(candidates, wide)
	}
	return slices.Compact(candidates), nil
}

// normalizePassphrase removes the differences that paper does not show, as the OpaqueString profile of RFC 8265 does:
// every kind of space is U+0020, and accents are composed.
func normalizePassphrase(text string) string {
	return norm.NFC.String(nonASCIISpace.ReplaceAllString(text, " "))
}

var nonASCIISpace = regexp.MustCompile(`\p{Zs}`)

// runWithPassphrases runs a job with the first passphrase that the repository accepts.
func runWithPassphrases(
	ctx context.Context, c *adminclient.Client, j admin.BackupJob, passphrases []string, tell func(backup.Progress),
) (result admin.BackupResult, err error) {
	for _, j.Target.Passphrase = range passphrases {
		result, err = c.RunBackup(ctx, j, tell)
		refusal, refused := errors.AsType[*admin.Error](err)
		if !refused || !strings.HasPrefix(refusal.Message, "wrong passphrase") {
			break
		}
	}
	return result, err
}
