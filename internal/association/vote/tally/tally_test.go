package tally

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFilesAreCountedOrRefusedWithTheirLine(t *testing.T) {
	const abc, thirds = "#: grades A,B,C;", "#: majority 2/3;"
	const alike = `write them alike, or name both in a first line "#: candidates …"`
	const returns = "it has a carriage return: save the file with the line ends of Unix or Windows"
	for name, c := range map[string][2]string{
		"of two middle grades the worse counts": {abc + "x=A;x=C", "1 x C elected;"},
		"the median beats the mean":             {abc + "x=B,y=A;x=B,y=A;x=B,y=C", "1 y A elected;2 x B;"},
		"the next median breaks a tie":          {abc + "x=A,y=B;x=B,y=B;x=C,y=B", "1 y B elected;2 x B;"},
		"who is left out gets the worst grade":  {abc + "x=B;x=B;y=A", "1 x B elected;2 y C;"},
		"a tie for the last seat stays one":     {abc + "#: seats 2;x=B,y=B,z=A", "1 z A elected;2 x B tie;2 y B tie;"},
		"a tie with enough seats does no harm":  {abc + "#: seats 2;x=B,y=B,z=C", "1 x B elected;1 y B elected;3 z C;"},
		"Windows writes files, too":             {"\ufeffYes\r;\r;# remark\r;abstain\r", "{1 0 1 true}"},
		"half is no majority":                   {"yes;no", "{1 1 0 false}"},
		"exactly two thirds are enough":         {thirds + "yes;yes;no;abstain", "{2 1 1 true}"},
		"three fifths are not":                  {thirds + "yes;yes;yes;no;no", "{3 2 0 false}"},
		"abstentions adopt nothing":             {thirds + "abstain", "{0 0 1 false}"},
		"they weigh against an absolute one":    {"#: majority absolute;yes;abstain", "{1 0 1 false}"},
		"a candidate twice":                     {abc + ";x=A,x=B", `line 3: "x" is there twice`},
		"a stranger":                            {abc + "#: candidates x,y;z=A", `line 3: "z" is not one of the 2 candidates`},
		"a late rule":                           {"yes;" + thirds, "line 2: rules stand before the first ballot"},
		"a newer format":                        {"#: format 2", `line 1: the format "2" takes a newer grange`},
		"a name with other capitals":            {abc + "ada=A;Ada=A", `line 3: "Ada" may be "ada": ` + alike},
		"a name without its accent":             {abc + "zoé=A;zoe=A", `line 3: "zoe" may be "zoé": ` + alike},
		"namesakes on one ballot are two":       {abc + "René=A;Rene=A,René=A", "1 René A elected;2 Rene C;"},
		"an accent is one however it is coded":  {abc + "zo\u00e9=A;zoe\u0301=A", "1 zoé A elected;"},
		"capitals do not change a grade":        {abc + "x=a;x=b;x=B", "1 x B elected;"},
		"unless they tell two apart":            {"#: grades Aa,aA;x=aa", `line 2: "aa" is not one of the grades Aa, aA`},
		"a spreadsheet adds commas":             {abc + "x=A,,y=B,;,,;x=A,,", "1 x A elected;2 y C;"},
		"PowerShell writes UTF-16":              {"\xff\xfen\x00o\x00", "{0 1 0 false}"},
		"old Macs hide no ballots in a comment": {"yes # ada\rno # bob", "line 1: " + returns},
		"nothing":                               {abc, "there are no ballots"},
	} {
		var got strings.Builder
		if f, err := Read(strings.NewReader(strings.ReplaceAll(c[0], ";", "\n")), Rules{}); err != nil {
			got.WriteString(err.Error())
		} else if r := f.Count(f.Ballots); r.Motion != nil {
			fmt.Fprint(&got, *r.Motion)
		} else {
			for _, p := range r.Ranking {
				fmt.Fprintf(&got, "%d %s %s%s%s;", p.Rank, p.Candidate, p.Median,
					map[bool]string{true: " elected"}[p.Elected], map[bool]string{true: " tie"}[p.Undecided])
			}
		}
		if got.String() != c[1] {
			t.Errorf("%s: got %s, want %s", name, &got, c[1])
		}
	}
}

func FuzzFileIsReadAsItWasWritten(f *testing.F) {
	f.Add("#: grades A,B\n#: seats 2\nx=A # code\ny=B,x=A\n")
	f.Add("#: majority 2/3\nyes\nno # a # b\n")
	f.Fuzz(func(t *testing.T, text string) {
		first, err := Read(strings.NewReader(text), Rules{})
		if err != nil {
			return
		}
		first.Count(first.Ballots)
		second, err := Read(bytes.NewReader(first.Bytes(": a title\nyes")), Rules{})
		clear(first.Ungraded) // what is written grades everybody
		if diff := cmp.Diff(first, second); diff != "" {
			t.Fatal(err, diff)
		}
	})
}
