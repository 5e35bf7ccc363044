package pdftext

import (
	"io"
	"math"
	"slices"
)

const (
	maxFormDepth   = 6
	maxSavedStates = 256
)

// matrix is a transformation [a b c d e f] (8.3.3).
type matrix [6]float64

var identity = matrix{1, 0, 0, 1, 0, 0}

func (m matrix) then(n matrix) matrix {
	return matrix{
		m[0]*n[0] + m[1]*n[2], m[0]*n[1] + m[1]*n[3],
		m[2]*n[0] + m[3]*n[2], m[2]*n[1] + m[3]*n[3],
		m[4]*n[0] + m[5]*n[2] + n[4], m[4]*n[1] + m[5]*n[3] + n[5],
	}
}

func translation(x, y float64) matrix { return matrix{1, 0, 0, 1, x, y} }

// numbers returns up to six numeric operands. What is missing is 0.
func numbers(operands []any) (m matrix) {
	for i := range min(len(operands), len(m)) {
		m[i], _ = operands[i].(float64)
	}
	return m
}

// graphicsState is the part of 8.4 and 9.3 that places text.
type graphicsState struct {
	ctm                                            matrix
	font                                           *font
	size, scale, charSpacing, wordSpacing, leading float64
}

// interpreter runs the text operators of a page (9.4).
type interpreter struct {
	file       *file
	out        *textWriter
	state      graphicsState
	saved      []graphicsState
	text, line matrix
	forms      []*stream // that are being drawn

	// Marked content can give the text that its glyphs stand for (14.9.4).
	markDepth, replacedAt int
	replacement           string
}

func (in *interpreter) run(content io.Reader, resources dictionary) {
	l := newLexer(content, in.file.budget)
	fonts := map[name]*font{}
	for !in.out.isFull() {
		operands, operator := l.until()
		var first, last any
		if len(operands) > 0 {
			first, last = operands[0], operands[len(operands)-1]
		}
		switch operator {
		case endOfInput:
			return
		case "ID":
			l.skipInlineImage()
		case "Do":
			in.drawForm(in.file.dictionary(resources["XObject"])[in.file.name(first)], resources)
		case "Tf":
			fontName := in.file.name(first)
			if object := in.file.dictionary(resources["Font"])[fontName]; object != nil && fonts[fontName] == nil {
				fonts[fontName] = in.file.loadFont(object)
			}
			in.state.font = fonts[fontName]
			in.state.size, _ = last.(float64)
		case "'", `"`:
			in.newLine(0, -in.state.leading)
			in.show(last)
		case "Tj":
			in.show(last)
		case "TJ":
			items, _ := last.([]any)
			for _, item := range items {
				in.show(item)
			}
		case "BMC", "BDC":
			in.beginMark(last)
		case "EMC":
			in.endMark()
		default:
			in.changeState(operator, numbers(operands))
		}
	}
}

func (in *interpreter) changeState(operator keyword, n matrix) {
	switch operator {
	case "q":
		if len(in.saved) < maxSavedStates {
			in.saved = append(in.saved, in.state)
		}
	case "Q":
		if last := len(in.saved) - 1; last >= 0 {
			in.state = in.saved[last]
			in.saved = in.saved[:last]
		}
	case "cm":
		in.state.ctm = n.then(in.state.ctm)
	case "BT":
		in.text, in.line = identity, identity
	case "Tm":
		in.text, in.line = n, n
	case "Td":
		in.newLine(n[0], n[1])
	case "TD":
		in.state.leading = -n[1]
		in.newLine(n[0], n[1])
	case "T*":
		in.newLine(0, -in.state.leading)
	case "TL":
		in.state.leading = n[0]
	case "Tc":
		in.state.charSpacing = n[0]
	case "Tw":
		in.state.wordSpacing = n[0]
	case "Tz":
		in.state.scale = n[0] / 100
	default: // the operator does not move text
	}
}

func (in *interpreter) newLine(x, y float64) {
	in.line = translation(x, y).then(in.line)
	in.text = in.line
}

func (in *interpreter) beginMark(properties any) {
	in.markDepth++
	d, _ := properties.(dictionary)
	if text, ok := d["ActualText"].(string); ok && in.replacedAt == 0 {
		in.replacedAt = in.markDepth
		in.replacement = decodeTextString(text)
	}
}

func (in *interpreter) endMark() {
	if in.markDepth == in.replacedAt {
		in.replacedAt = 0
	}
	in.markDepth = max(0, in.markDepth-1)
}

// drawForm draws a form XObject (8.10). Images are not even read.
func (in *interpreter) drawForm(object any, resources dictionary) {
	form, ok := in.file.resolve(object).(*stream)
	if !ok || in.file.name(form.dictionary["Subtype"]) != "Form" || len(in.forms) == maxFormDepth ||
		slices.Contains(in.forms, form) {
		return
	}
	if own := in.file.dictionary(form.dictionary["Resources"]); own != nil {
		resources = own
	}
	inner := &interpreter{file: in.file, out: in.out, state: in.state, forms: append(in.forms, form)}
	if m := in.file.list(form.dictionary["Matrix"]); len(m) == len(identity) {
		inner.state.ctm = numbers(m).then(in.state.ctm)
	}
	inner.run(&pageContents{file: in.file, streams: []any{form}}, resources)
}

// show draws a string, or moves back by a number of thousandths of the font size.
func (in *interpreter) show(item any) {
	s := &in.state
	if adjustment, ok := item.(float64); ok {
		in.advance(-adjustment / 1000 * s.size)
	}
	codes, _ := item.(string)
	for ; s.font != nil && len(codes) >= s.font.codeBytes && !in.out.isFull(); codes = codes[s.font.codeBytes:] {
		code := bigEndian(codes[:s.font.codeBytes])
		text, width := s.font.glyph(code)
		if in.replacedAt != 0 {
			text = in.replacement
			in.replacement = ""
		}
		if len(text) > 8 && !in.file.budget.scan(len(text)) { // long texts of blanks would never fill the output
			return
		}
		start := in.text.then(s.ctm)
		in.advance(width*s.size + s.charSpacing)
		if code == ' ' && s.font.codeBytes == 1 {
			in.advance(s.wordSpacing)
		}
		end := in.text.then(s.ctm)
		unit := math.Hypot(start[0], start[1])
		in.out.place(placedGlyph{
			text: text, start: point{start[4], start[5]}, end: point{end[4], end[5]},
			direction: point{start[0] / unit, start[1] / unit}, size: math.Abs(s.size) * unit,
		})
	}
}

func (in *interpreter) advance(distance float64) {
	in.text = translation(distance*in.state.scale, 0).then(in.text)
}
