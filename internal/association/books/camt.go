package books

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"

	"grange/internal/lib/table"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// camtEntry is the element Ntry of camt.053 (ISO 20022). Later versions have the state and the names one level deeper.
type camtEntry struct {
	Amount struct {
		Text     string `xml:",chardata"`
		Currency string `xml:"Ccy,attr"`
	} `xml:"Amt"`
	Direction string `xml:"CdtDbtInd"`
	State     struct {
		Text string `xml:",chardata"`
		Code string `xml:"Cd"`
	} `xml:"Sts"`
	Day       string `xml:"BookgDt>Dt"`
	Time      string `xml:"BookgDt>DtTm"`
	Reference string `xml:"AcctSvcrRef"`
	Text      string `xml:"AddtlNtryInf"`
	Details   []struct {
		Texts []string  `xml:"RmtInf>Ustrd"`
		From  camtParty `xml:"RltdPties>Dbtr"`
		To    camtParty `xml:"RltdPties>Cdtr"`
	} `xml:"NtryDtls>TxDtls"`
}

// camtBalance is the element Bal.
type camtBalance struct {
	Type      string `xml:"Tp>CdOrPrtry>Cd"`
	Amount    string `xml:"Amt"`
	Direction string `xml:"CdtDbtInd"`
	Day       string `xml:"Dt>Dt"`
	Time      string `xml:"Dt>DtTm"`
}

// camtAmount gives an amount the sign of its direction.
func camtAmount(amount, direction string) (Cents, error) {
	cents, err := parseDecimal(oneLine(amount))
	if oneLine(direction) == "DBIT" {
		cents = -cents
	}
	return cents, err
}

type camtParty struct {
	Name   string `xml:"Nm"`
	Deeper string `xml:"Pty>Nm"`
}

// readCAMT reads what the bank has booked. A batch of payments is one line, as it is on paper.
func readCAMT(text string) (*statement, error) {
	s, d := &statement{origin: fromCAMT}, xml.NewDecoder(strings.NewReader(text))
	d.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return s, nil
		}
		number, _ := d.InputPos()
		switch start, _ := token.(xml.StartElement); start.Name.Local {
		case "Acct":
			var account struct {
				IBAN  string `xml:"Id>IBAN"`
				Other string `xml:"Id>Othr>Id"`
			}
			if err = d.DecodeElement(&account, &start); err == nil {
				err = s.isAbout(account.IBAN + account.Other)
			}
		case "Bal":
			var b camtBalance
			if err = d.DecodeElement(&b, &start); err == nil && oneLine(b.Type) == "CLBD" { // closing, booked
				s.noteBalance(oneLine(b.Day+b.Time), b.Amount, func(amount string) (Cents, error) {
					return camtAmount(amount, b.Direction)
				})
			}
		case "Ntry":
			var e camtEntry
			if err = d.DecodeElement(&e, &start); err == nil && oneLine(e.State.Text+e.State.Code) == "BOOK" {
				err = s.addCAMT(number, &e)
			}
		}
		if _, refused := phrase.AsRefusal(err); refused {
			return nil, table.AtLine(number, err)
		} else if err != nil {
			return nil, association.Refuse(phrase.New("books.format"))
		}
	}
}

func (s *statement) addCAMT(number int, e *camtEntry) error {
	day, err := parseDay(fmt.Sprintf("%.10s", oneLine(e.Day+e.Time)))
	amount, failure := camtAmount(e.Amount.Text, e.Direction)
	l := Line{Number: number, Day: day, Amount: amount, Text: oneLine(e.Text), reference: e.Reference}
	if len(e.Details) == 1 {
		who := e.Details[0].From
		if amount < 0 {
			who = e.Details[0].To
		}
		l.Text, l.Who = oneLine(e.Text+" "+strings.Join(e.Details[0].Texts, " ")), oneLine(who.Name+who.Deeper)
	}
	s.lines = append(s.lines, l)
	return cmp.Or(err, failure, s.isIn(e.Amount.Currency))
}
