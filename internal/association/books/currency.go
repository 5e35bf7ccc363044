package books

import (
	"cmp"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// isIn notes the currency that a file states for a payment, and refuses a second one.
func (s *statement) isIn(currency string) error {
	code := currencyCode(currency)
	if s.currency = cmp.Or(s.currency, code); code != "" && code != s.currency {
		return association.Refuse(phrase.New("books.currencies", s.currency, code))
	}
	return nil
}

// checkCurrency refuses a file that is surely in another one than the books. While the pages are off nobody can have
// chosen theirs.
func (s *statement) checkCurrency(settings *association.Settings) error {
	ours := currencyCode(settings.Currency)
	differ := ours != s.currency && (len(ours) == 3 && len(s.currency) == 3 || ours == "EUR" || s.currency == "EUR")
	if settings.On && s.currency != "" && differ {
		return association.Refuse(phrase.New("books.currency", s.currency, settings.Currency))
	}
	return nil
}

// currencyCode is that of ISO 4217 where a text has one meaning. Signs such as "$" and "kr" have several, and are "?".
func currencyCode(text string) string {
	switch code := strings.ToUpper(strings.TrimSpace(text)); {
	case among(code, "€,EURO,EUROS"):
		return "EUR"
	case code == "" || len(code) == 3 && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "":
		return code
	}
	return "?"
}
