package index

import (
	"fmt"
	"testing"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
)

// BenchmarkTree compares a flat bucket and a tree in Pebble, at two sizes, with 100 files in each folder.
func BenchmarkTree(b *testing.B) {
	keyOf := func(i int) string { return fmt.Sprintf("archive/%d/%d/%d.jpg", i/10_000, i/100%100, i%100) }
	for _, files := range []int{10_000, 100_000} {
		for _, kind := range []string{"flat", "tree"} {
			db := openBench(b)
			w := &world{t: b, db: db, machine: NewMachine(testSpace)}
			bucket := benchPut("", 0).Version.Bucket
			w.mustOK(object.SetVersioning{Bucket: bucket, Mode: engine.Enabled})
			if kind == "tree" {
				w.mustOK(object.ConvertToTree{Bucket: bucket})
			}
			fillBench(b, db, files, func(i int) []byte { return Encode(benchPut(keyOf(i), 10)) })
			run := func(name string, do func(i int) error) {
				i := 0
				b.Run(fmt.Sprintf("%s/%s/%d", name, kind, files), func(b *testing.B) {
					for ; b.Loop(); i++ {
						if err := do(i); err != nil {
							b.Fatal(err)
						}
					}
				})
			}
			run("head", func(i int) error {
				_, err := w.view().Latest(bucket, keyOf(i*7919%files))
				return err
			})
			run("list-1000", func(int) error {
				_, err := w.view().List(object.ListQuery{Bucket: bucket, Max: 1000})
				return err
			})
			run("versions-1000", func(int) error {
				_, err := w.view().ListVersions(object.VersionsQuery{Bucket: bucket, Max: 1000})
				return err
			})
			run("put", func(i int) error {
				w.mustOK(benchPut(keyOf(i*7919%files), 10))
				return nil
			})
			if kind == "tree" {
				names := []string{"archive/", "renamed/"}
				run("move", func(i int) error {
					w.mustOK(object.Move{Bucket: bucket, From: names[i%2], To: names[1-i%2]})
					return nil
				})
			}
		}
	}
}
