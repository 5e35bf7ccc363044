package postgres

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
)

// drillRepository checks that a restored bucket, if it is a cluster's, has all that pgBackRest needs to restore the
// latest state. It counts the files and segments. The drill itself has read them to their ends.
func drillRepository(ctx context.Context, from *store.Store, v catalog.View, b *catalog.Bucket) (int64, error) {
	account, err := v.Account(b.Account)
	name, isCluster := strings.CutPrefix(account.Name, accountPrefix)
	if err != nil || !isCluster {
		return 0, nil //nolint:nilerr // a bucket without an account is no cluster's
	}
	c, err := clusters.Get(v, name)
	if err != nil {
		return 0, nil //nolint:nilerr // the record is gone, or the drill has reported it
	}
	if own, err := c.findBucket(v); err != nil || own.ID != b.ID {
		return 0, nil //nolint:nilerr // an operator has added a bucket to the account
	}
	s := &Service{Store: from}
	repo, err := s.readRepository(ctx, b, name)
	if err != nil {
		return 0, err
	}
	if len(repo.backups) == 0 {
		keys, err := s.readKeys(ctx, b, name)
		if err == nil && keys.isInitialized() && !c.Removed {
			err = fmt.Errorf("the cluster %s has no base backup: see \"grange postgres backup\"", name)
		}
		return 0, err
	}
	last := repo.backups[len(repo.backups)-1].Label
	needed, err := s.readManifest(ctx, b, "backup/"+name+"/", last)
	if err != nil {
		return 0, fmt.Errorf("read the manifest of the base backup %s: %w", last, err)
	}
	needed.objects["archive/"+name+"/archive.info"] = true
	for key := range needed.objects {
		if err := s.checkExists(ctx, b, key); err != nil {
			return 0, fmt.Errorf("the base backup %s needs %s: %w", last, key, err)
		}
	}
	segments, err := s.checkWAL(ctx, b, repo, needed)
	if err != nil {
		return 0, fmt.Errorf("after the base backup %s: %w", last, err)
	}
	return int64(len(needed.objects)) + segments, nil
}

// backupNeeds is what the restore of a base backup reads.
type backupNeeds struct {
	objects map[string]bool
	// firstWAL and lastWAL are the segments that make it consistent.
	firstWAL, lastWAL ArchivedWAL
}

// readManifest reads a backup's backup.manifest, an INI file whose values are JSON.
func (s *Service) readManifest(ctx context.Context, b *catalog.Bucket, dir, label string) (backupNeeds, error) {
	needs := backupNeeds{objects: map[string]bool{}}
	o, err := s.Store.Head(ctx, b, dir+label+"/backup.manifest", nil)
	if err != nil {
		return needs, err
	}
	defer o.Close()
	content, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return needs, err
	}
	defer content.Close()
	var section, extension string
	lines := bufio.NewScanner(content)
	for lines.Scan() {
		key, value, isPair := strings.Cut(lines.Text(), "=")
		text := strings.Trim(value, `"`)
		switch {
		case !isPair:
			section = key
		case key == "backup-archive-start":
			needs.firstWAL.Name = text
		case key == "backup-archive-stop":
			needs.lastWAL.Name = text
		case key == "option-compress-type" && text != "none":
			extension = "." + text
		case section == "[target:file]":
			fields := jsonFields([]byte(value))
			holder, _ := fields["reference"].(string)
			holder = dir + cmp.Or(holder, label)
			if bundle, ok := fields["bni"].(float64); ok {
				needs.objects[fmt.Sprintf("%s/bundle/%.0f", holder, bundle)] = true
			} else if fields["bi"] != nil { // block incremental
				needs.objects[holder+"/"+key+".pgbi"] = true
			} else if fields["size"] != 0.0 {
				needs.objects[holder+"/"+key+extension] = true
			}
		}
	}
	if !segmentName.MatchString(needs.firstWAL.Name) || !segmentName.MatchString(needs.lastWAL.Name) {
		return needs, cmp.Or(lines.Err(), errors.New("it names no WAL"))
	}
	return needs, lines.Err()
}

func (s *Service) checkExists(ctx context.Context, b *catalog.Bucket, key string) error {
	o, err := s.Store.Head(ctx, b, key, nil)
	if err == nil {
		o.Close()
	}
	return err
}

// checkWAL fails unless the archive has every segment from a backup's first to its own last. It counts them.
func (s *Service) checkWAL(
	ctx context.Context, b *catalog.Bucket, repo repositoryState, needs backupNeeds,
) (int64, error) {
	entries, err := s.listDirectory(ctx, b, repo.archive)
	if err != nil {
		return 0, err
	}
	archived := map[int64]bool{}
	for _, entry := range entries {
		if !entry.CommonPrefix || path.Base(entry.Key) < needs.firstWAL.Name[:16] {
			continue
		}
		files, err := s.listDirectory(ctx, b, entry.Key)
		if err != nil {
			return 0, err
		}
		for _, file := range files {
			if match := segmentFile.FindStringSubmatch(path.Base(file.Key)); match != nil {
				archived[(&ArchivedWAL{Name: match[1]}).segmentNumber()] = true
			}
		}
	}
	first := needs.firstWAL.segmentNumber()
	last := max(needs.lastWAL.segmentNumber(), cmp.Or(repo.lastWAL, &needs.lastWAL).segmentNumber())
	for number := first; number <= last; number++ {
		if !archived[number] {
			return 0, fmt.Errorf("the WAL archive lacks the segment at %X/%X", number*walSegmentBytes>>32,
				uint32(number*walSegmentBytes))
		}
	}
	return last - first + 1, nil
}
