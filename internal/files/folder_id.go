package files

// This file makes and parses the IDs of top-level folders, which stand in URLs:
//
//	BUCKET       a whole bucket, by its name
//	BUCKET~KEY   a share in that bucket
//	NID~KEY      the same with the bucket's id, for a share of a part: the bucket's name tells what the folder around
//	             it is called, which the recipient cannot open

import (
	"fmt"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// No bucket name has either of these.
const (
	shareSeparator = "~"
	bucketIDPrefix = "N"
)

// shareFolderID is the folder ID of a share. Releases before format 6 know only the form with the bucket's name.
func shareFolderID(v catalog.View, b *catalog.Bucket, s *shareRecord) string {
	if present, err := v.Format(); err != nil || present < format.Six || s.Path == "" {
		return b.Name + shareSeparator + s.Key
	}
	return partFolderID(b, s.Key)
}

func partFolderID(b *catalog.Bucket, shareKey string) string {
	return fmt.Sprint(bucketIDPrefix, uint64(b.ID), shareSeparator, shareKey)
}

// parseFolderID returns the name of a folder's bucket, and the key of its share. An id that no bucket has gives a name
// that none has.
func parseFolderID(v catalog.View, folderID string) (bucket, shareKey string, isShare bool) {
	bucket, shareKey, isShare = strings.Cut(folderID, shareSeparator)
	digits, byID := strings.CutPrefix(bucket, bucketIDPrefix)
	if !byID || !isShare {
		return bucket, shareKey, isShare
	}
	if number, err := strconv.ParseUint(digits, 10, 64); err == nil {
		if b, err := v.Bucket(id.Bucket(number)); err == nil {
			bucket = b.Name
		}
	}
	return bucket, shareKey, true
}

// shareKey identifies the share within its bucket; "" for a whole bucket.
func (top TopFolder) shareKey() string {
	_, key, _ := strings.Cut(top.ID, shareSeparator)
	return key
}
