//go:build cluster

package cluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
)

// s3fsScript mounts a bucket on $1 for the time of a command. Its arguments are the mount point, the endpoint, the
// region and the command.
const s3fsScript = `s3fs speed "$1" -f -o "url=$2,endpoint=$3,use_path_request_style" >&2 &
dir=$1; shift 3
until mountpoint -q "$dir"; do kill -0 $! || exit; sleep 0.1; done
"$@"; status=$?
umount "$dir"; wait; exit $status`

// Prints the table of docs/apps/directories.md.
func TestDirectorySpeedBetweenTowns(t *testing.T) {
	measurement(t, "geo-store", *geo)
	c := startAppCluster(t)
	s := c.sites[0]
	speed := []string{"/usr/bin/python3", publicScript(c, "directory_speed.py")}
	client := siteS3Client(s, fleet.AccessKey, fleet.SecretKey)
	answer, err := client.Do(t.Context(), s3.Request{Method: "PUT", Bucket: "speed"})
	if err != nil || !answer.OK() {
		t.Fatalf("create a bucket: %v, %v", answer, err)
	}
	for _, name := range []string{"local", "bucket"} {
		must(t, os.Mkdir(filepath.Join(s.dir, name), 0o755))
	}
	inS3fs := []string{"sh", "-c", s3fsScript, "sh", "bucket", s.URL(), fleet.Region}
	places := []struct {
		name    string
		command []string
	}{
		{"local disk", slices.Concat(speed, []string{"local"})},
		{"`--dir`", directoryCommand(s, "speed", nil, slices.Concat(speed, []string{"data"})...)},
		{"`--dir-sync`", directoryCommand(s, "sync", []string{"--dir-sync"}, slices.Concat(speed, []string{"data"})...)},
		{"s3fs", slices.Concat(inS3fs, speed, []string{"bucket"})},
	}
	key := []string{"AWSACCESSKEYID=" + fleet.AccessKey, "AWSSECRETACCESSKEY=" + fleet.SecretKey}
	table := "| Operation |"
	milliseconds := make([]map[string]float64, len(places))
	for i, place := range places {
		output, err := s.run(key, place.command...)
		must(t, err)
		must(t, json.Unmarshal([]byte(output), &milliseconds[i]))
		table += " " + place.name + " |"
	}
	rows := []string{table + " `--dir` ÷ local | s3fs ÷ `--dir` |"}
	local, directory, s3fs := milliseconds[0], milliseconds[1], milliseconds[3]
	for _, operation := range slices.Sorted(maps.Keys(local)) {
		rows = append(rows, fmt.Sprintf("| %s | %.3g | %.3g | %.3g | %.4g | %.3g | %.4g |", operation,
			local[operation], directory[operation], milliseconds[2][operation], s3fs[operation],
			directory[operation]/local[operation], s3fs[operation]/directory[operation]))
	}
	t.Logf("milliseconds for each operation:\n%s", strings.Join(rows, "\n"))
}
