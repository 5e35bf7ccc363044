package association

import (
	"io"
	"slices"
	"strings"

	"grange/internal/lib/pdf"
	"grange/internal/lib/phrase"
)

// WriteReceipt writes the PDF for a payment. It is ErrNotFound for one that the party does not have, or no longer.
func (s *Settings) WriteReceipt(w io.Writer, l phrase.Language, p *Party, paymentID string) error {
	i := slices.IndexFunc(p.Payments, func(one Payment) bool { return one.ID == paymentID })
	if i < 0 {
		return ErrNotFound
	}
	paid, what := p.Payments[i], phrase.New("receipt.gift")
	if paid.Status != "" {
		what = phrase.New("receipt.dues", paid.Status.dues(), paid.Until.Time())
	}
	block := func(lines ...string) string {
		return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n")
	}
	d := pdf.New(Say(l, phrase.New("receipt", paid.ID)), paid.Day.Time())
	d.Text(block(s.Name, s.Address, s.Registration))
	d.Heading(Say(l, phrase.New("receipt.from", paid.Day.Time())))
	d.Text(block(p.Name, p.Address, p.ID))
	d.Table(pdf.Row{Cells: []string{Say(l, what), paid.Amount.In(l, s.Currency)}, Strong: true})
	d.Text(Say(l, phrase.New("receipt.thanks")))
	return d.Write(w)
}
