package document

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// docxReader reads WordprocessingML. The sections cited are those of ECMA-376, part 1.
type docxReader struct {
	*builder
	styles map[string]paragraphProperties
	lists  map[string]*wordList // by numId
}

// paragraphProperties are those of a paragraph or of its style (17.3.1). Zero values are inherited.
type paragraphProperties struct {
	parent       string // a style
	headingLevel int    // from 1; bodyTextLevel: no heading
	list         string
	listLevel    int // from 1
}

const bodyTextLevel = 10

// wordList is an instance of a numbering (17.9.15). Instances share their counts, unless one restarts a level.
type wordList struct {
	*numbering
	restarts map[int]int
}

// readDOCX reads the main part, whose root element x is in.
func readDOCX(x *xmlReader, related []relationship, b *builder) error {
	r := &docxReader{builder: b, styles: map[string]paragraphProperties{}, lists: map[string]*wordList{}}
	if err := x.archive.readChildren(targetOf(related, "styles"), r.readStyle); err != nil {
		return err
	}
	if err := r.readNumbering(x.archive, targetOf(related, "numbering")); err != nil {
		return err
	}
	if err := r.readBlocks(x, &b.document.Blocks); err != nil {
		return err
	}
	for _, kind := range []string{"footnotes", "endnotes", "header", "footer"} {
		for _, part := range related {
			if part.kind != kind {
				continue
			}
			if err := x.archive.readChildren(part.target, r.readNote); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *docxReader) readStyle(x *xmlReader, style element) error {
	if style.name != "style" || len(r.styles) == maxStyles {
		return nil
	}
	var p paragraphProperties
	err := x.descendants(func(e element) {
		name := strings.ToLower(e.attribute("val")) // built-in styles have English names in every language
		level, isHeading := strings.CutPrefix(name, "heading ")
		switch {
		case e.name == "name" && name == "title":
			p.headingLevel = 1
		case e.name == "name" && isHeading:
			p.headingLevel, _ = strconv.Atoi(level)
		default:
			p.apply(e)
		}
	})
	r.styles[style.key("styleId")] = p
	return err
}

func (p *paragraphProperties) apply(e element) {
	switch e.name {
	case "pStyle", "basedOn":
		p.parent = e.key("val")
	case "outlineLvl":
		p.headingLevel = e.number("val", 0) + 1
	case "numId":
		p.list = e.key("val")
	case "ilvl":
		p.listLevel = e.number("val", 0) + 1
	}
}

var wordNumberFormats = map[string]string{
	"bullet": bullet, "none": "", "lowerLetter": "a", "upperLetter": "A", "lowerRoman": "i", "upperRoman": "I",
}

func (r *docxReader) readNumbering(a *archive, part string) error {
	definitions := map[string]*numbering{}
	return a.readChildren(part, func(x *xmlReader, e element) error {
		level := 0
		switch {
		case e.name == "abstractNum" && len(definitions) < maxLists:
			n := &numbering{}
			definitions[e.key("abstractNumId")] = n
			return x.descendants(func(e element) {
				switch e.name {
				case "lvl":
					level = clampLevel(e.number("ilvl", 0))
					n.levels[level].format = "1"
				case "start":
					n.levels[level].start = e.number("val", 1)
				case "lvlText":
					n.levels[level].pattern = e.key("val")
				case "numFmt":
					if format, ok := wordNumberFormats[e.attribute("val")]; ok {
						n.levels[level].format = format
					}
				}
			})
		case e.name == "num" && len(r.lists) < maxLists:
			list := &wordList{restarts: map[int]int{}}
			r.lists[e.key("numId")] = list
			return x.descendants(func(e element) {
				switch e.name {
				case "abstractNumId":
					list.numbering = definitions[e.key("val")]
				case "lvlOverride":
					level = clampLevel(e.number("ilvl", 0))
				case "startOverride":
					list.restarts[level] = e.number("val", 1)
				}
			})
		}
		return nil
	})
}

// readNote reads a footnote, an endnote, or a block of a header or a footer.
func (r *docxReader) readNote(x *xmlReader, e element) error {
	var blocks []Block
	err := r.readBlock(x, e, &blocks)
	if len(blocks) > 0 && (e.name == "footnote" || e.name == "endnote") {
		blocks[0].Marker = noteMarker(e)
	}
	r.addNotes(blocks)
	return err
}

// addNotes leaves out a text that the last notes already have, as the headers of left and right pages do.
func (b *builder) addNotes(blocks []Block) {
	const compared = 20
	for _, block := range blocks {
		notes := b.document.Notes
		isRepeated := slices.ContainsFunc(notes[max(0, len(notes)-compared):], func(other Block) bool {
			return block.Kind != Table && other.Text == block.Text && other.Marker == block.Marker
		})
		if !isRepeated {
			b.document.Notes = append(notes, block)
		}
	}
}

func noteMarker(e element) string {
	format := "1"
	if strings.HasPrefix(e.name, "endnote") {
		format = "i"
	}
	return "[" + formatOrdinal(e.number("id", 0), format) + "]"
}

func (r *docxReader) readBlocks(x *xmlReader, to *[]Block) error {
	return x.children(func(e element) error { return r.readBlock(x, e, to) })
}

func (r *docxReader) readBlock(x *xmlReader, e element, to *[]Block) error {
	switch e.name {
	case "p":
		return r.readParagraph(x, to)
	case "tbl":
		t := &wordTable{}
		err := r.readTable(x, t)
		if len(t.rows) > 0 {
			*to = append(*to, Block{Kind: Table, Rows: t.rows})
		}
		return err
	case "del", "moveFrom", "Fallback":
		return nil
	}
	return r.readBlocks(x, to)
}

// wordParagraph is a paragraph that is being read.
type wordParagraph struct {
	properties paragraphProperties
	text       strings.Builder
	boxes      []Block // the text boxes that are anchored in it
}

func (r *docxReader) readParagraph(x *xmlReader, to *[]Block) error {
	p := &wordParagraph{}
	err := r.readRuns(x, p)
	full := r.addParagraph(to, r.blockFor(p.properties), p.text.String())
	*to = append(*to, p.boxes...)
	return cmp.Or(err, full)
}

func (r *docxReader) blockFor(p paragraphProperties) Block {
	const maxInheritance = 16
	for range maxInheritance {
		style := r.styles[p.parent]
		p = paragraphProperties{
			parent: style.parent, headingLevel: cmp.Or(p.headingLevel, style.headingLevel),
			list: cmp.Or(p.list, style.list), listLevel: cmp.Or(p.listLevel, style.listLevel),
		}
	}
	block := Block{Kind: Paragraph}
	if list := r.lists[p.list]; list != nil && list.numbering != nil {
		level := clampLevel(p.listLevel - 1)
		if start, ok := list.restarts[level]; ok {
			list.counts[level] = 0
			list.levels[level].start = start
			delete(list.restarts, level)
		}
		block = Block{Kind: ListItem, Level: level + 1, Marker: list.next(level)}
	}
	if 0 < p.headingLevel && p.headingLevel < bodyTextLevel {
		block.Kind, block.Level = Heading, p.headingLevel
	}
	return block
}

func (r *docxReader) readRuns(x *xmlReader, p *wordParagraph) error {
	hidden := false
	return x.children(func(e element) error {
		if hidden {
			return nil
		}
		switch e.name {
		case "pPr":
			return x.children(func(e element) error {
				p.properties.apply(e)
				if e.name != "numPr" {
					return nil
				}
				return x.descendants(p.properties.apply)
			})
		case "rPr":
			return x.children(func(e element) error {
				hidden = hidden || r.hides(e.name == "vanish" && (e.attribute("val") == "" || e.isTrue("val")))
				return nil
			})
		case "t":
			text, err := x.text()
			return cmp.Or(err, r.write(&p.text, text))
		case "tab", "ptab":
			return r.write(&p.text, "\t")
		case "br", "cr":
			return r.write(&p.text, "\n")
		case "noBreakHyphen":
			return r.write(&p.text, "-")
		case "footnoteReference", "endnoteReference":
			return r.write(&p.text, noteMarker(e))
		case "txbxContent":
			return r.readBlocks(x, &p.boxes)
		case "commentReference":
			r.document.Omitted.Comments = true
		case "pic", "chart", "imagedata", "relIds", "object":
			r.document.Omitted.Pictures = true
		case "ins", "moveTo":
			r.document.Omitted.Changes = true
		case "del", "moveFrom":
			r.document.Omitted.Changes = true
			return nil
		case "Fallback", "sdtPr", "rt": // a second form of what came before, a control's settings, a phonetic reading
			return nil
		}
		return r.readRuns(x, p)
	})
}

// wordTable is a table that is being read (17.4).
type wordTable struct {
	rows   [][]TableCell
	column int
	// above has the row and the index of the last cell that began in each column.
	above map[int][2]int
}

func (r *docxReader) readTable(x *xmlReader, t *wordTable) error {
	return x.children(func(e element) error {
		switch {
		case e.name == "tr":
			t.rows = append(t.rows, nil)
			t.column = 0
			if err := r.count(1, 0); err != nil {
				return err
			}
		case e.name == "tc" && len(t.rows) > 0:
			return r.readTableCell(x, t)
		}
		return r.readTable(x, t)
	})
}

func (r *docxReader) readTableCell(x *xmlReader, t *wordTable) error {
	cell := TableCell{ColumnSpan: 1, RowSpan: 1}
	continues := false
	err := x.children(func(e element) error {
		if e.name != "tcPr" {
			return r.readBlock(x, e, &cell.Blocks)
		}
		return x.children(func(e element) error {
			if e.name == "gridSpan" {
				cell.ColumnSpan = min(max(e.number("val", 1), 1), maxSpan)
			}
			continues = continues || e.name == "vMerge" && e.attribute("val") != "restart"
			return nil
		})
	})
	row := len(t.rows) - 1
	if at, ok := t.above[t.column]; ok && continues {
		t.rows[at[0]][at[1]].RowSpan++
	} else {
		if t.above == nil {
			t.above = map[int][2]int{}
		}
		t.above[t.column] = [2]int{row, len(t.rows[row])}
		t.rows[row] = append(t.rows[row], cell)
	}
	t.column += cell.ColumnSpan
	return cmp.Or(err, r.count(1, 0))
}
