package imap

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/message"
)

// maxEnvelopeAddresses is how many are told of one kind. The header has all.
const maxEnvelopeAddresses = 1000

// writeEnvelope writes an ENVELOPE (RFC 9051, 7.5.2).
func writeEnvelope(w *imapwire.Writer, h message.Header) {
	groupsOf := func(name string) (groups []message.Group) {
		room := maxEnvelopeAddresses
		for _, value := range h.All(name) {
			for _, g := range message.ParseAddresses(value) {
				g.Members = g.Members[:min(len(g.Members), room)]
				if groups, room = append(groups, g), room-1-len(g.Members); room <= 0 {
					return groups
				}
			}
		}
		return groups
	}
	writeField(w.Raw("("), h, "Date")
	writeField(w.Raw(" "), h, "Subject")
	from := groupsOf("From")
	writeAddresses(w.Raw(" "), from)
	for _, name := range []string{"Sender", "Reply-To", "To", "Cc", "Bcc"} {
		groups := groupsOf(name)
		if len(groups) == 0 && (name == "Sender" || name == "Reply-To") {
			groups = from
		}
		writeAddresses(w.Raw(" "), groups)
	}
	writeField(w.Raw(" "), h, "In-Reply-To")
	writeField(w.Raw(" "), h, "Message-ID")
	w.Raw(")")
}

// writeField writes NIL for a field that is missing, and "" for one that is empty.
func writeField(w *imapwire.Writer, h message.Header, name string) {
	if f := h.Field(name); f != nil {
		w.String(f.Value())
	} else {
		w.Raw("NIL")
	}
}

func writeAddresses(w *imapwire.Writer, groups []message.Group) {
	if len(groups) == 0 {
		w.Raw("NIL")
		return
	}
	w.Raw("(")
	for _, g := range groups {
		if g.Named {
			w.Raw("(NIL NIL ").String(g.RawName).Raw(" NIL)")
		}
		for _, a := range g.Members { // a missing domain is "": NIL would begin a group
			w.Raw("(").NString(a.RawName).Raw(" ").NString(a.Route).Raw(" ")
			w.String(a.Local).Raw(" ").String(a.Domain).Raw(")")
		}
		if g.Named {
			w.Raw("(NIL NIL NIL NIL)")
		}
	}
	w.Raw(")")
}

// structureForm is what a client understands of the structure of a message.
type structureForm struct {
	extended bool // BODYSTRUCTURE, and not BODY
	global   bool // message/global is described like message/rfc822, as IMAP4rev2 does
}

// write writes a BODY or BODYSTRUCTURE (RFC 9051, 7.5.2).
func (f structureForm) write(w *imapwire.Writer, p *message.Part) {
	w.Raw("(")
	defer w.Raw(")")
	if p.IsMultipart() {
		for _, part := range p.Parts {
			f.write(w, part)
		}
		w.Raw(" ").String(p.Subtype)
	} else {
		f.writeSingle(w, p)
	}
	switch {
	case !f.extended:
		return
	case p.IsMultipart():
		writeParams(w.Raw(" "), p.Params)
	default:
		writeField(w.Raw(" "), p.Header, "Content-MD5")
	}
	if disposition, params := p.Disposition(); disposition != "" {
		writeParams(w.Raw(" (").String(disposition).Raw(" "), params)
		w.Raw(")")
	} else {
		w.Raw(" NIL")
	}
	languages, _ := message.ParseParams(p.Header.Get("Content-Language"))
	writeStrings(w.Raw(" "), strings.FieldsFunc(languages, func(r rune) bool { return r == ',' }))
	writeField(w.Raw(" "), p.Header, "Content-Location")
}

func (f structureForm) writeSingle(w *imapwire.Writer, p *message.Part) {
	params := p.Params
	if p.Type == "text" && params.Get("charset") == "" {
		params = append(slices.Clip(params), message.Param{Name: "charset", Value: "us-ascii"})
	}
	writeParams(w.String(p.Type).Raw(" ").String(p.Subtype).Raw(" "), params)
	writeField(w.Raw(" "), p.Header, "Content-ID")
	writeField(w.Raw(" "), p.Header, "Content-Description")
	w.Raw(" ").String(p.Encoding()).Raw(" ").Number(p.End - p.BodyStart)
	switch {
	case p.MediaType() == "message/rfc822", p.MediaType() == "message/global" && f.global:
		inner := cmp.Or(p.Message, &message.Part{Type: "text", Subtype: "plain"}) // an encoded one is not parsed
		writeEnvelope(w.Raw(" "), inner.Header)
		f.write(w.Raw(" "), inner)
		fallthrough
	case p.Type == "text":
		w.Raw(" ").Number(p.Lines)
	}
}

// writeParams joins values that were written in pieces (RFC 2231, 6).
func writeParams(w *imapwire.Writer, params message.Params) {
	var list []string
	for _, p := range params {
		switch name, piece, _ := strings.Cut(p.Name, "*"); piece {
		case "":
			list = append(list, p.Name, p.Value)
		case "0":
			list = append(list, name, params.Get(name))
		case "0*":
			list = append(list, name+"*", "utf-8''"+url.PathEscape(params.Get(name)))
		}
	}
	writeStrings(w, list)
}

func writeStrings(w *imapwire.Writer, list []string) {
	if len(list) == 0 {
		w.Raw("NIL")
		return
	}
	w.Raw("(").String(list[0])
	for _, s := range list[1:] {
		w.Raw(" ").String(s)
	}
	w.Raw(")")
}
