package object

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// FileLocksMax is how many file locks a bucket can have.
const FileLocksMax = 1000

// FileLock is a write lock of WebDAV (RFC 4918 §6, §7). While it lasts, only a command with its token changes which
// version of a key is the present one. That is decided in the step that writes, so no protocol gets round it. It has
// nothing to do with S3's Object Lock.
type FileLock struct {
	Token string
	// Key need not exist. One that is empty or ends in "/" is a folder: nothing can be added to it or taken from it.
	Key    string
	Deep   bool // of a folder: all below it is locked, too
	Shared bool
	Ends   time.Time
	Person string // id of who holds it
	Note   string // what her program says about her
}

// Covers tells whether the lock is on a key, or on all of a folder above it.
func (l *FileLock) Covers(key string) bool {
	return l.Key == key || l.Deep && isFolder(l.Key) && strings.HasPrefix(key, l.Key)
}

func isFolder(key string) bool { return key == "" || strings.HasSuffix(key, "/") }

func folderOf(key string) string {
	return key[:strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1]
}

// Blocking is the lock that forbids a change of a key to who has the tokens; nil: none does. A key that comes or goes
// changes its folder, too. Of the shared locks on one thing, any one will do.
func Blocking(locks []FileLock, tokens []string, key string, comesOrGoes bool) *FileLock {
	first := slices.IndexFunc(locks, func(l FileLock) bool { return l.Covers(key) })
	opens := func(l FileLock) bool { return l.Covers(key) && slices.Contains(tokens, l.Token) }
	switch {
	case first >= 0 && !slices.ContainsFunc(locks, opens):
		return &locks[first]
	case comesOrGoes:
		return Blocking(locks, tokens, folderOf(key), false)
	}
	return nil
}

// LockFile takes a lock: FileLocked if another one excludes it, QuotaExceeded if there are too many. With Refresh it
// gives the lock of that token a new end: NotFound if it has ended.
type LockFile struct {
	Bucket  id.Bucket
	Lock    FileLock // Ends is given by the group
	Lasts   time.Duration
	Refresh bool
}

// UnlockFiles ends the locks that have these tokens.
type UnlockFiles struct {
	Bucket id.Bucket
	Tokens []string
}

// FileLocksQuery asks for the file locks of a bucket. Some of them may have ended.
type FileLocksQuery struct{ Bucket id.Bucket }

func (FileLocksQuery) query() {}

// ToPB writes the command into the message that is sent.
func (c LockFile) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_LockFile{LockFile: &indexpb.LockFile{
		Bucket: uint64(c.Bucket), Lock: c.Lock.toPB(), Lasts: c.Lasts.Milliseconds(), Refresh: c.Refresh,
	}}
}

// ToPB writes the command into the message that is sent.
func (c UnlockFiles) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_UnlockFiles{UnlockFiles: &indexpb.UnlockFiles{
		Bucket: uint64(c.Bucket), Tokens: bytesOf(c.Tokens),
	}}
}

// ToPB writes the question into the message that is sent.
func (q FileLocksQuery) ToPB(m *indexpb.Question) {
	m.Kind = &indexpb.Question_FileLocks{FileLocks: &indexpb.BucketQuery{Bucket: uint64(q.Bucket)}}
}

func (l *FileLock) toPB() *indexpb.FileLock {
	return &indexpb.FileLock{
		Token: []byte(l.Token), Key: []byte(l.Key), Deep: l.Deep, Shared: l.Shared, Ends: engine.Millis(l.Ends),
		Person: []byte(l.Person), Note: []byte(l.Note),
	}
}

func fileLockFromPB(p *indexpb.FileLock) FileLock {
	return FileLock{
		Token: string(p.GetToken()), Key: string(p.GetKey()), Deep: p.GetDeep(), Shared: p.GetShared(),
		Ends: engine.FromMillis(p.GetEnds()), Person: string(p.GetPerson()), Note: string(p.GetNote()),
	}
}

