package association

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// exportColumns are those of an exported register, which has a line for each period.
const exportColumns = "reference name email address people login vote status since until paid_until"

// What a status or a subheading can mean besides Member and User.
const (
	formerStatus = "former" // a period with a last day, or else no period
	noStatus     = "none"   // in the register, but neither member nor user
	skipLine     = "skip"
)

// Normalized words and headings.
const (
	formerWords = "ancien,anciens,ancienne,anciennes,ex,former,past,alumni,left,resigned,inactive,inactif,inactifs," +
		"demission,demissions,demissionnaire,demissionnaires,radie,radiee,radies,decede,decedee,decedes,deceased," +
		"parti,partie,partis,sorti,sortie,sortis,exclu,exclue,exclus,ehemalige,ausgetreten"
	memberWords = "member,members,membre,membres,adherent,adherente,adherents,adherentes,actif,actifs,active,actives," +
		"current,actuels,nouveau,nouveaux,new,bureau,board,administrateurs,conseil,administration,mitglied,mitglieder"
	userWords = "user,users,usager,usagere,usagers,usageres,utilisateur,utilisatrice,utilisateurs"
	// fillerWords change nothing about a status: "liste des membres".
	fillerWords      = "liste,list,les,des,de,du,d,nos,our,of,the,e,s,es"
	fullNameHeadings = "full name,nom complet,nom prenom,nom et prenom,prenom nom,prenom et nom"
	// harmlessDates are headings of dates that say nothing about membership.
	harmlessDates = "born,birthday,birth,naissance,ne le,nee le,ne e le,geburtsdatum,connexion,modification"
)

var statusVocabulary = &table.Vocabulary{
	Meanings: []string{string(Member), string(User), formerStatus, noStatus, skipLine},
	Guess:    guessStatus,
}

// guessStatus takes a text for members only if it says nothing else: honorary or associate members may have no vote.
func guessStatus(text string) string {
	hasOnly := func(words string) bool {
		return table.HasWord(text, words) && !slices.ContainsFunc(strings.Fields(text), func(word string) bool {
			return !table.InList(word, words+","+fillerWords) && strings.Trim(word, "0123456789") != ""
		})
	}
	switch {
	case table.HasWord(text, formerWords) && !table.HasWord(text, "et,and,ou,or,sans,hors,without,non,not"):
		return formerStatus
	case table.InList(text, "non membre,non membres,non adherent,non adherents,non member,non members,aucun"):
		return noStatus
	case hasOnly(memberWords):
		return string(Member)
	case hasOnly(userWords):
		return string(User)
	}
	return ""
}

// guessAmong returns a function that gives a meaning to the texts in its comma-separated list.
func guessAmong(lists map[string]string) func(string) string {
	return func(text string) string {
		for meaning, list := range lists {
			if table.InList(text, list) {
				return meaning
			}
		}
		return ""
	}
}

// RegisterSchema describes a list of members: our export, HelloAsso's, Paheko's, or a spreadsheet kept by hand.
var RegisterSchema = &table.Schema{
	Fields: []table.Field{
		{
			Name: "name", Unique: true, Fallbacks: "nom payeur",
			Headings: "nom,last name,lastname,surname,family name,nom de famille,nom adherent,nom de l adherent,nachname," +
				fullNameHeadings,
		},
		{
			Name: "first_name", Unique: true, Fallbacks: "prenom payeur",
			Headings: "prenom,prenoms,given name,firstname,prenom adherent,prenom de l adherent,vorname",
		},
		{
			Name: "email", Unique: true, Fallbacks: "email payeur",
			Headings: "courriel,e mail,mail,mel,email address,e mail address,adresse mail,adresse email,adresse e mail," +
				"adresse courriel,adresse de courriel,adresse electronique,email adherent",
		},
		{Name: "address", Unique: true, Headings: "adresse,postal address,adresse postale", Fallbacks: "rue,street"},
		{Name: "postal_code", Headings: "code postal,cp,postcode,zip,zip code"},
		{Name: "city", Headings: "ville,commune,town"},
		{Name: "country", Headings: "pays"},
		{Name: "status", Unique: true, Headings: "statut", Vocabulary: statusVocabulary, Detect: namesFormerMembers},
		{
			Name: "since", Kind: table.DateField, Unique: true, Fallbacks: "date d inscription,inscription,inscrit le",
			Headings: "depuis,joined,join date,member since,membre depuis,adherent depuis,date d entree,date d adhesion," +
				"date adhesion",
		},
		{
			Name: "until", Kind: table.DateField, Unique: true,
			Headings: "fin,left,date de sortie,date de depart,date de demission,date de radiation",
		},
		{Name: "paid_until", Kind: table.DateField, Unique: true, Headings: "echeance,date d echeance,a jour jusqu au"},
		{Name: "vote", Unique: true, Headings: "droit de vote", Vocabulary: &table.Vocabulary{
			Meanings: []string{"yes", "no"},
			Guess:    guessAmong(map[string]string{"yes": "oui,o,y,x,1,true,vrai", "no": "non,n,0,false,faux"}),
		}},
		{Name: "people", Unique: true, Headings: "personnes"},
		{Name: "login", Unique: true, Headings: "identifiant"},
		{Name: "reference", Unique: true},
		{Name: "order_date", Kind: table.DateField, Headings: "date de la commande"},
		{Name: "order_state", Headings: "statut de la commande", Vocabulary: &table.Vocabulary{
			Meanings: []string{"valid", skipLine},
			Guess: guessAmong(map[string]string{
				"valid": "valide,validee,paye,payee", skipLine: "annule,annulee,rembourse,remboursee,refuse,refusee",
			}),
		}},
	},
	Required:       [][]string{{"name"}},
	Classify:       classifyRegisterRow,
	Sections:       statusVocabulary,
	IsSectionTitle: func(title string) bool { return table.HasWord(title, formerWords) },
}

