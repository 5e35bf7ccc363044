package object

import (
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// keyWalk finds the keys of a tree in S3's order. That is a depth-first walk, because the name of a folder is stored
// with its slash. It must be closed.
type keyWalk struct {
	rows
	bucket id.Bucket
	// withHistory includes the keys that have no current version, and so the deleted folders.
	withHistory bool
	levels      []*walkLevel // from the root down to the folder of the last key
}

// walkLevel is the folders at one path, with an iterator for each of their tables.
type walkLevel struct {
	path      string
	branches  []branch
	prefixes  [][]byte
	iterators []kv.Iterator
}

func (w *keyWalk) innermost() *walkLevel { return w.levels[len(w.levels)-1] }

func (w *keyWalk) enter(path string, branches []branch) error {
	level := &walkLevel{path: path, branches: branches}
	w.levels = append(w.levels, level)
	tables := []byte{tableTreeHead}
	if w.withHistory {
		tables = append(tables, tableTreeVersion)
	}
	for _, b := range branches {
		for _, table := range tables {
			prefix := slices.Clip(w.keys().numbered(table, w.bucket, b.folder))
			it, err := w.NewIter(prefix, kv.PrefixEnd(prefix))
			if err != nil {
				return err
			}
			level.prefixes = append(level.prefixes, prefix)
			level.iterators = append(level.iterators, it)
		}
	}
	return nil
}

func (w *keyWalk) leave() (err error) {
	for _, it := range w.innermost().iterators {
		err = errors.Join(err, it.Close())
	}
	w.levels = w.levels[:len(w.levels)-1]
	return err
}

func (w *keyWalk) close() (err error) {
	for len(w.levels) > 0 {
		err = errors.Join(err, w.leave())
	}
	return err
}

// seek returns the lowest key at or above from; "": there is none. from must not be lower than in the call before.
func (w *keyWalk) seek(from string) (string, error) {
	if len(w.levels) == 0 {
		if err := w.enter("", []branch{{folder: rootFolder}}); err != nil {
			return "", err
		}
	}
	for {
		level := w.innermost()
		rest, inside := strings.CutPrefix(from, level.path)
		if !inside {
			if err := w.leave(); err != nil {
				return "", err
			}
			continue
		}
		name, found, err := level.lowestName(firstName(rest))
		switch {
		case err != nil || !found && level.path == "":
			return "", err
		case !found:
			from = string(kv.PrefixEnd([]byte(level.path)))
		case !strings.HasSuffix(name, "/"):
			return level.path + name, nil
		default:
			from = max(from, level.path+name)
			if err := w.descend(name); err != nil {
				return "", err
			}
		}
	}
}

// lowestName is the lowest name of a file or a folder at or above from.
func (l *walkLevel) lowestName(from string) (lowest string, found bool, _ error) {
	for i, it := range l.iterators {
		if !it.SeekGE(engine.AppendText(l.prefixes[i], from)) {
			if err := it.Error(); err != nil {
				return "", false, err
			}
			continue
		}
		name, _, err := engine.CutText(it.Key()[len(l.prefixes[i]):])
		if err != nil {
			return "", false, err
		}
		if !found || name < lowest {
			lowest = name
			found = true
		}
	}
	return lowest, found, nil
}

func (w *keyWalk) descend(name string) error {
	level := w.innermost()
	if w.withHistory {
		branches, err := w.subfolders(w.bucket, level.branches, name)
		if err != nil {
			return err
		}
		return w.enter(level.path+name, branches)
	}
	var entry indexpb.Record
	if err := w.readHead(&entry); err != nil {
		return err
	}
	return w.enter(level.path+name, []branch{{folder: entry.Folder}})
}

// readHead reads the row that a walk without history stands on.
func (w *keyWalk) readHead(into *indexpb.Record) error {
	return engine.Decode(w.innermost().iterators[0].Value(), into)
}

// folderAt is the number of the folder with a path above the last key of a walk without history, or noFolder.
func (w *keyWalk) folderAt(path string) uint64 {
	for _, level := range w.levels {
		if level.path == path {
			return level.branches[0].folder
		}
	}
	return noFolder
}
