package k2v

import (
	"encoding/base64"
	"net/http"
	"strconv"

	"grange/internal/cluster/index/item"
	"grange/internal/store"
)

const (
	// questionsMax is how many questions or ranges a batch may have, and how many partitions one that writes.
	questionsMax = 1000
	// insertsMax is how many items a batch may write.
	insertsMax = 10_000
)

// insert is one item of an InsertBatch.
type insert struct {
	Partition *string `json:"pk"`
	Key       *string `json:"sk"`
	Token     *string `json:"ct"`
	Value     *string `json:"v"`
}

// partition is the JSON form of the counts of a partition.
type partition struct {
	Key       string `json:"pk"`
	Entries   int64  `json:"entries"`
	Conflicts int64  `json:"conflicts"`
	Values    int64  `json:"values"`
	Bytes     int64  `json:"bytes"`
}

func readIndex(c *call) error {
	f, err := filterOf(c)
	if err != nil {
		return err
	}
	span, err := f.span()
	if err != nil {
		return err
	}
	answer := struct {
		filter
		Partitions []partition `json:"partitionKeys"`
		More       bool        `json:"more"`
		NextStart  *string     `json:"nextStart"`
	}{filter: f, Partitions: []partition{}}
	for left := f.limit(); left > 0; left = f.limit() - len(answer.Partitions) {
		page, err := c.store.ItemPartitions(c.ctx, c.bucket, item.Partitions{
			Span: span, Reverse: f.Reverse, Limit: left,
		})
		if err != nil {
			return err
		}
		for _, p := range page.Partitions {
			answer.Partitions = append(answer.Partitions, partition{p.Key, p.Items, p.Conflicts, p.Values, p.Bytes})
		}
		if answer.More = page.More; !page.More {
			break
		}
		answer.NextStart = &page.Next
		span = behind(span, f.Reverse, page.Next)
	}
	if !answer.More {
		answer.NextStart = nil
	}
	c.sendJSON(http.StatusOK, answer)
	return nil
}

// filterOf reads a filter from the query.
func filterOf(c *call) (f filter, err error) {
	for name, into := range map[string]**string{"prefix": &f.Prefix, "start": &f.Start, "end": &f.End} {
		if values, there := c.signed.Query[name]; there {
			*into = &values[0]
		}
	}
	if text := c.signed.Query.Get("limit"); text != "" {
		limit, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return f, refuse(InvalidRequest, "The limit %q is no number.", text)
		}
		f.Limit = &limit
	}
	if text := c.signed.Query.Get("reverse"); text != "" {
		if f.Reverse, err = strconv.ParseBool(text); err != nil {
			return f, refuse(InvalidRequest, "The parameter reverse is true or false, not %q.", text)
		}
	}
	return f, nil
}

func insertBatch(c *call) error {
	ops, err := decodeList[insert](c, insertsMax)
	if err != nil {
		return err
	}
	var order []string
	writes := map[string][]store.ItemWrite{}
	for i, op := range ops {
		if op.Partition == nil || op.Key == nil || *op.Partition == "" {
			return refuse(InvalidRequest, "Item %d of the batch has no pk or no sk.", i)
		}
		if err := checkKeys(*op.Partition, *op.Key); err != nil {
			return err
		}
		w := store.ItemWrite{Key: *op.Key, Deleted: op.Value == nil}
		var err error
		if op.Value != nil {
			if w.Data, err = base64.StdEncoding.DecodeString(*op.Value); err != nil {
				return refuse(InvalidBase64, "The value of item %d of the batch is no base64.", i)
			}
		}
		token := ""
		if op.Token != nil {
			token = *op.Token
		}
		if w.Condition, err = seen(token, *op.Partition, *op.Key); err != nil {
			return err
		}
		if writes[*op.Partition] == nil {
			order = append(order, *op.Partition)
		}
		writes[*op.Partition] = append(writes[*op.Partition], w)
		if len(writes[*op.Partition]) > item.WritesMax {
			return refuse(InvalidRequest, "A batch has at most %d items of one partition.", item.WritesMax)
		}
	}
	if len(order) > questionsMax {
		return refuse(InvalidRequest, "A batch writes to at most %d partitions.", questionsMax)
	}
	for _, p := range order {
		if _, err := c.change(p, writes[p]); err != nil {
			return err
		}
	}
	return c.send(http.StatusNoContent, nil)
}

// entry is the JSON form of an item in an answer.
type entry struct {
	Key    string   `json:"sk"`
	Token  string   `json:"ct"`
	Values [][]byte `json:"v"`
}

func entryOf(i *store.Item) entry {
	return entry{i.Key, tokenOf(i.Partition, i.Key, i.Revision), valuesOf(i)}
}