// namesFormerMembers recognizes a column such as Paheko's "Catégorie", which must not be left out unasked.
func namesFormerMembers(_ *table.Table, values []string) bool {
	const maxCategories = 15
	return len(values) <= maxCategories && slices.ContainsFunc(values, func(value string) bool {
		text := table.Normalize(value)
		return table.InList(text, formerWords) || table.StartsWithWord(text, formerWords) && table.HasWord(text, memberWords)
	})
}

func hasOneCell(r table.Record) bool { return slices.Contains(r.Cells, r.Text()) }

func classifyRegisterRow(r table.Record, suggested table.RowKind) table.RowKind {
	switch {
	case IsID(r.Get("reference")) && !hasOneCell(r):
		return table.RecordRow
	case suggested != table.RecordRow || !hasOneCell(r) || !r.Has("name"):
		return suggested
	case r.Get("name") == "" && !strings.Contains(r.Text(), "@") && r.Get("login")+r.Get("reference") == "",
		r.Get("name") != "" && r.Has("first_name"):
		return table.DoubtfulRow
	}
	return suggested
}

// registerProblem refuses what would put wrong voters on the roll unseen: they could only be taken off one by one.
func registerProblem(file *table.Table) error {
	if err := file.Problem(); err != nil || file.Has("since") && file.Has("until") && file.Has("paid_until") {
		return err
	}
	for i, c := range file.Columns {
		if c.Field != "" || c.Chosen || table.HasWord(table.Normalize(c.Heading), harmlessDates) {
			continue
		}
		if slices.ContainsFunc(file.Records, func(r table.Record) bool { return table.LooksLikeDate(r.Cell(i)) }) {
			return Refuse(phrase.New("affairs.column-of-days", c.Label()))
		}
	}
	return nil
}

// registerLine is a record in the terms of an export.
type registerLine struct {
	number int
	cells  map[string]string // by the names in exportColumns, and "order_date"
	// isFormer: the line is about a former member, and has no period to record.
	isFormer bool
}

// registerLines leaves out the records whose status, subheading or order state means skipLine.
func registerLines(file *table.Table) (lines []registerLine) {
	hasFullNames := table.InList(table.NormalizeHeading(file.Column("name").Heading), fullNameHeadings)
	for _, r := range file.Records {
		status, section := r.Meaning("status"), r.SectionMeaning()
		if slices.Contains([]string{status, section, r.Meaning("order_state")}, skipLine) {
			continue
		}
		town := strings.TrimSpace(r.Get("postal_code") + " " + r.Get("city"))
		address := slices.DeleteFunc([]string{r.Get("address"), town, r.Get("country")}, func(s string) bool {
			return s == ""
		})
		cells := map[string]string{
			"reference": r.Get("reference"), "name": r.Get("name"), "email": strings.TrimPrefix(r.Get("email"), "mailto:"),
			"address": strings.Join(address, "\n"), "people": r.Get("people"), "login": r.Get("login"),
			"vote": r.Meaning("vote"), "status": status, "since": r.Date("since"), "until": r.Date("until"),
			"paid_until": r.Date("paid_until"), "order_date": r.Date("order_date"),
		}
		if !hasFullNames || cells["name"] == "" {
			cells["name"] = r.Get("first_name") + " " + cells["name"]
		}
		cells["name"] = strings.TrimSpace(cells["name"])
		line := registerLine{number: r.Line, cells: cells}
		switch isFormer := status == formerStatus || section == formerStatus; {
		case status == noStatus || section == noStatus:
			cells["status"] = noStatus
		case isFormer && (cells["since"] == "" || cells["until"] == ""):
			cells["status"], line.isFormer = noStatus, true
		case isFormer && status != string(User):
			cells["status"] = string(Member)
		case section == string(User):
			cells["status"] = cmp.Or(status, section)
		}
		lines = append(lines, line)
	}
	return lines
}

// ExportCSV writes the register for an officer, as ImportRegister reads it.
func (s *Service) ExportCSV(ctx context.Context, by people.Actor, w io.Writer, dialect table.Dialect) error {
	all, err := s.Register(ctx, by)
	if err != nil {
		return err
	}
	rows := [][]string{strings.Fields(exportColumns)}
	for _, p := range all {
		person, err := s.personOf(p)
		if err != nil {
			return err
		}
		if len(p.Periods) == 0 {
			p.Periods = []Period{{Status: noStatus}}
		}
		for _, one := range p.Periods {
			rows = append(rows, []string{
				p.ID, p.Name, p.Email, p.Address, strconv.Itoa(p.People), person.Name,
				map[bool]string{false: "yes", true: "no"}[p.NoVote],
				string(one.Status), string(one.Since), string(one.Until), string(p.PaidUntil(one.Status)),
			})
		}
	}
	return table.Write(w, dialect, rows)
}
