package pdftext

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func streamOf(entries, data string) string {
	return fmt.Sprintf("<<%s/Length %d>>stream\n%s\nendstream", entries, len(data), data)
}

// pdfOf returns a file of one page. The contents are object 4, the font F is 5, and the forms X and Y are 6 and 7.
func pdfOf(objects ...string) string {
	objects = append([]string{
		"<</Type/Catalog/Pages 2 0 R>>",
		"<</Kids[3 0 R 2 0 R]/Resources<</Font<</F 5 0 R>>/XObject<</X 6 0 R/Y 7 0 R>>>>>>", // it is its own kid
		"<</Contents 4 0 R>>",
	}, objects...)
	file, table := "%PDF-1.4\n", ""
	for i, object := range objects {
		table += fmt.Sprintf("%010d 00000 n \n", len(file))
		file += fmt.Sprintf("%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return fmt.Sprintf("%sxref\n1 %d\n%strailer<</Root 1 0 R/Prev %d>>\nstartxref\n%[4]d\n%%%%EOF", // and its own past
		file, len(objects), table, len(file))
}

const helvetica = "<</Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>"

func page(operators string) string { return streamOf("", "BT /F 10 Tf "+operators+" ET") }

func extract(t testing.TB, file string) (string, error) {
	return Extract(t.Context(), strings.NewReader(file), int64(len(file)), 1000)
}

var examples = map[string]struct{ file, want string }{
	"gaps are spaces, kerning is not": {pdfOf(page("[(a)-30(b)-300(c)]TJ 12 TL (d)'"), helvetica), "ab c\nd"},
	"escapes":                         {pdfOf(page(`(\(\351(x)\)\`+"\n"+`y)Tj <4 1 4>Tj`), helvetica), "(é(x))yA@"},
	"rotated text":                    {pdfOf(page("0 1 -1 0 0 0 Tm (ab)Tj 10 0 Td (c)Tj"), helvetica), "abc"},
	"glyph names": {
		pdfOf(page(`(\1\2\3\4)Tj`), "<</Encoding<</Differences[1/eacute/f_i/uni20AC/oe.alt]>>>>"), "éfi€œ",
	},
	"accents as TeX draws them": {pdfOf(page(`[(\23)500(et\23)500(e)]TJ`), "<</Subtype/Type1>>"), "été"},
	"ranges of ToUnicode": {
		pdfOf(page("<000100020003>Tj"), "<</Subtype/Type0/ToUnicode 6 0 R/DescendantFonts[<</W[1[500]2 3 400]>>]>>",
			streamOf("", "2 beginbfrange <0001><0002><0061> <0003><0003>[<D83CDFB5>] endbfrange")), "ab🎵",
	},
	"actual text":  {pdfOf(page("/Span<</ActualText(fi)>>BDC (xyz)Tj EMC (n)Tj"), helvetica), "fin"},
	"inline image": {pdfOf(page("BI /W 1 ID (\xff EI \xfe( EI (a)Tj"), helvetica), "a"},
	"a form that draws itself": {
		pdfOf(page("/X Do"), helvetica, streamOf("/Subtype/Form", "BT (a)Tj ET /X Do")), "a",
	},
	"a length that is the stream": {pdfOf("<</Length 4 0 R>>stream\nBT /F 9 Tf (a)Tj\nendstream", helvetica), "a"},
	"wrong offsets":               {"a mail header\n" + pdfOf(page("(a)Tj"), helvetica), "a"},
	"no cross-references":         {strings.Split(pdfOf(page("(a)Tj"), helvetica), "xref")[0], "a"},
	"a scan":                      {pdfOf(page("/X Do"), helvetica, streamOf("/Subtype/Image/Filter/DCTDecode", "x")), ""},
}

func TestExamples(t *testing.T) {
	for name, c := range examples {
		if got, err := extract(t, c.file); got != c.want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func deflate(data string) string {
	var packed bytes.Buffer
	w, _ := zlib.NewWriterLevel(&packed, zlib.BestSpeed)
	w.Write([]byte(data))
	w.Close()
	return packed.String()
}

func TestLimitsEndAFileAndKeepItsTextSoFar(t *testing.T) {
	const start = "BT /F 9 Tf (a)Tj "
	for name, file := range map[string]string{
		"nesting": pdfOf(page("(a)Tj"+strings.Repeat("[", 100_000)), helvetica),
		"an endless string": pdfOf(
			streamOf("/Filter[/Fl/Fl]", deflate(deflate(start+"("+strings.Repeat("x", 2*maxObjectBytes)))), helvetica),
		"endless operands": pdfOf(streamOf("/Filter/Fl", deflate(start+strings.Repeat("0 ", 1<<20))), helvetica),
		"forms that multiply": pdfOf(page("(a)Tj"+strings.Repeat("/X Do", 1000)), helvetica,
			streamOf("/Subtype/Form", strings.Repeat("/Y Do", 1000)), streamOf("/Subtype/Form", "")),
		"a huge CMap": pdfOf(page("(a)Tj /X Do"), helvetica,
			streamOf("/Subtype/Form/Resources<</Font<</G<</ToUnicode 7 0 R>>>>>>", "/G 1 Tf"),
			streamOf("", strings.Repeat("<0000><ffff><0041> endbfrange ", 1000))),
	} {
		if got, err := extract(t, file); got != "a" || !errors.Is(err, ErrTooComplex) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func FuzzExtract(f *testing.F) {
	for _, c := range examples {
		f.Add(c.file)
	}
	f.Fuzz(func(t *testing.T, file string) {
		if got, _ := extract(t, file); len(got) > 2000+8*len(file) {
			t.Errorf("got %d bytes", len(got))
		}
	})
}
