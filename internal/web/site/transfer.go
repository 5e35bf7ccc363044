package site

import "context"

// ReleasePartition is the partition of a site's bucket in which its releases are items.
const ReleasePartition = "site/releases"

// maxPasswordHash bounds an imported Settings.Password, in bytes.
const maxPasswordHash = 256

// SetPasswordHash is SetPassword with the Settings.Password of an exported site. A hash of an unknown form lets nobody
// in.
func (s *Sites) SetPasswordHash(ctx context.Context, name, hash string) error {
	if len(hash) > maxPasswordHash {
		return refuse("the hash of a password has at most %d bytes", maxPasswordHash)
	}
	_, err := s.change(ctx, name, func(one *Site) error {
		one.Password = hash
		return nil
	})
	return err
}
