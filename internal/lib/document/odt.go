package document

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
)

// odfReader reads OpenDocument. The sections cited are those of version 1.3, part 3.
type odfReader struct {
	*builder
	lists   map[string]*numbering // by the name of their style
	outline numbering             // of headings
	// titles and hidden have the names of styles.
	titles, hidden map[string]bool
}

func readOpenDocument(a *archive, b *builder) error {
	encrypted := false
	err := a.readChildren("META-INF/manifest.xml", func(x *xmlReader, _ element) error {
		return x.descendants(func(e element) { encrypted = encrypted || e.name == "encryption-data" })
	})
	if encrypted {
		return ErrEncrypted
	}
	if err != nil || !a.has("content.xml") {
		return cmp.Or(err, errors.New("the archive holds no document"))
	}
	r := &odfReader{
		builder: b, lists: map[string]*numbering{}, titles: map[string]bool{"Title": true}, hidden: map[string]bool{},
	}
	err = a.readChildren("styles.xml", func(x *xmlReader, _ element) error { return r.readStyles(x) })
	if err == nil {
		err = a.readChildren("content.xml", r.readContent)
	}
	if err != nil || len(b.document.Sheets) > 0 {
		return err
	}
	return a.readChildren("styles.xml", func(x *xmlReader, e element) error {
		if e.name != "master-styles" {
			return nil
		}
		var headersAndFooters []Block
		err := r.readBlocks(x, &headersAndFooters, listContext{})
		b.addNotes(headersAndFooters)
		return err
	})
}

func (r *odfReader) readContent(x *xmlReader, e element) error {
	if e.name != "body" {
		return r.readStyles(x)
	}
	return x.children(func(e element) error {
		switch e.name {
		case "text":
			return r.readBlocks(x, &r.document.Blocks, listContext{})
		case "spreadsheet":
			return r.readSheets(x)
		}
		return ErrUnsupported
	})
}

func (r *odfReader) readStyles(x *xmlReader) error {
	return x.children(func(style element) error {
		name := style.key("name")
		switch {
		case style.name == "outline-style":
			return readListStyle(x, &r.outline)
		case style.name == "list-style" && len(r.lists) < maxLists:
			r.lists[name] = &numbering{}
			return readListStyle(x, r.lists[name])
		case style.name != "style" || len(r.titles)+len(r.hidden) > maxStyles:
			return nil
		case r.titles[style.key("parent-style-name")]:
			r.titles[name] = true
		}
		return x.children(func(e element) error {
			if display := e.attribute("display"); display == "none" || display == "false" {
				r.hidden[name] = true
			}
			return nil
		})
	})
}

// readListStyle reads the levels of 16.32 or 16.36.
func readListStyle(x *xmlReader, n *numbering) error {
	return x.children(func(e element) error {
		index := clampLevel(e.number("level", 1) - 1)
		level := listLevel{format: e.key("num-format"), start: e.number("start-value", 1)}
		if strings.HasSuffix(e.name, "-bullet") || strings.HasSuffix(e.name, "-image") {
			level.format = bullet
		}
		var numbers []string
		for i := max(0, index+1-e.number("display-levels", 1)); i <= index; i++ {
			numbers = append(numbers, "%"+strconv.Itoa(i+1))
		}
		if level.format != "" {
			level.pattern = e.key("num-prefix") + strings.Join(numbers, ".") + e.key("num-suffix")
		}
		n.levels[index] = level
		return nil
	})
}

// listContext says which list a block is in.
type listContext struct {
	numbering *numbering
	level     int // from 1; 0: none
	// unmarked is true until the first paragraph of an item has taken its marker.
	unmarked *bool
}

func (r *odfReader) readBlocks(x *xmlReader, to *[]Block, list listContext) error {
	return x.children(func(e element) error {
		switch e.name {
		case "p", "h":
			return r.readParagraph(x, e, to, list)
		case "list":
			return r.readList(x, e, to, list)
		case "table":
			var rows [][]TableCell
			err := r.readTable(x, &rows)
			if len(rows) > 0 {
				*to = append(*to, Block{Kind: Table, Rows: rows})
			}
			return err
		case "tracked-changes":
			return x.children(func(element) error {
				r.document.Omitted.Changes = true
				return nil
			})
		}
		if r.omits(e) || r.hides(e.attribute("display") == "none") || e.attribute("display") == "false" {
			return nil
		}
		return r.readBlocks(x, to, list)
	})
}

// omits reports whether an element holds no text of the document, and notes what is left out.
func (r *odfReader) omits(e element) bool {
	switch e.name {
	case "annotation":
		r.document.Omitted.Comments = true
	case "image", "object", "object-ole":
		r.document.Omitted.Pictures = true
	case "title", "desc", "ruby-text", "number", "forms":
	default:
		return false
	}
	return true
}