// selection is a question about items, which its answer repeats.
type selection struct {
	Partition string `json:"partitionKey"`
	filter
	SingleItem bool `json:"singleItem"`
}

// span are the keys that are meant.
func (s *selection) span() (item.Span, error) {
	switch {
	case s.Partition == "":
		return item.Span{}, refuse(InvalidRequest, "The partitionKey is missing.")
	case !s.SingleItem:
		return s.filter.span()
	case s.Start == nil || s.Prefix != nil || s.End != nil || s.Limit != nil || s.Reverse:
		return item.Span{}, refuse(InvalidRequest, "With singleItem there is a start, and no prefix, end, limit or reverse.")
	default:
		return item.Span{From: *s.Start, To: *s.Start + "\x00", Bounded: true}, nil
	}
}

// question is one of a ReadBatch.
type question struct {
	selection
	ConflictsOnly bool `json:"conflictsOnly"`
	Tombstones    bool `json:"tombstones"`
}

type answer struct {
	question
	Items     []entry `json:"items"`
	More      bool    `json:"more"`
	NextStart *string `json:"nextStart"`
}

func readBatch(c *call) error {
	questions, err := decodeList[question](c, questionsMax)
	if err != nil {
		return err
	}
	answers, room := make([]answer, len(questions)), int64(answerMax)
	for i, q := range questions {
		if answers[i], err = c.answer(q, &room); err != nil {
			return err
		}
	}
	c.sendJSON(http.StatusOK, answers)
	return nil
}

// answerMax is about how many bytes of items an answer has: a page ends there, and the next one goes on.
const answerMax = 4 << 20

// answer reads the items of one question, as long as there is room in the document.
func (c *call) answer(q question, room *int64) (a answer, err error) {
	a = answer{question: q, Items: []entry{}}
	span, err := q.span()
	if err != nil {
		return a, err
	}
	for left := q.limit(); left > 0; left = q.limit() - len(a.Items) {
		switch {
		case *room <= 0 && a.More:
			return a, nil
		case *room <= 0:
			return a, refuse(InvalidRequest, "The answers are larger than %d bytes together: ask less at a time.", answerMax)
		}
		page, err := c.store.Items(c.ctx, c.bucket, item.Range{
			Partition: q.Partition, Span: span, Reverse: q.Reverse, Conflicts: q.ConflictsOnly,
			Tombstones: q.Tombstones, Limit: left,
		}, c.reader())
		if err != nil {
			return a, err
		}
		for i := range page.Items {
			a.Items = append(a.Items, entryOf(&page.Items[i]))
			*room -= page.Items[i].Weight()
		}
		if !page.More {
			a.More, a.NextStart = false, nil
			return a, nil
		}
		a.More, a.NextStart = true, &page.Next
		span = behind(span, q.Reverse, page.Next)
	}
	return a, nil
}

func deleteBatch(c *call) error {
	ranges, err := decodeList[selection](c, questionsMax)
	if err != nil {
		return err
	}
	type deleted struct {
		Partition  string  `json:"partitionKey"`
		Prefix     *string `json:"prefix"`
		Start      *string `json:"start"`
		End        *string `json:"end"`
		SingleItem bool    `json:"singleItem"`
		Items      int     `json:"deletedItems"`
	}
	answers := make([]deleted, len(ranges))
	for i, r := range ranges {
		answers[i] = deleted{r.Partition, r.Prefix, r.Start, r.End, r.SingleItem, 0}
		if answers[i].Items, err = c.deleteRange(r); err != nil {
			return err
		}
	}
	c.sendJSON(http.StatusOK, answers)
	return nil
}

// deleteRange deletes what it finds, page by page. What is written meanwhile stays.
func (c *call) deleteRange(r selection) (deleted int, err error) {
	span, err := r.span()
	if err != nil {
		return 0, err
	}
	for {
		page, err := c.store.ItemRevisions(c.ctx, c.bucket, item.Range{
			Partition: r.Partition, Span: span, Limit: item.WritesMax,
		})
		if err != nil {
			return deleted, err
		}
		writes := make([]store.ItemWrite, 0, len(page.Items))
		for _, i := range page.Items {
			writes = append(writes, store.ItemWrite{
				Key: i.Key, Deleted: true, Condition: item.Condition{Rule: item.Seen, Revision: i.Revision},
			})
		}
		if len(writes) > 0 {
			if _, err := c.change(r.Partition, writes); err != nil {
				return deleted, err
			}
		}
		deleted += len(writes)
		if !page.More {
			return deleted, nil
		}
		span.From = page.Next
	}
}
