package files

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
)

// Before format 6 a move has no job. Its source folder carries a mark instead, by which a repeated move is recognized.

const (
	// movingKey is the user metadata that names the destination.
	movingKey = "moving-to"
	// movingOverKey names the destination, and then Transfer.before of the first attempt.
	movingOverKey = "moving-over"
)

func (x *Transfer) destination() string {
	return fmt.Sprintf("%d/%x", x.Into.Bucket.ID, sha256.Sum256([]byte(x.Into.Key(x.To))))
}

func (t *Tree) markAsMoving(ctx context.Context, x *Transfer) error {
	return t.mark(ctx, &Info{Path: x.From}, map[string]string{
		movingKey: x.destination(), movingOverKey: fmt.Sprint(x.destination(), " ", x.before),
	})
}

// readMark reports whether the source has the mark of this move. A mark without a seq leaves nothing to be deleted.
func (x *Transfer) readMark(source *Info) (before uint64, isMarked bool) {
	before, _ = strconv.ParseUint(strings.TrimPrefix(source.movingOver, x.destination()+" "), 10, 64)
	return before, source.movingTo == x.destination()
}