func (r *odfReader) readList(x *xmlReader, e element, to *[]Block, list listContext) error {
	list.numbering = cmp.Or(r.lists[e.key("style-name")], list.numbering)
	continues := e.isTrue("continue-numbering") || e.attribute("continue-list") != ""
	if list.level == 0 && list.numbering != nil && !continues {
		clear(list.numbering.counts[:])
	}
	list.level = min(list.level+1, maxListLevels)
	return x.children(func(item element) error {
		list.unmarked = new(item.name == "list-item")
		if start := item.number("start-value", -1); start >= 0 && list.numbering != nil {
			list.numbering.counts[list.level-1] = start - list.numbering.levels[list.level-1].start
		}
		return r.readBlocks(x, to, list)
	})
}

// odfParagraph is a paragraph that is being read.
type odfParagraph struct {
	text  strings.Builder
	boxes []Block // the frames that are anchored in it
	// write appends to text, within a limit.
	write func(*strings.Builder, string) error
}

func (r *odfReader) readParagraph(x *xmlReader, e element, to *[]Block, list listContext) error {
	if r.hides(r.hidden[e.key("style-name")]) {
		return nil
	}
	block := Block{Kind: Paragraph}
	if list.level > 0 {
		block = Block{Kind: ListItem, Level: list.level}
		if *list.unmarked {
			*list.unmarked = false
			block.Marker = bullet
			if list.numbering != nil {
				block.Marker = list.numbering.next(list.level - 1)
			}
		}
	}
	switch {
	case e.name == "h":
		block.Kind, block.Level = Heading, clampLevel(e.number("outline-level", 1)-1)+1
		if list.level == 0 && !e.isTrue("is-list-header") {
			block.Marker = r.outline.next(block.Level - 1)
		}
	case r.titles[e.key("style-name")]:
		block.Kind, block.Level = Heading, 1
	}
	p := &odfParagraph{write: r.write}
	err := r.readSpans(x, p)
	full := r.addParagraph(to, block, p.text.String())
	*to = append(*to, p.boxes...)
	return cmp.Or(err, full)
}

func (r *odfReader) readSpans(x *xmlReader, p *odfParagraph) error {
	const maxSpaces = 100
	return x.content(func(e element) error {
		switch e.name {
		case "s":
			return p.write(&p.text, strings.Repeat(" ", min(e.number("c", 1), maxSpaces)))
		case "tab":
			return p.write(&p.text, "\t")
		case "line-break":
			return p.write(&p.text, "\n")
		case "note":
			return r.readNote(x, p)
		case "frame", "custom-shape", "g", "rect", "ellipse":
			return r.readBlocks(x, &p.boxes, listContext{})
		}
		if e.name != "title" && r.omits(e) || r.hides(r.hidden[e.key("style-name")]) { // text:title is a field
			return nil
		}
		return r.readSpans(x, p)
	}, func(text string) error { return p.write(&p.text, collapseSpaces(text)) })
}

// collapseSpaces follows 6.1.2: the white space of the XML is one space.
func collapseSpaces(text string) string {
	if !strings.ContainsAny(text, "\n\r\t") && !strings.Contains(text, "  ") {
		return text
	}
	collapsed := make([]byte, 0, len(text))
	for _, c := range []byte(text) {
		switch {
		case c > ' ':
			collapsed = append(collapsed, c)
		case len(collapsed) == 0 || collapsed[len(collapsed)-1] != ' ':
			collapsed = append(collapsed, ' ')
		}
	}
	return string(collapsed)
}

func (r *odfReader) readNote(x *xmlReader, p *odfParagraph) error {
	var marker string
	return x.children(func(e element) error {
		if e.name == "note-citation" {
			citation, err := x.text()
			marker = "[" + cutText(citation, maxNameBytes) + "]"
			return cmp.Or(err, p.write(&p.text, marker))
		}
		var blocks []Block
		err := r.readBlocks(x, &blocks, listContext{})
		if len(blocks) > 0 {
			blocks[0].Marker = marker
		}
		r.addNotes(blocks)
		return err
	})
}

// readTable reads a table of a text document. Rows are not repeated: writers do that only for empty ones.
func (r *odfReader) readTable(x *xmlReader, rows *[][]TableCell) error {
	return x.children(func(e element) error {
		switch {
		case e.name == "table-row":
			*rows = append(*rows, nil)
			if err := r.count(1, 0); err != nil {
				return err
			}
		case e.name == "covered-table-cell":
			return nil
		case e.name == "table-cell" && len(*rows) > 0:
			cell := TableCell{
				ColumnSpan: min(max(e.number("number-columns-spanned", 1), 1), maxSpan),
				RowSpan:    min(max(e.number("number-rows-spanned", 1), 1), maxSpan),
			}
			bytesBefore, itemsBefore := r.bytes, r.items
			err := r.readBlocks(x, &cell.Blocks, listContext{})
			bytes, items := r.bytes-bytesBefore, r.items-itemsBefore
			row := &(*rows)[len(*rows)-1]
			*row = append(*row, cell)
			err = cmp.Or(err, r.count(1, 0))
			for i := 1; err == nil && i < min(e.number("number-columns-repeated", 1), maxSpan); i++ {
				*row = append(*row, cell)
				err = r.count(1+items, bytes)
			}
			return err
		}
		return r.readTable(x, rows)
	})
}
