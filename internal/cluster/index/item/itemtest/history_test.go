package itemtest_test

import (
	"testing"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/item/itemtest"
)

// story makes a history of one space out of operations that follow each other.
func story(ops ...itemtest.Op) []itemtest.Op {
	for i := range ops {
		ops[i].Client, ops[i].Space = i, "space"
		ops[i].Call, ops[i].Return = time.Duration(10*i), time.Duration(10*i+5)
	}
	return ops
}

// write is a write of the first item at a revision, which becomes its value.
func write(revision uint64, value string, rule item.Rule, seen itemtest.Values, wanted uint64) (o itemtest.Op) {
	o.Writes, o.Revision = true, revision
	o.Of[0], o.Written[0], o.Rules[0], o.Seen[0], o.Revisions[0] = true, value, rule, seen, wanted
	return o
}

// refused is a write whose condition did not hold.
func refused(o itemtest.Op) itemtest.Op {
	o.Refused, o.Revision = o.Of, 0
	return o
}

// read found that of the first item.
func read(found itemtest.Values, revision uint64) (o itemtest.Op) {
	o.Of[0], o.Seen[0], o.Revisions[0] = true, found, revision
	return o
}

// watched told what is new since a revision, up to another one.
func watched(since, upTo uint64, o itemtest.Op) itemtest.Op {
	o.Changes, o.Since, o.Revision = true, since, upTo
	return o
}

// both is a write of the second item along with the first.
func both(o itemtest.Op) itemtest.Op {
	o.Of[1], o.Written[1] = true, "second"
	return o
}

// second found that of the second item.
func second(found itemtest.Values, revision uint64) (o itemtest.Op) {
	o.Of[1], o.Seen[1], o.Revisions[1] = true, found, revision
	return o
}

func TestHistoryIsRightOrWrong(t *testing.T) {
	a, b := write(1, "a", item.Always, "", 0), write(2, "b", item.Seen, "", 0)
	anew := write(2, "b", item.Absent, "", 0)
	gone := write(3, itemtest.Tombstone(3), item.Seen, "a b", 0)
	var forget itemtest.Op
	forget.Forget(0, 3)
	anewToo := watched(0, 3, itemtest.Op{})
	anewToo.Began = 3
	for name, test := range map[string]struct {
		ops   []itemtest.Op
		right bool
	}{
		"values that nobody has merged":              {story(a, b, read("a b", 2)), true},
		"a value that is lost":                       {story(a, b, read("b", 2)), false},
		"a value under an old revision":              {story(a, b, read("a b", 1)), false},
		"a write over all":                           {story(a, b, write(3, "c", item.Always, "", 0), read("c", 3)), true},
		"a deletion that leaves a tombstone":         {story(a, b, gone, read("deleted@3", 3)), true},
		"a new item in the place of a deleted one":   {story(a, b, gone, write(4, "c", item.Absent, "", 0)), true},
		"a new item over one that is there":          {story(a, anew), false},
		"a new item refused over one that is there":  {story(a, refused(anew)), true},
		"a new item refused without a reason":        {story(refused(write(1, "b", item.Absent, "", 0))), false},
		"an unchanged item":                          {story(a, write(2, "c", item.Unchanged, "", 1), read("c", 2)), true},
		"an unchanged item that was changed":         {story(a, b, write(3, "c", item.Unchanged, "", 1)), false},
		"a refusal that wrote something":             {story(a, refused(anew), read("b", 2)), false},
		"a batch":                                    {story(both(a), read("a", 1), second("second", 1)), true},
		"a batch of which half is there":             {story(both(a), read("a", 1), second("", 0)), false},
		"a deletion that is forgotten":               {story(a, b, gone, forget, read("", 0)), true},
		"an item that is forgotten without deletion": {story(a, b, forget, read("", 0)), false},
		"a watch that does not say it has forgotten": {story(a, b, gone, forget, watched(2, 3, itemtest.Op{})), false},
		"a watch that begins after the forgetting":   {story(a, b, gone, forget, anewToo), true},
		"a watch that tells all":                     {story(a, b, watched(1, 2, read("a b", 2))), true},
		"a watch that tells of nothing":              {story(a, b, watched(2, 2, itemtest.Op{})), true},
		"a watch that misses a change":               {story(a, b, watched(1, 2, itemtest.Op{})), false},
		"a watch that tells what was told before":    {story(a, b, watched(2, 2, read("a b", 2))), false},
		"a watch that ends before the last change":   {story(a, b, watched(0, 1, itemtest.Op{})), true},
		"a watch that goes on behind a later change": {story(a, watched(1, 2, itemtest.Op{}), b), false},
	} {
		if wrong := itemtest.Check(test.ops, time.Minute); (len(wrong) == 0) != test.right {
			t.Errorf("%s: %q", name, wrong)
		}
	}
}
