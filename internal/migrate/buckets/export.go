package buckets

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// The layout of an export; see docs/formats/bucket-export.md.
const (
	exportVersion = 1
	exportFolder  = "buckets"
	// manifestFile cannot be taken for a bucket's folder, since no bucket name has an underscore.
	manifestFile = "_manifest.json"
	objectsFile  = "objects.jsonl"
	itemsFile    = "k2v.jsonl"
	filesFolder  = "files"
	// otherFolder has the contents whose keys do not work as paths.
	otherFolder = "other"

	maxSegmentBytes = 255
)

// exportedItem is a line of an export's list of K2V items.
type exportedItem struct {
	Partition string   `json:"partition"`
	Key       string   `json:"key"`
	Values    [][]byte `json:"values"`
}

// Export writes the accounts, access keys and buckets of the cluster into the folder "buckets" of dir. It leaves out
// the buckets of the cluster and its services.
func Export(ctx context.Context, run *migrate.Run, dir string) ([]Config, error) {
	listed, err := readClusterInventory(ctx, run)
	if err != nil {
		return nil, err
	}
	dir = filepath.Join(dir, exportFolder)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the folder for buckets: %w", err)
	}
	transfers := semaphore.NewWeighted(maxTransfers)
	err = forEach(ctx, maxParallelBuckets, listed.Buckets, func(ctx context.Context, b **sourceBucket) error {
		e := &bucketExport{run: run, transfers: transfers, bucket: *b, dir: filepath.Join(dir, (*b).Name)}
		if err := e.write(ctx); err != nil {
			return fmt.Errorf("export bucket %s: %w", (*b).Name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	dropUnusedAccounts(listed)
	run.Count("accounts", migrate.Created, int64(len(listed.Accounts)), 0)
	run.Count("access keys", migrate.Created, int64(len(listed.Keys)), 0)
	err = writeJSONFile(filepath.Join(dir, manifestFile), func(out *json.Encoder) error {
		out.SetIndent("", "  ")
		return out.Encode(listed)
	})
	if err != nil {
		return nil, fmt.Errorf("write the manifest: %w", err)
	}
	return []Config{{Directory: exportFolder}}, nil
}

// writeJSONFile makes a file of the values that fill encodes.
func writeJSONFile(name string, fill func(*json.Encoder) error) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(file)
	out := json.NewEncoder(buffered)
	out.SetEscapeHTML(false)
	return errors.Join(fill(out), buffered.Flush(), file.Close())
}

// bucketExport writes the contents of one bucket.
type bucketExport struct {
	run       *migrate.Run
	transfers *semaphore.Weighted
	bucket    *sourceBucket
	dir       string
}

func (e *bucketExport) write(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Join(e.dir, filesFolder), 0o700); err != nil {
		return err
	}
	err := writeJSONFile(filepath.Join(e.dir, objectsFile), func(out *json.Encoder) error {
		return e.writeObjects(ctx, out)
	})
	if err != nil {
		return err
	}
	err = writeJSONFile(filepath.Join(e.dir, itemsFile), func(out *json.Encoder) error { return e.writeItems(ctx, out) })
	if err == nil {
		e.run.Count("buckets", migrate.Created, 1, 0)
	}
	return err
}

func (e *bucketExport) writeObjects(ctx context.Context, out *json.Encoder) error {
	listing := clusterObjects(ctx, e.run.Target, e.bucket.Name)
	var batch []sourceObject
	err := mergeKeys(func(key string) error {
		batch = append(batch, sourceObject{ObjectInfo: admin.ObjectInfo{ObjectEntry: *listing.take(key)}})
		if len(batch) < maxLedgerBatch {
			return nil
		}
		full := batch
		batch = nil
		return e.writeObjectBatch(ctx, out, full)
	}, listing)
	if err != nil {
		return err
	}
	return e.writeObjectBatch(ctx, out, batch)
}

// writeObjectBatch writes the contents in parallel, and then the lines of those that could be read, in order.
func (e *bucketExport) writeObjectBatch(ctx context.Context, out *json.Encoder, batch []sourceObject) error {
	err := forEachTransfer(ctx, e.transfers, batch, func(ctx context.Context, o *sourceObject) error {
		item := fmt.Sprintf("bucket %s: object %q", e.bucket.Name, o.Key)
		err := retryBroken(ctx, func() error {
			return e.run.Target.Do(ctx, func(c *adminclient.Client) error { return e.writeObject(ctx, c, o) })
		})
		_, isDiskError := errors.AsType[*os.PathError](err)
		switch {
		case migrate.IsFatal(err), isDiskError:
			return err
		case errors.Is(err, errNotFound): // it was deleted during the export
		case err != nil:
			e.run.Omit(item, err.Error())
		case o.HasACL && o.ACL == nil:
			e.run.Omit(item, "its access control list is not exported")
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i := range batch {
		if batch[i].SHA256 == "" {
			continue
		}
		if err := out.Encode(&batch[i]); err != nil {
			return err
		}
		e.bucket.ObjectCount++
		if list := batch[i].ACL; list != nil {
			e.bucket.noteACL(list.Owner, list.Grants)
		}
	}
	return nil
}

// writeObject fills in o once its content is written.
func (e *bucketExport) writeObject(ctx context.Context, c *adminclient.Client, o *sourceObject) error {
	info, content, err := c.ExportObject(ctx, e.bucket.Name, o.Key)
	if err != nil {
		return err
	}
	sum := sha256.New()
	var name string
	err = consume(content, func(r io.Reader) (err error) {
		name, err = e.writeContent(&info, io.TeeReader(r, sum))
		return err
	})
	if err != nil {
		return err
	}
	info.Imported = false
	info.SHA256 = hex.EncodeToString(sum.Sum(nil))
	*o = sourceObject{ObjectInfo: info, File: name}
	e.run.Count("objects", migrate.Created, 1, info.Size)
	return nil
}

// writeContent returns the path of the new file below the bucket's folder. An empty folder gets no file.
func (e *bucketExport) writeContent(info *admin.ObjectInfo, content io.Reader) (string, error) {
	if folder, ok := strings.CutSuffix(info.Key, "/"); ok && info.Size == 0 {
		if name, ok := naturalPath(folder); ok {
			_ = os.MkdirAll(filepath.Join(e.dir, name), 0o700) // its line in the list is enough to read it back
		}
		return "", nil
	}
	name, file, err := e.createFile(info.Key)
	if err != nil {
		return "", err
	}
	_, err = io.Copy(file, content)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	modified := fileTime(info)
	_ = os.Chtimes(file.Name(), modified, modified) // the list has the date, also where the file system refuses it
	return name, nil
}

// createFile uses the key as a path. Where the file system refuses that, as with "a" beside "a/b" or with names that
// differ only in case, the file is named by the key's hash.
func (e *bucketExport) createFile(key string) (string, *os.File, error) {
	create := func(name string) (*os.File, error) {
		full := filepath.Join(e.dir, name)
		if err := os.MkdirAll(filepath.Dir(full), 0o700); err != nil {
			return nil, err
		}
		return os.OpenFile(full, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	}
	if name, ok := naturalPath(key); ok {
		if file, err := create(name); err == nil {
			return name, file, nil
		}
	}
	name := fmt.Sprintf("%s/%x", otherFolder, sha256.Sum256([]byte(key)))
	file, err := create(name)
	return name, file, err
}

// naturalPath is the path that mirrors a key. There is none for a key with an empty or overlong segment.
func naturalPath(key string) (string, bool) {
	segments := []string{filesFolder}
	for segment := range strings.SplitSeq(key, "/") {
		escaped := migrate.EscapeName(segment)
		if escaped == "" || len(escaped) > maxSegmentBytes {
			return "", false
		}
		segments = append(segments, escaped)
	}
	return path.Join(segments...), true
}

// fileTime is the date that a member's program gave the file, in seconds in the metadata "mtime", or else the object's.
func fileTime(info *admin.ObjectInfo) time.Time {
	seconds, err := strconv.ParseFloat(info.Metadata["mtime"], 64)
	if err == nil && seconds > 0 && seconds < math.MaxUint32 {
		return time.UnixMilli(int64(math.Round(seconds * 1000)))
	}
	return info.Modified
}

func (e *bucketExport) writeItems(ctx context.Context, out *json.Encoder) error {
	partitions := clusterPartitions(ctx, e.run.Target, e.bucket.Name)
	return mergeKeys(func(partition string) error {
		partitions.take(partition)
		items := clusterItems(ctx, e.run.Target, e.bucket.Name, partition)
		err := mergeKeys(func(key string) error {
			item := items.take(key)
			size, _ := valueBytes(*item)
			e.run.Count(itemKind, migrate.Created, 1, int64(size))
			e.bucket.ItemCount++
			return out.Encode(exportedItem{partition, key, item.Values})
		}, items)
		if _, isRefused := errors.AsType[*admin.Error](err); isRefused && !migrate.IsFatal(err) {
			e.run.Omit(fmt.Sprintf("bucket %s: K2V partition %q", e.bucket.Name, partition), err.Error())
			return nil
		}
		return err
	}, partitions)
}
