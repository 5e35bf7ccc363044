package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"grange/internal/lib/trace/tracetest"
)

// tree is the spans of one trace by their ids.
type tree map[string]tracetest.Span

func newTree(spans []tracetest.Span, trace string) tree {
	f := tree{}
	for _, s := range spans {
		if s.Trace == trace {
			f[s.ID] = s
		}
	}
	return f
}

// path is the names from the root to the span, each with the letter of its node.
func (f tree) path(s tracetest.Span, letters map[string]string) string {
	step := letters[s.Node] + " " + s.Name
	if s.Parent == "" {
		return step
	}
	above, ok := f[s.Parent]
	if !ok {
		return "lost > " + step
	}
	return f.path(above, letters) + " > " + step
}

func (f tree) paths(letters map[string]string) (paths []string) {
	for _, s := range f {
		paths = append(paths, f.path(s, letters))
	}
	slices.Sort(paths)
	return paths
}

func rootsNamed(spans []tracetest.Span, name string) (roots []tracetest.Span) {
	for _, s := range spans {
		if s.Parent == "" && s.Name == name {
			roots = append(roots, s)
		}
	}
	return roots
}

func TestOnePutThroughANodeThatDoesNotLeadIsOneTraceOfBothNodes(t *testing.T) {
	collector := tracetest.NewCollector(t)
	dir, otlp := t.TempDir(), "GRANGE_OTLP_ENDPOINT="+collector.URL
	a := startMember(t, dir, "a", otlp)
	b := startMember(t, dir, "b", a.invite(t), otlp) // has no place in the layout, and no replica of the bucket's group
	letters := map[string]string{}
	for letter, m := range map[string]*member{"a": a, "b": b} {
		s, err := m.api.Status(t.Context())
		must(t, err)
		letters[s.Node] = letter
	}
	content := strings.Repeat("told by both. ", 20_000) // one block
	b.put(t, "/first/traced", content)
	b.wants(t, "/first/traced", content)
	must(t, b.stop()) // which tells what is left
	must(t, a.stop())

	spans := collector.Spans()
	puts := rootsNamed(spans, "s3 PutObject")
	if len(puts) != 1 {
		t.Fatalf("got %d traces of the put, want one: %+v", len(puts), puts)
	}
	f := newTree(spans, puts[0].Trace)
	paths := f.paths(letters)
	want := []string{
		"b s3 PutObject > b store write blocks > b block put > b block/put > a block/put > a block write",
		"b s3 PutObject > b store propose > b group propose > b group propose elsewhere > b group/propose > a " +
			"group/propose > a group propose",
	}
	for _, w := range want {
		if !slices.Contains(paths, w) {
			t.Errorf("the trace has no %q", w)
		}
	}
	if i := slices.IndexFunc(paths, func(p string) bool { return strings.HasPrefix(p, "lost") }); i >= 0 {
		t.Errorf("the span above %q is missing", paths[i])
	}
	if t.Failed() {
		t.Logf("got\n%s", strings.Join(paths, "\n"))
	}
	got := puts[0].Attributes
	if got["grange.bucket"] != "first" || got["http.response.status_code"] != "200" ||
		len(got["grange.request_id"]) != 16 ||
		got["http.request.body.size"] != fmt.Sprint(len(content)) {
		t.Errorf("attributes of the request: got %v", got)
	}
	for _, s := range f {
		if s.Name == "block put" && (s.Attributes["grange.zones_stored"] != "a" ||
			s.Attributes["grange.copies_later"] != "0") {
			t.Errorf("attributes of the block: got %v", s.Attributes)
		}
		if s.Name == "group propose" && letters[s.Node] == "a" && s.Attributes["grange.leads"] != "true" {
			t.Errorf("attributes of the proposal at its leader: got %v", s.Attributes)
		}
		if s.Name == "group propose elsewhere" && s.Attributes["grange.attempts"] != "1" {
			t.Errorf("attributes of the proposal: got %v", s.Attributes)
		}
	}
	gets := rootsNamed(spans, "s3 GetObject")
	if len(gets) != 1 {
		t.Fatalf("got %d traces of the get, want one: %+v", len(gets), gets)
	}
	checkRead(t, newTree(spans, gets[0].Trace), len(content))
}

// checkRead wants one span for all pieces of a read.
func checkRead(t *testing.T, f tree, size int) {
	t.Helper()
	var reads []tracetest.Span
	for _, s := range f {
		if s.Name == "store read blocks" {
			reads = append(reads, s)
		}
		if s.Name == "block/read" {
			t.Error("a read tells about its pieces")
		}
	}
	if len(reads) != 1 || reads[0].Attributes["grange.bytes"] != fmt.Sprint(size) || reads[0].Failed {
		t.Errorf("reads: got %+v", reads)
	}
}

func TestANodeWhoseCollectorIsAwayServesAllTheSame(t *testing.T) {
	l := settings(t, t.TempDir(), "GRANGE_OTLP_ENDPOINT=http://127.0.0.1:1")
	r := start(t, l)
	for i := range 3 {
		path := fmt.Sprintf("/first/%d", i)
		if status, text := r.do(t, http.MethodPut, path, strings.NewReader("kept")); status != http.StatusOK {
			t.Errorf("put %s: got %d %s", path, status, text)
		}
	}
	must(t, r.stop())
}
