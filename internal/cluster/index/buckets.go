package index

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Names tells whether a command, as Encode wrote it, names a bucket of which is says so.
func Names(command []byte, is func(id.Bucket) bool) (bool, error) {
	m := new(indexpb.Command)
	if err := engine.Decode(command, m); err != nil {
		return false, err
	}
	return names(m.ProtoReflect(), is), nil
}

// names looks at all fields that are called bucket, however deep: no command may be forgotten here.
func names(m protoreflect.Message, is func(id.Bucket) bool) (found bool) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Name() == "bucket" && f.Kind() == protoreflect.Uint64Kind && !f.IsList():
			found = is(id.Bucket(v.Uint()))
		case f.Message() != nil && f.IsList():
			for i := range v.List().Len() {
				found = found || names(v.List().Get(i).Message(), is)
			}
		case f.Message() != nil && !f.IsMap():
			found = names(v.Message(), is)
		}
		return !found
	})
	return found
}
