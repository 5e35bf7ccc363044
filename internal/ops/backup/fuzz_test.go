package backup

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/repo"
)

// FuzzVersions reads what a list of versions may hold, as a restore and a check do.
func FuzzVersions(f *testing.F) {
	payload := object.EncodePayload(&object.Payload{Extents: []engine.Extent{{Hash: repo.Hash{1}, Size: 5, Length: 5}}})
	raw, err := proto.Marshal(&backuppb.VersionPage{Versions: []*backuppb.Version{{
		Key: []byte("k"), Record: []byte{1},
		Payload: payload, Inline: make([]byte, 32),
	}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, raw []byte) {
		var page backuppb.VersionPage
		if proto.Unmarshal(raw, &page) != nil {
			return
		}
		w := &walker{ctx: t.Context(), visit: func(repo.Hash) (bool, error) { return false, nil }}
		_ = w.versions(&page) // what it refuses is an error
		for _, v := range page.GetVersions() {
			e := object.Exported{Key: string(v.GetKey()), Record: v.GetRecord()}
			if _, err := e.Version(1); err != nil {
				continue
			}
			if p, err := object.DecodePayload(v.GetPayload()); err == nil && len(object.EncodePayload(&p)) == 0 {
				t.Fatal("a payload became nothing")
			}
		}
	})
}
