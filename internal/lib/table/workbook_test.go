package table_test

import (
	"archive/zip"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"grange/internal/lib/table"
)

// zipOf takes names and contents in turn.
func zipOf(parts ...string) string {
	var file strings.Builder
	archive := zip.NewWriter(&file)
	for i := 0; i < len(parts); i += 2 {
		w, _ := archive.Create(parts[i])
		io.WriteString(w, parts[i+1])
	}
	archive.Close()
	return file.String()
}

func odsOf(rows string) string {
	return zipOf("content.xml", `<office:document-content><table:table table:name="A">`+rows+
		`</table:table></office:document-content>`)
}

func xlsxOf(rows string) string {
	return zipOf(
		"xl/workbook.xml", `<workbook><workbookPr date1904="1"/><sheet name="A" r:id="1"/></workbook>`,
		"xl/_rels/workbook.xml.rels", `<R><Relationship Id="1" Target="/xl/a.xml"/>`+
			`<Relationship Id="2" Type="x/styles" Target="styles.xml"/></R>`,
		"xl/styles.xml", `<s><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/></cellXfs></s>`,
		"xl/a.xml", "<worksheet>"+rows+"</worksheet>")
}

// odsRows are in the form that LibreOffice writes.
const odsRows = `<table:table-row><table:table-cell table:number-columns-spanned="4"><text:p>Les Voisins</text:p>
</table:table-cell><table:covered-table-cell table:number-columns-repeated="3"/></table:table-row>
<table:table-row table:number-rows-repeated="2"><table:table-cell table:number-columns-repeated="1024"/></table:table-row>
<table:table-row><table:table-cell><text:p>Nom</text:p></table:table-cell><table:table-cell><text:p>Depuis</text:p>
</table:table-cell><table:table-cell><text:p>Montant</text:p></table:table-cell><table:table-cell><text:p>Code</text:p>
</table:table-cell></table:table-row>
<table:table-row><table:table-cell><office:annotation><text:p>À relancer</text:p></office:annotation>
<text:p>Zoé<text:s/><text:span>Martin</text:span></text:p></table:table-cell>
<table:table-cell office:value-type="date" office:date-value="2020-03-05" table:number-rows-spanned="2">
<text:p>03/05/20</text:p></table:table-cell>
<table:table-cell office:value-type="currency" office:value="1234.5"><text:p>1 235 €</text:p></table:table-cell>
<table:table-cell office:value-type="float" office:value="1000"><text:p>01000</text:p></table:table-cell>
</table:table-row>
<table:table-row><table:table-cell><text:p>Léa</text:p></table:table-cell><table:covered-table-cell/>
<table:table-cell office:value-type="float" office:value="7" table:number-columns-repeated="2"><text:p>7</text:p>
</table:table-cell><table:table-cell table:number-columns-repeated="16380"/></table:table-row>
<table:table-row table:number-rows-repeated="1048570"><table:table-cell table:number-columns-repeated="16384"/>
</table:table-row>`

const xlsxRows = `<row><c t="inlineStr"><is><t>Nom</t></is></c><c t="str"><v>Depuis</v></c>
<c t="str"><v>Montant</v></c></row>
<row><c t="inlineStr"><is><t>Jo_x0020_Roy</t><rPh><t>x</t></rPh></is></c><c s="1"><v>42433</v></c><c><f>1+1</f></c></row>
<row r="9"><c r="A9" t="str"><v>Al</v></c><c r="C9"><v>1.234E0</v></c></row>`

func TestWorkbooksGiveTheirValuesNotTheirDisplay(t *testing.T) {
	written, err := os.ReadFile("testdata/members.xlsx") // by XlsxWriter
	if err != nil {
		t.Fatal(err)
	}
	checkRead(t, map[string]string{
		string(written):  "4:Zoé Martin/2020-03-05/29.99/01000/in 5:Léa Durand/2021-12-31/-1234.5/59000/in",
		odsOf(odsRows):   "5:Zoé Martin/2020-03-05/1234.5/01000 6:Léa/2020-03-05/7/7",
		xlsxOf(xlsxRows): "2:Jo Roy/2020-03-05/=? 9:Al/1.234",
	})
	notes := fmt.Sprint(parse(t, string(written), table.Choices{}).Notes())
	for _, want := range []string{`only the sheet "Membres" is read, not: Lisez-moi`, "line 7: left out as a total"} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q: %s", want, notes)
		}
	}
	for sheet, want := range map[string]string{"1": "Voir la feuille", "Lisez-moi": "Voir la", "B": "Lisez-moi, Membres"} {
		if got := read(string(written), table.Choices{Sheet: sheet}); !strings.Contains(got, want) {
			t.Errorf("sheet %s: got %s", sheet, got)
		}
	}
}

func TestHugeAndBrokenWorkbooksAreRefused(t *testing.T) {
	const cell = `<table:table-cell table:number-columns-repeated="%d"><text:p>x</text:p></table:table-cell>`
	repeated := func(rows, columns int) string {
		return odsOf(fmt.Sprintf(`<table:table-row table:number-rows-repeated="%d">`+cell+`</table:table-row>`, rows, columns))
	}
	checkRefused(t, map[string]string{
		repeated(1e9, 1):       "too large",
		repeated(1, 1e9):       "too large",
		repeated(20_000, 1000): "too large",
		xlsxOf(`<row><c r="XFD1"><v>1</v></c></row>`):         "too large",
		xlsxOf("<row " + strings.Repeat(`a="" `, 1e5) + "/>"): "too large",
		zipOf("content.xml", strings.Repeat(" ", 49<<20)):     "too large",
		xlsxOf(`<row><c t="s"><v>5</v></c></row>`):            "damaged",
		xlsxOf(`<row><c>`):                 "damaged",
		xlsxOf(xlsxRows)[:300]:             "damaged",
		zipOf("word/document.xml", "<a/>"): "is ZIP",
	})
}

// FuzzWorkbookXML gets past the checksums of the archive.
func FuzzWorkbookXML(f *testing.F) {
	f.Add(odsRows)
	f.Add(xlsxRows + `<mergeCell ref="A2:A9"/>`)
	f.Fuzz(func(_ *testing.T, rows string) {
		read(odsOf(rows), table.Choices{})
		read(xlsxOf(rows), table.Choices{})
	})
}
