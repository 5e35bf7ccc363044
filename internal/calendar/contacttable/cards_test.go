package contacttable_test

import (
	"strings"
	"testing"
	"time"

	"grange/internal/calendar/contacttable"
	"grange/internal/calendar/vcard"
	"grange/internal/lib/table"
)

// The headers are shortened from those that the programs write. The contacts are made up.
func TestExportsOfAddressBooks(t *testing.T) {
	for name, c := range map[string]struct{ file, want, unused string }{
		"Google": {
			"First Name,Last Name,Organization Name,Birthday,Photo,Labels,E-mail 1 - Label,E-mail 1 - Value," +
				"Phone 1 - Label,Phone 1 - Value,Address 1 - Label,Address 1 - Formatted,Address 1 - Street,Address 1 - City\n" +
				"Zoé,Martin,A;B,--05-20,https://x,* myContacts ::: Chorale,* Home,z@x ::: m@x,Mobile,+33 6 12,Work," +
				"\"1 rue Haute\nLille\",1 rue Haute,Lille",
			`ADR;TYPE=WORK:;;1 rue Haute;Lille;;; BDAY:--05-20 CATEGORIES:Chorale EMAIL;TYPE=HOME:z@x EMAIL;TYPE=HOME:m@x ` +
				`FN:Zoé Martin N:Martin;Zoé;;; ORG:A\;B TEL;TYPE=CELL:+33 6 12`, "Photo",
		},
		"Outlook": {
			"Title,First Name,Last Name,Job Title,Business Street,Business City,Home City,Home Phone,Birthday," +
				"E-mail Address,E-mail Type\nDr,Al,Roy,Chair,2 High St,Leeds,York,0123,3/25/55,a@x,SMTP",
			"ADR;TYPE=WORK:;;2 High St;Leeds;;; ADR;TYPE=HOME:;;;York;;; BDAY:1955-03-25 EMAIL:a@x FN:Al Roy N:Roy;Al;;Dr; " +
				"TEL;TYPE=HOME:0123 TITLE:Chair", "E-mail Type",
		},
		"Outlook in French": {
			"Titre,Prénom,Nom,Société ,Titre,Rue (domicile),Tél. mobile,Adresse de messagerie,Anniversaire\n" +
				"M.,Al,Roy,Bar,Gérant,3 rue Basse,06,a@x,0/0/00",
			"ADR;TYPE=HOME:;;3 rue Basse;;;; EMAIL:a@x FN:Al Roy N:Roy;Al;;M.; ORG:Bar TEL;TYPE=CELL:06 TITLE:Gérant", "",
		},
		"Thunderbird in French": {
			"Prénom,Nom de famille,Nom à afficher,Adresse électronique principale,Adresse privée,Ville," +
				"Adresse professionnelle,Ville,Année de naissance,Mois,Jour,Divers 1,Notes,\n" +
				",,Léa,l@x,,Lille,4 quai Sud,Pau,1990,3,7,alto,\"a\nb\",",
			`ADR;TYPE=HOME:;;;Lille;;; ADR;TYPE=WORK:;;4 quai Sud;Pau;;; BDAY:1990-03-07 EMAIL:l@x FN:Léa N:;;;; ` +
				`NOTE:Divers 1: alto\na\nb`, "",
		},
		"by hand": {
			"Nom;Tél;Date de naissance\nJo;\"06\nEND:VCARD\";vers 1950\nTotal : 1",
			"FN:Jo N:Jo;;;; NOTE:Date de naissance: vers 1950 TEL:06 END:VCARD", "",
		},
	} {
		parsed, err := table.Parse([]byte(c.file), contacttable.Schema(), table.Choices{})
		if err != nil || parsed.Problem() != nil {
			t.Fatalf("%s: %v, %v", name, err, parsed.Problem())
		}
		var got []string
		for contact := range contacttable.Contacts(parsed, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)) {
			lines := strings.Split(string(vcard.Encode(contact.Card)), "\r\n")
			got = append(got, lines[2:len(lines)-2]...)
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, text, c.want)
		}
		unused := parsed.UnusedColumns()
		if (unused == nil) != (c.unused == "") || unused != nil && !strings.HasSuffix(unused.String(), ": "+c.unused) {
			t.Errorf("%s: got %v, want %q to be left out", name, unused, c.unused)
		}
	}
}