func textsOf(all [][]byte) (out []string) {
	for _, b := range all {
		out = append(out, string(b))
	}
	return out
}

// fileLocks reads all locks of a bucket that has so many. Most have none, and then no row is read.
func (r rows) fileLocks(b id.Bucket, count int64) (all []FileLock, err error) {
	if count == 0 {
		return nil, nil
	}
	prefix := r.InBucket(tableFileLock, b)
	err = r.Walk(prefix, kv.PrefixEnd(prefix), func(_, value []byte) (bool, error) {
		var p indexpb.FileLock
		err := engine.Decode(value, &p)
		all = append(all, fileLockFromPB(&p))
		return int64(len(all)) < count, err
	})
	return all, err
}

// hasEnded goes by the leader's clock, and by the proposer's while the leader knows no time.
func (c *change) hasEnded(l FileLock) bool {
	return engine.Millis(l.Ends) <= cmp.Or(c.tx.Time(), c.tx.Origin().GetTime())
}

// readFileLocks reads those that are in force, once for a command.
func (c *change) readFileLocks() error {
	if c.locks != nil {
		return nil
	}
	all, err := c.fileLocks(c.bucket, c.state.FileLocks)
	c.locks = slices.DeleteFunc(all, c.hasEnded)
	return err
}

// mayChange decides whether a command may change the present version of the key: by the file locks, and its condition.
func (ch *chain) mayChange(p *indexpb.Condition, comesOrGoes bool) engine.Code {
	if ch.isBlocked(p, comesOrGoes) {
		return engine.FileLocked
	}
	return check(p, ch.head)
}

func (ch *chain) isBlocked(p *indexpb.Condition, comesOrGoes bool) bool {
	return len(ch.locks) > 0 && Blocking(ch.locks, textsOf(p.GetLockTokens()), ch.key, comesOrGoes) != nil
}

func (c *change) lockFile(p *indexpb.LockFile) (*indexpb.Result, error) {
	if err := c.readFileLocks(); err != nil {
		return nil, err
	}
	l := fileLockFromPB(p.GetLock())
	same := slices.IndexFunc(c.locks, func(o FileLock) bool { return o.Token == l.Token })
	excludes := func(o FileLock) bool { return (!o.Shared || !l.Shared) && (o.Covers(l.Key) || l.Covers(o.Key)) }
	switch {
	case l.Token == "" || len(l.Key) > KeyMax || p.GetLasts() <= 0:
		return engine.Refuse(engine.Invalid), nil
	case same >= 0:
		l = c.locks[same]
	case p.GetRefresh():
		return engine.Refuse(engine.NotFound), nil
	case slices.ContainsFunc(c.locks, excludes):
		return engine.Refuse(engine.FileLocked), nil
	case len(c.locks) >= FileLocksMax:
		return engine.Refuse(engine.QuotaExceeded), nil
	}
	if err := c.dropFileLocks([]string{l.Token}); err != nil {
		return nil, err
	}
	stored := l.toPB()
	stored.Ends = cmp.Or(c.tx.Time(), c.tx.Origin().GetTime()) + p.GetLasts()
	c.state.FileLocks++
	return engine.Accept(), c.tx.Set(c.OfText(tableFileLock, c.bucket, l.Token), stored)
}

func (c *change) unlockFiles(p *indexpb.UnlockFiles) (*indexpb.Result, error) {
	return engine.Accept(), c.dropFileLocks(textsOf(p.GetTokens()))
}

// dropFileLocks deletes the locks that have the tokens, and all that have ended.
func (c *change) dropFileLocks(tokens []string) error {
	all, err := c.fileLocks(c.bucket, c.state.FileLocks)
	for _, l := range all {
		if err == nil && (c.hasEnded(l) || slices.Contains(tokens, l.Token)) {
			c.state.FileLocks--
			err = c.tx.Delete(c.OfText(tableFileLock, c.bucket, l.Token))
		}
	}
	return err
}
