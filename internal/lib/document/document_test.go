package document

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"grange/internal/lib/panics"
)

func sample(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func textOf(t testing.TB, name string, data []byte, maxBytes int) (string, error) {
	return Text(t.Context(), name, bytes.NewReader(data), int64(len(data)), maxBytes)
}

func mustRead(t *testing.T, name string, data []byte, o Options) *Document {
	t.Helper()
	d, err := Read(t.Context(), name, bytes.NewReader(data), int64(len(data)), o)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// zipOf takes names and contents in turn.
func zipOf(parts ...string) []byte {
	var file bytes.Buffer
	w := zip.NewWriter(&file)
	for ; len(parts) > 0; parts = parts[2:] {
		part, _ := w.CreateHeader(&zip.FileHeader{Name: parts[0]}) // compression would slow the fuzzer down
		part.Write([]byte(parts[1]))
	}
	w.Close()
	return file.Bytes()
}

func relationshipsTo(kinds ...string) string {
	var all string
	for _, kind := range kinds {
		all += fmt.Sprintf(`<Relationship Id=%q Type="t/%s" Target="%s.xml"/>`, kind, kind, kind)
	}
	return "<Relationships>" + all + "</Relationships>"
}

func ooxmlOf(main string, parts ...string) []byte {
	return zipOf(append(parts, "_rels/.rels", relationshipsTo("officeDocument"), "officeDocument.xml", main,
		"_rels/officeDocument.xml.rels", relationshipsTo("styles", "numbering", "footnotes", "sharedStrings", "sheet"))...)
}

func docxOf(body string, parts ...string) []byte {
	return ooxmlOf("<document><body>"+body+"</body></document>", parts...)
}

func xlsxOf(rows string, parts ...string) []byte {
	return ooxmlOf(`<workbook><sheets><sheet name="S" id="sheet"/></sheets></workbook>`,
		append(parts, "sheet.xml", "<worksheet><sheetData>"+rows+"</sheetData></worksheet>")...)
}

func odfOf(styles, body string) []byte {
	return zipOf("content.xml", "<d><automatic-styles>"+styles+"</automatic-styles><body>"+body+"</body></d>")
}

func odsOf(rows string) []byte {
	return odfOf("", `<spreadsheet><table name="S">`+rows+"</table></spreadsheet>")
}

func TestTextOfFilesThatRealProgramsWrote(t *testing.T) {
	const (
		sentence = "Le chœur a fixé la cotisation à 25 €"
		lists    = "Décisions\nAffiches\nBuffet\n1. Élire le bureau\n2. Voter le budget\n"
		minutes  = "Assemblée générale\n" + sentence + " <b>par an</b>. Secret\n" + lists +
			"Pupitre\tVoix\nFemmes\tSopranos\t12\nAltos\t9\nLes Amis du Chœur"
		accounts = "Comptes\nDate\tLibellé\tInterne\tMontant\tPart\n05/03/2026\tCotisation de Zoé\tx\t1,234.50 €\t25.6%\n" +
			"24/12/2026\tFleurs\ty\t-29.99 €\t100.0%\nTotal\t"
		form = sentence + ".\nUne association (loi 1901)\nZoé Martin\nPage deux"
	)
	for name, want := range map[string]string{
		"python-docx.docx": minutes, "libreoffice.docx": minutes, "libreoffice.odt": minutes,
		"openpyxl.xlsx":   accounts + "=SUM(D2:D4)\nBrouillon\ncaché",
		"libreoffice.ods": accounts + "1,204.51 €\nBrouillon\ncaché",
		"libreoffice.pdf": "Les Amis du Chœur\nAssemblée générale\n" + sentence + " <b>par an</b>.\n" + lists +
			"Pupitre Voix\nFemmes Sopranos 12\nAltos 9",
		"chromium.pdf": "Assemblée générale\n" + sentence + ".", "reportlab.pdf": form, "qpdf-object-streams.pdf": form,
		"qpdf-rc4-40.pdf": form, "qpdf-rc4-128.pdf": form, "qpdf-aes-128.pdf": form, "qpdf-aes-256.pdf": form,
	} {
		got, err := textOf(t, strings.ToUpper(name), sample(t, name), 1000)
		if got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
		}
		got, err = textOf(t, name, sample(t, name), 8)
		if got != cutText(want, 8) || err != nil {
			t.Errorf("%s: the beginning is %q, %v", name, got, err)
		}
	}
}

func TestTextDocumentsKeepTheirStructure(t *testing.T) {
	cell := func(text string, columns, rows int) TableCell {
		return TableCell{Blocks: []Block{{Kind: Paragraph, Text: text}}, ColumnSpan: columns, RowSpan: rows}
	}
	want := &Document{
		Blocks: []Block{
			{Kind: Heading, Level: 1, Text: "Assemblée générale"},
			{Kind: Paragraph, Text: "Le chœur a fixé la cotisation à 25 € <b>par an</b>."},
			{Kind: Heading, Level: 2, Text: "Décisions"},
			{Kind: ListItem, Level: 1, Marker: "•", Text: "Affiches"},
			{Kind: ListItem, Level: 1, Marker: "•", Text: "Buffet"},
			{Kind: ListItem, Level: 1, Marker: "1.", Text: "Élire le bureau"},
			{Kind: ListItem, Level: 1, Marker: "2.", Text: "Voter le budget"},
			{Kind: Table, Rows: [][]TableCell{
				{cell("Pupitre", 2, 1), cell("Voix", 1, 1)},
				{cell("Femmes", 1, 2), cell("Sopranos", 1, 1), cell("12", 1, 1)},
				{cell("Altos", 1, 1), cell("9", 1, 1)},
			}},
		},
		Notes: []Block{{Kind: Paragraph, Text: "Les Amis du Chœur"}}, Omitted: Omissions{Hidden: true},
	}
	for _, name := range []string{"python-docx.docx", "libreoffice.docx", "libreoffice.odt"} {
		if diff := cmp.Diff(want, mustRead(t, name, sample(t, name), Options{})); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestSheetsLeaveOutWhatIsHiddenOrBeyondTheLimits(t *testing.T) {
	for name, amount := range map[string]string{"openpyxl.xlsx": "1\u202f234,50 €", "libreoffice.ods": "1,234.50 €"} {
		want := &Document{Omitted: Omissions{Hidden: true}, Sheets: []Sheet{{
			Name: "Comptes", MoreRows: true, MoreColumns: true, Rows: []SheetRow{
				{1, []SheetCell{{0, "Date", false}, {1, "Libellé", false}, {3, "Montant", false}}},
				{2, []SheetCell{{0, "05/03/2026", true}, {1, "Cotisation de Zoé", false}, {3, amount, true}}},
			},
		}}}
		got := mustRead(t, name, sample(t, name), Options{MaxRows: 2, MaxColumns: 4, Language: "fr"})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	got := mustRead(t, "a.csv", []byte("Nom\x00;Somme\r\n\r\n\"Zo\xe9; Martin\";12,50\r\nLuc;3\r\n"), Options{MaxRows: 2})
	want := []Sheet{{MoreRows: true, Rows: []SheetRow{
		{1, []SheetCell{{0, "Nom", false}, {1, "Somme", false}}},
		{3, []SheetCell{{0, "Zoé; Martin", false}, {1, "12,50", true}}},
	}}}
	if diff := cmp.Diff(want, got.Sheets); diff != "" {
		t.Error(diff)
	}
}

func TestOneSheetIsReadAndAllAreListed(t *testing.T) {
	sheet := func(name string) string {
		return `<table name="` + name + `"><table-row number-rows-repeated="9"><table-cell><p>` + name +
			`</p></table-cell></table-row></table>`
	}
	file := odfOf("", "<spreadsheet>"+sheet("a")+sheet("b")+sheet("c")+"</spreadsheet>")
	got := mustRead(t, "a.ods", file, Options{OnlySheet: 2, MaxItems: 1})
	if len(got.Sheets) != 3 || got.text() != "b\nb\nb" || !got.Truncated {
		t.Errorf("got %+v", got)
	}
}

func TestRarerPartsOfDocuments(t *testing.T) {
	item := func(level int, text string) string {
		return fmt.Sprintf(`<p><pPr><numPr><ilvl val="%d"/><numId val="1"/></numPr></pPr><r><t>%s</t></r></p>`, level, text)
	}
	for name, c := range map[string]struct {
		file    []byte
		want    string
		omitted Omissions
	}{
		"tracked changes and comments in docx": {
			docxOf(`<p><del><r><delText>20</delText></r></del><ins><r><t>25</t></r></ins><r><commentReference/></r></p>`),
			"25",
			Omissions{Changes: true, Comments: true},
		},
		"a text box is stored twice, and a field has a code": {
			docxOf(`<p><r><instrText>PAGE</instrText><t>a</t><AlternateContent><Choice><pic/><txbxContent><p><r><t>box</t>` +
				`</r></p></txbxContent></Choice><Fallback><txbxContent><p><r><t>box</t></r></p></txbxContent></Fallback>` +
				`</AlternateContent></r></p>`),
			"a\nbox",
			Omissions{Pictures: true},
		},
		"articles and footnotes in docx": {
			docxOf(item(0, "a")+item(1, "b")+item(1, "c")+item(0, "d")+item(1, "e")+`<p><r><footnoteReference id="2"/></r></p>`,
				"footnotes.xml", `<f><footnote id="2"><p><r><t>note</t></r></p></footnote></f>`,
				"numbering.xml", `<n><abstractNum abstractNumId="7"><lvl ilvl="0"><start val="4"/><numFmt val="upperRoman"/>`+
					`<lvlText val="Article %1"/></lvl><lvl ilvl="1"><start val="1"/><numFmt val="lowerLetter"/>`+
					`<lvlText val="%1.%2)"/></lvl></abstractNum><num numId="1"><abstractNumId val="7"/></num></n>`),
			"Article IV a\nIV.a) b\nIV.b) c\nArticle V d\nV.a) e\n[2]\n[2] note",
			Omissions{},
		},
		"notes, comments and changes in odt": {
			odfOf("", `<text><tracked-changes><region><p>old</p></region></tracked-changes><p>a<s c="2"/>b`+
				`<annotation><p>hm</p></annotation><note><note-citation>1</note-citation><note-body><p>note</p></note-body>`+
				"</note>\n   c<frame><image/><desc>x</desc></frame></p></text>"),
			"a  b[1] c\n[1] note",
			Omissions{Changes: true, Comments: true, Pictures: true},
		},
		"lists in odt restart unless they continue": {
			odfOf(`<list-style name="L"><list-level-style-number level="1" num-format="1" num-suffix="."/></list-style>`,
				`<text><list style-name="L"><list-item><p>a</p><p>b</p></list-item></list>`+
					`<list style-name="L" continue-numbering="true"><list-item><p>c</p></list-item></list>`+
					`<list style-name="L"><list-item><p>d</p></list-item></list></text>`),
			"1. a\nb\n2. c\n1. d",
			Omissions{},
		},
		"kinds of cells in xlsx": {
			xlsxOf(`<row><c t="inlineStr"><is><r><t>a_x000D_</t></r><rPh><t>x</t></rPh></is></c><c t="b"><v>1</v></c>`+
				`<c t="e"><v>#DIV/0!</v></c><c t="d" s="1"><v>2026-03-05</v></c><c><f>A1</f></c></row>`,
				"styles.xml", `<s><cellXfs><xf/><xf numFmtId="15"/></cellXfs></s>`),
			"S\na\tTRUE\t#DIV/0!\t5-Mar-26\t=A1",
			Omissions{Formulas: true},
		},
	} {
		if got := mustRead(t, "a.odt", c.file, Options{}); got.text() != c.want || got.Omitted != c.omitted {
			t.Errorf("%s: got %q, %+v", name, got.text(), got.Omitted)
		}
	}
}

func TestNumberFormats(t *testing.T) {
	const accounting = `_-* #,##0.00\ "€"_-;\-* #,##0.00\ "€"_-;_-* "-"??\ "€"_-;_-@_-`
	for _, c := range []struct {
		value      float64
		code, want string
	}{
		{0.30000000000000004, "General", "0,3"},
		{123456789012, "", "123456789012"},
		{1.005, "0.00", "1,01"},
		{-0.001, "0.00", "0,00"},
		{-1234.567, "#,##0.00;(#,##0.00)", "(1\u202f234,57)"},
		{-1234.5, accounting, "-1\u202f234,50 €"},
		{0, accounting, "- €"},
		{1200, "00000", "01200"},
		{612345678, `0#" "##" "##" "##" "##`, "06 12 34 56 78"},
		{46086.76, "0.00E+00", "4,61E+04"},
		{46086, `#,##0,"k"`, "46k"},
		{5, `[>=1000]0" big";[Red]0" small"`, "5 small"},
		{1.5, "# ?/?", "1,5"},
		{46086.76, "[$-F800]dddd\\,\\ mmmm\\ dd\\,\\ yyyy", "jeudi 5 mars 2026"},
		{46086.76, "d/m/yy h:mm AM/PM", "5/3/26 6:14 PM"},
		{1.005, "[h]:mm:ss", "24:07:12"},
		{61.25 / secondsPerDay, "mm:ss.00", "01:01.25"},
		{1e300, "yyyy", "1E+300"},
	} {
		f := numberFormatter{locale: localeOf("fr")}
		if got := f.format(c.value, c.code); got != c.want {
			t.Errorf("%v as %s: got %q, want %q", c.value, c.code, got, c.want)
		}
	}
}

func TestPlainTextInEveryEncodingAndCutAnywhere(t *testing.T) {
	for name, c := range map[string]struct {
		encoding encoding.Encoding
		text     string
	}{
		"UTF-8": {unicode.UTF8BOM, "Chœur 🎵 été"}, "UTF-16": {unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "a🎵 é🎵"},
		"UTF-16BE": {unicode.UTF16(unicode.BigEndian, unicode.UseBOM), "a🎵 é🎵"},
		"Windows":  {charmap.Windows1252, "Chœur d’été, 5 €"}, "Mac": {charmap.Macintosh, "Une fête en été"},
	} {
		want := strings.Repeat(c.text+"\n", 20)
		data, _ := c.encoding.NewEncoder().Bytes([]byte(strings.ReplaceAll(want, "\n", "\r\n")))
		for maxBytes := 20; maxBytes < 70; maxBytes++ {
			got, err := textOf(t, "a.md", data, maxBytes)
			if err != nil || !strings.HasPrefix(want, got) || len(got) < maxBytes-8 || len(got) > maxBytes {
				t.Errorf("%s, %d bytes: got %q, %v", name, maxBytes, got, err)
			}
		}
	}
}

func TestUnreadableFilesNameTheCause(t *testing.T) {
	docx := sample(t, "libreoffice.docx")
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"password.pdf":  {sample(t, "qpdf-password.pdf"), ErrEncrypted},
		"password.xlsx": {sample(t, "msoffcrypto-password.xlsx"), ErrEncrypted},
		"password.odt":  {zipOf("META-INF/manifest.xml", "<m><file-entry><encryption-data/></file-entry></m>"), ErrEncrypted},
		"old.docx":      {[]byte(oleSignature + "WordDocument"), ErrUnsupported},
		"slides.odt":    {odfOf("", "<presentation/>"), ErrUnsupported},
		"photo.jpg":     {[]byte("x"), ErrUnsupported},
		"half.docx":     {docx[:len(docx)/2], ErrDamaged},
		"unclosed.odt":  {zipOf("content.xml", "<d><body><text><p>a"), ErrDamaged},
		"archive.ods":   {zipOf("a.txt", "a"), ErrDamaged},
		"page.pdf":      {[]byte("<html>"), ErrDamaged},
		"half.pdf":      {sample(t, "chromium.pdf")[:1000], ErrDamaged},
		"binary.txt":    {[]byte("\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR"), ErrDamaged},
		"deep.docx":     {docxOf(strings.Repeat("<tbl><tr><tc>", 100_000)), ErrTooComplex},
		"long tag.odt":  {odfOf("", "<text a='"+strings.Repeat("a", 2<<20)+"'/>"), ErrTooComplex},
	} {
		if got, err := textOf(t, name, c.file, 1000); !errors.Is(err, c.want) || !IsUnreadable(err) || got != "" {
			t.Errorf("%s: got %q, %v, want %v", name, got, err, c.want)
		}
	}
}

type readerFunc func() error

func (f readerFunc) ReadAt([]byte, int64) (int, error) { return 0, f() }

func TestFailuresAroundAFileAreNotItsFault(t *testing.T) {
	errDown := errors.New("the store is down")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, name := range []string{"a.txt", "a.pdf", "a.docx"} {
		_, err := Text(t.Context(), name, readerFunc(func() error { return errDown }), 100, 100)
		if !errors.Is(err, errDown) || IsUnreadable(err) {
			t.Errorf("%s: got %v", name, err)
		}
		if _, err := Text(canceled, name, strings.NewReader("a"), 1, 100); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	defer panics.Observe(func(*panics.Error) {})()
	if _, err := Text(t.Context(), "a.pdf", readerFunc(func() error { panic("bug") }), 100, 100); !panics.Is(err) {
		t.Errorf("got %v", err)
	}
}

func TestFilesThatExpandGiveTheirBeginningInLittleMemory(t *testing.T) {
	const repeated = `<table-row number-rows-repeated="9000000"><table-cell number-columns-repeated="500000000">`
	for name, file := range map[string][]byte{
		"repeated cells": odsOf(repeated + "<p>word</p></table-cell></table-row>"),
		"empty cells": odsOf(strings.Repeat(repeated+"</table-cell></table-row>", 99) +
			repeated + "<p>word</p></table-cell></table-row>"),
		"one shared string": xlsxOf(strings.Repeat("<row>"+strings.Repeat(`<c t="s"><v>0</v></c>`, 1000)+"</row>", 20),
			"sharedStrings.xml", "<sst><si><t>"+strings.Repeat("word ", 100_000)+"</t></si></sst>"),
		"nested repeated tables": odfOf("", "<text>"+strings.Repeat("<table>"+repeated, 20)+"<p>word</p>"+
			strings.Repeat("</table-cell></table-row></table>", 20)+"</text>"),
		"spaces": odfOf("", "<text><p>word"+strings.Repeat(`<s c="500000000"/>`, 50_000)+"</p></text>"),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got, err := textOf(t, "a.ods", file, 100_000)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !strings.Contains(got, "word") || allocated > 32<<20 {
			t.Errorf("%s: got %.20q, %v, with %d MiB", name, got, err, allocated>>20)
		}
	}
}

func checkText(t *testing.T, name string, file []byte) {
	got, err := textOf(t, name, file, 500)
	if panics.Is(err) || err != nil && !IsUnreadable(err) || len(got) > 500 || !utf8.ValidString(got) {
		t.Errorf("%s: got %q, %v", name, got, err)
	}
}

func FuzzFiles(f *testing.F) {
	names, _ := filepath.Glob("testdata/*[0-9sb].pdf")
	for _, name := range names {
		f.Add(sample(f, filepath.Base(name)))
	}
	f.Add([]byte("\xff\xfea\x00;\x00\"\x00"))
	f.Fuzz(func(t *testing.T, file []byte) {
		for _, name := range []string{"a.pdf", "a.txt", "a.ods"} {
			checkText(t, name, file)
		}
		_, err := Read(t.Context(), "a.csv", bytes.NewReader(file), int64(len(file)), Options{MaxBytes: 50})
		if panics.Is(err) {
			t.Error(err)
		}
	})
}

func FuzzXML(f *testing.F) {
	f.Add(`<tbl><tr><tc><tcPr><vMerge/><gridSpan val="2"/></tcPr><p><pPr><numPr><ilvl val="1"/></numPr></pPr></p></tc></tr></tbl>`)
	f.Add(`<list><list-item start-value="3"><h outline-level="2">a<note><note-body><p>b</p></note-body></note></h></list-item></list>`)
	f.Add(`<table-column number-columns-repeated="2"/><table-row><table-cell value-type="float" value="1"/></table-row>`)
	f.Add(`<row r="2"><c r="B2" t="s"><v>0</v></c><c s="0"><f>A1</f><v>1.5</v></c></row>`)
	f.Fuzz(func(t *testing.T, xml string) {
		for _, file := range [][]byte{docxOf(xml), xlsxOf(xml), odsOf(xml), odfOf(xml, "<text>"+xml+"</text>")} {
			checkText(t, "a.odt", file)
		}
	})
}

func FuzzNumberFormat(f *testing.F) {
	f.Add(`[<=5]#,##0.0?,\ [$€-40C]%;[Red]0E+0_);"a"@`, 1.5)
	f.Add(`[h]:mm:ss.00 dddd mmm yy AM/PM`, -46086.76)
	f.Fuzz(func(t *testing.T, code string, value float64) {
		formatter := numberFormatter{locale: localeOf("fr")}
		if got := formatter.format(value, code); len(got) > 1000+50*len(code) {
			t.Errorf("got %d bytes", len(got))
		}
	})
}
