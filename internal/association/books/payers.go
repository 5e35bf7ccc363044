package books

import (
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/lib/phrase"
)

// Words in the text of a payment that do not tell whose it is.
const (
	duesWords   = "dues,membership,cotisation,cotisations,cotis,adhesion,adhesions"
	giftWords   = "gift,gifts,donation,donations,don,dons"
	commonWords = duesWords + "," + giftWords + "," +
		"vir,virt,virement,sepa,inst,instantane,permanent,recu,emis,prlv,prelevement,cb,carte,paiement,achat," +
		"cheque,chq,remise,facture,ref,motif,votre,faveur,helloasso,transfer,payment,card,invoice," +
		"mr,mme,mlle,mrs,de,du,des,le,la,les,en,et,ou,au,par,pour,of,the,for,from,to,and"
)

// among tells whether a text is one of some with commas between them.
func among(text, list string) bool {
	for one := range strings.SplitSeq(list, ",") {
		if one == text {
			return true
		}
	}
	return false
}

// wording is a text as it is compared: all its words, and those that can tell one payment from another.
type wording struct{ all, telling []string }

func wordingOf(text string) wording {
	w := wording{all: words(text)}
	for _, word := range w.all {
		if len(word) > 1 && !isNumber(word) && !among(word, commonWords) {
			w.telling = append(w.telling, word)
		}
	}
	return w
}

func (w wording) has(word string) bool { return slices.Contains(w.all, word) }

func (w wording) hasAny(list string) bool {
	return slices.ContainsFunc(w.all, func(word string) bool { return among(word, list) })
}

// within tells whether it says something, and another has all its words, in any order.
func (w wording) within(other wording) bool {
	return len(w.telling) > 0 && !slices.ContainsFunc(w.all, func(word string) bool { return !other.has(word) })
}

func (w wording) overlaps(other wording) bool { return slices.ContainsFunc(w.telling, other.has) }

// resembles tells whether one of the two has all telling words of the other.
func (w wording) resembles(other wording) bool {
	return wording{w.telling, w.telling}.within(other) || wording{other.telling, other.telling}.within(w)
}

// IsApplicant tells whether a party may have chosen its own name, which no officer has accepted yet. Such a name never
// makes a payment hers.
func IsApplicant(p *association.Party) bool { return p.Person != "" && len(p.Periods) == 0 }

// payers finds parties by their references, their mail addresses and the first telling words of their names.
type payers struct{ byID, byEmail, byWord map[string][]payer }

type payer struct {
	*association.Party
	name wording
}

func newPayers(parties []*association.Party) payers {
	all := payers{map[string][]payer{}, map[string][]payer{}, map[string][]payer{}}
	for _, party := range parties {
		p := payer{party, wordingOf(party.Name)}
		for _, id := range append([]string{p.ID}, p.FormerIDs...) {
			id = strings.ToLower(id)
			all.byID[id] = append(all.byID[id], p)
		}
		if email := strings.ToLower(p.Email); email != "" && !IsApplicant(party) {
			all.byEmail[email] = append(all.byEmail[email], p)
		}
		if len(p.name.telling) > 0 {
			all.byWord[p.name.telling[0]] = append(all.byWord[p.name.telling[0]], p)
		}
	}
	return all
}

// find goes by the reference, else by the address, else by the whole name. It never picks one of two. Who has a login
// can choose her address, and pass her reference on, so these count only with a part of her name. A party that is
// merely possible is named in the doubt.
func (all payers) find(l *Line) (_ *association.Party, doubt *phrase.Phrase) {
	said, who := l.wording(), wordingOf(l.Who)
	maybe := func(p payer) { doubt = new(phrase.New("books.maybe-payer", p.Name, p.ID)) }
	var byID, byName []payer
	for _, word := range slices.Compact(slices.Sorted(slices.Values(said.all))) {
		if among(word, commonWords) {
			continue
		}
		byID = append(byID, all.byID[word]...)
		for _, p := range all.byWord[word] {
			switch {
			case !p.name.within(said):
			case IsApplicant(p.Party):
				maybe(p)
			case len(p.name.telling) > 1, len(said.telling) == 1, slices.Equal(p.name.telling, who.telling):
				byName = append(byName, p)
			default: // a name of one word, among other words
				maybe(p)
			}
		}
	}
	if len(byName) == 1 {
		doubt = nil
	}
	byID = slices.CompactFunc(byID, func(a, b payer) bool { return a.Party == b.Party })
	for _, found := range [][]payer{byID, all.byEmail[strings.ToLower(l.Email)]} {
		if len(found) != 1 {
			continue
		}
		p := found[0]
		// A household shares an address: it does not outweigh the whole name of somebody else.
		trusted := p.Person == "" && (len(byName) == 0 || len(byID) == 1 && byID[0].Party == p.Party)
		if trusted || p.name.within(said) || p.name.overlaps(said) && len(byName) == 0 {
			return p.Party, nil
		}
		maybe(p)
	}
	if len(byName) == 1 {
		return byName[0].Party, doubt
	}
	return nil, doubt
}

// duesOrGift finds the category of money that has come in; "": nothing tells.
func (p *Proposal) duesOrGift() Account {
	said := wordingOf(p.Text + " " + p.category)
	dues := said.hasAny(duesWords)
	switch {
	case !dues && said.hasAny(giftWords):
		return gifts
	case p.Party == nil && dues:
		return membersDues
	case p.Party == nil:
		return otherIncome
	}
	usual := map[association.Status]Cents{}
	for _, paid := range p.Party.Payments {
		usual[paid.Status] = paid.Amount
	}
	for _, pledge := range p.Party.Pledges {
		if pledge.Amount == p.Amount {
			return Dues(pledge.Status)
		}
	}
	hers := slices.DeleteFunc(slices.Clone(association.Statuses), func(s association.Status) bool {
		return !p.Party.Is(s, p.Day) && p.Party.Pledged(s) == nil
	})
	for _, fits := range []func(association.Status) bool{
		func(s association.Status) bool { return usual[s] == p.Amount },
		func(s association.Status) bool { return p.Party.Pledged(s) != nil || p.Party.IsDue(s, p.Day) },
		func(association.Status) bool { return dues },
	} {
		if i := slices.IndexFunc(hers, fits); i >= 0 {
			return Dues(hers[i])
		}
	}
	switch {
	case dues:
		return membersDues
	case len(hers) > 0 && len(usual) == 0: // the register says that she has paid, maybe with this very line
		return ""
	}
	return gifts
}

// admits tells whether booking it as proposed gives its party a status for the first time.
func (p *Proposal) admits() bool {
	s := p.Category.status()
	return s != "" && p.Amount > 0 && p.Party != nil &&
		!slices.ContainsFunc(p.Party.Periods, func(had association.Period) bool { return had.Status == s })
}
