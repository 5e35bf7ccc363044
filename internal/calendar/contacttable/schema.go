// Package contacttable turns tables of contacts into vCards: the CSV exports of Google, Outlook and Thunderbird, in
// English and French, and lists kept by hand.
package contacttable

import (
	"strconv"
	"strings"
	"sync"

	"grange/internal/lib/table"
)

// combine returns the comma-separated list of a pattern with each of the space-separated words in place of "*".
func combine(patterns, words string) string {
	var all []string
	for word := range strings.FieldsSeq(words) {
		all = append(all, strings.ReplaceAll(patterns, "*", word))
	}
	return strings.Join(all, ",")
}

// numbered is combine for Google's headings, such as "Phone 2 - Value".
func numbered(patterns string) string {
	const maxNumber = 12
	var numbers []string
	for n := range maxNumber {
		numbers = append(numbers, strconv.Itoa(n+1))
	}
	return combine(patterns, strings.Join(numbers, " "))
}

// addressHeadings are those of one part of an address: plain, in Outlook's and Thunderbird's forms, and in Google's.
func addressHeadings(english, french, google string) string {
	var all []string
	for name := range strings.SplitSeq(english, ",") {
		all = append(all, name, combine("* "+name, "home work business other"))
	}
	for name := range strings.SplitSeq(french, ",") {
		all = append(all, name, combine(name+" *,"+name+" * 2,"+name+" * 3", "domicile bureau autre privee professionnelle"))
	}
	return strings.Join(append(all, numbered("address * "+google)), ",")
}

// Schema describes a table of contacts.
var Schema = sync.OnceValue(func() *table.Schema {
	several := func(name string, headings ...string) table.Field {
		return table.Field{Name: name, Headings: strings.Join(headings, ","), Repeatable: true}
	}
	return &table.Schema{
		Fields: []table.Field{
			{Name: "first_name", Headings: "first name,given name,prenom,vorname"},
			{Name: "last_name", Headings: "last name,family name,surname,nom de famille,nom,nachname"},
			{Name: "full_name", Headings: "display name,nom a afficher,nom complet,nom prenom,nom et prenom,name,file as"},
			several("email", "e mail,mail,courriel,adresse e mail,adresse mail,adresse electronique,email address",
				"e mail address,e mail 2 address,e mail 3 address,primary email,secondary email,adresse de messagerie",
				"adresse de messagerie 2,adresse de messagerie 3,adresse electronique principale",
				"adresse electronique secondaire", numbered("e mail * value,email *")),
			several("phone", "telephone,tel,mobile,portable,fax,pager,tel mobile,tel portable,telephone portable",
				"telephone mobile,telephone fixe,tel professionnel,tel personnel,telephone principal,telephone societe",
				"company main phone,numero de telephone", numbered("phone * value"),
				combine("* phone,* phone 2,* fax", "home work business other mobile primary car"),
				combine("* number", "phone fax pager mobile"),
				combine("telephone *,telephone 2 *,telecopie *", "domicile bureau autre voiture")),
			several("street", addressHeadings("street,street 2,street 3,address,address 2,po box", "rue,adresse", "street"),
				numbered("address * extended address,address * po box")),
			several("postal_code", addressHeadings("postal code,zipcode,zip,post code", "code postal,cp", "postal code")),
			several("city", addressHeadings("city", "ville", "city")),
			several("region", addressHeadings("state,county", "dep region,pays etat", "region")),
			several("country", addressHeadings("country,country region", "pays,pays region", "country")),
			several("full_address", numbered("address * formatted")),
			several("label", numbered("e mail * label,e mail * type,phone * label,phone * type"),
				numbered("address * label,address * type,website * label,website * type")),
			{
				Name:     "organization",
				Headings: "organization name,organization 1 name,organisation,company,societe,association,entreprise",
			},
			{Name: "department", Headings: "organization department,organization 1 department,service"},
			{Name: "name_prefix", Headings: "name prefix,civilite,title,titre"},
			{Name: "job_title", Headings: "organization title,organization 1 title,profession,fonction,titre"},
			{Name: "middle_name", Headings: "additional name,deuxieme prenom"},
			{Name: "name_suffix", Headings: "suffix,suffixe"},
			{Name: "nickname", Headings: "surnom"},
			{Name: "birthday", Headings: "date of birth,anniversaire,date de naissance", Kind: table.DateField},
			{Name: "birth_year", Headings: "annee de naissance"},
			{Name: "birth_month", Headings: "mois de naissance,mois"},
			{Name: "birth_day", Headings: "jour de naissance,jour"},
			several("website", "web page,personal web page,page web,site web,url",
				numbered("website * value,web page *,site web *")),
			several("groups", "labels,group membership,categories,groupes"),
			several("notes", "note,remarques,commentaire", numbered("custom *,divers *,user *")),
		},
		Required: [][]string{{"last_name", "first_name", "full_name", "organization", "email"}},
		Classify: classifyRow,
	}
})

// classifyRow takes every row of a program's export for a contact: only people write notes between the rows.
func classifyRow(r table.Record, suggested table.RowKind) table.RowKind {
	const minExportColumns = 15
	if len(r.Cells) >= minExportColumns {
		return table.RecordRow
	}
	return suggested
}
