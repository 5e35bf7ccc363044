package console

import (
	"embed"
	"fmt"
	"html/template"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/i18n"
)

//go:embed pages/*.html
var pageFiles embed.FS

// language is all words of the pages, and the pages in them.
type language struct {
	Code  string // as browsers name it
	texts *i18n.Catalog
	pages *template.Template
}

// Name is what the language calls itself.
func (l *language) Name() string { return l.texts.Text("language") }

// languages are those that there is a file for. The first is for people whose own one is missing.
type languages struct{ all []*language }

func readLanguages(a *assets, association string) languages {
	var found languages
	for _, code := range i18n.Languages() {
		l := &language{Code: code, texts: catalogs[code]().Rewrite(func(text string) string {
			return strings.ReplaceAll(text, "{association}", typography.Replace(association))
		})}
		l.pages = template.Must(template.New(l.Code).Funcs(l.functions(a)).Funcs(l.operatorFunctions()).
			ParseFS(pageFiles, "pages/*.html"))
		found.all = append(found.all, l)
	}
	return found
}

// typography has translators type what is on their keyboards: an apostrophe, and plain spaces before the signs that
// French sets apart, where a line must not break.
var typography = strings.NewReplacer(
	"'", "’", " :", "\u00a0:", " ;", "\u202f;", " !", "\u202f!", " ?", "\u202f?", "« ", "«\u00a0", " »", "\u00a0»",
)

// catalogs has the texts of each language by its code. A language is loaded when it is first used.
var catalogs = func() map[string]func() *i18n.Catalog {
	byCode := map[string]func() *i18n.Catalog{}
	for _, code := range i18n.Languages() {
		byCode[code] = sync.OnceValue(func() *i18n.Catalog {
			return i18n.MustLoad(code, i18n.Console, i18n.Phrases).Rewrite(typography.Replace)
		})
	}
	return byCode
}()

// of chooses the language of a page: that of the person, or what was chosen in this browser, or what it asks for.
func (ls languages) of(r *http.Request, p *people.Person, cookie string) *language {
	var wanted []string
	if p != nil {
		wanted = append(wanted, p.Language)
	}
	if chosen, err := r.Cookie(cookie); err == nil {
		wanted = append(wanted, chosen.Value)
	}
	for part := range strings.SplitSeq(r.Header.Get("Accept-Language"), ",") { // browsers send the best first
		code, _, _ := strings.Cut(part, ";")
		wanted = append(wanted, strings.TrimSpace(code))
	}
	for _, code := range wanted {
		if l := ls.find(code); l != nil {
			return l
		}
	}
	return ls.all[0]
}

// find is nil for one that there is no file for. Countries make no difference.
func (ls languages) find(code string) *language {
	code, _, _ = strings.Cut(strings.ToLower(code), "-")
	for _, l := range ls.all {
		if l.Code == code {
			return l
		}
	}
	return nil
}

// say gives a text, with values in the places {1}, {2} and so on.
func (l *language) say(key string, values ...any) string {
	if !l.texts.Has(key) {
		panic(fmt.Sprintf("console: there is no text %q in %s", key, l.Code))
	}
	text, _ := l.texts.Format(key, values...)
	return text
}

// wait says how long to wait, in a number of seconds or minutes that is never one.
func (l *language) wait(d time.Duration) string {
	if n := seconds(d); n < 120 {
		return l.say("wait.seconds", max(n, 2))
	}
	return l.say("wait.minutes", int((d+time.Minute-1)/time.Minute))
}

// day writes a date.
func (l *language) day(t time.Time) string {
	return l.say("date", t.Day(), strings.Fields(l.say("months"))[t.Month()-1], t.Year())
}

// moment writes a time. Where a module runs it becomes that of the reader's own clock.
func (l *language) moment(t time.Time) template.HTML {
	t = t.UTC()
	text := l.say("moment", l.day(t), t.Format("15:04"))
	return template.HTML(`<time datetime="` + t.Format(time.RFC3339) + `">` + //nolint:gosec // escaped
		template.HTMLEscapeString(text) + `</time>`)
}

// size writes a number of bytes.
func (l *language) size(bytes int64) string {
	units := strings.Fields(l.say("sizes"))
	n, unit := float64(bytes), 0
	for ; n >= 1000 && unit < len(units)-1; unit++ {
		n /= 1000
	}
	text := strconv.FormatFloat(math.Round(n*10)/10, 'f', -1, 64)
	return strings.Replace(text, ".", l.say("decimal"), 1) + "\u00a0" + units[unit]
}

// did tells what was done. Where there is no detail, a text does not end in the colon before it. What a newer program
// on another node has noted may have no text yet.
func (l *language) did(one audit.Entry) string {
	if !l.texts.Has("did." + string(one.Action)) {
		return string(one.Action)
	}
	return strings.TrimRight(l.say("did."+string(one.Action), one.Name, one.Detail), ": \u00a0")
}

// device says what a browser calls itself, in words that people know.
func (l *language) device(agent string) string {
	return l.say("device", nameIn(agent, browsers, l), nameIn(agent, systems, l))
}

// browsers and systems are parts of what browsers say of themselves, and whose they are. The first that is found
// counts: most claim to be others, too.
var (
	browsers = []string{
		"Edg", "Edge", "OPR/", "Opera", "Firefox/", "Firefox", "FxiOS", "Firefox", "SamsungBrowser", "Samsung Internet",
		"Chrome/", "Chrome", "CriOS", "Chrome", "Safari/", "Safari",
	}
	systems = []string{
		"iPhone", "iPhone", "iPad", "iPad", "Android", "Android", "Windows", "Windows", "Mac OS", "Mac", "CrOS", "ChromeOS",
		"Linux", "Linux",
	}
)

func nameIn(agent string, names []string, l *language) string {
	for i := 0; i < len(names); i += 2 {
		if strings.Contains(agent, names[i]) {
			return names[i+1]
		}
	}
	return l.say("device.unknown")
}

// question is what a dialog asks before something is done that cannot be undone.
type question struct{ ID, Button, Text, Action, Field, Value string }

// functions are those of templates.
func (l *language) functions(a *assets) template.FuncMap {
	return template.FuncMap{
		"t": l.say, "day": l.day, "moment": l.moment, "device": l.device, "asset": a.path,
		"passwordMin": func() int { return people.PasswordMin },
		"finding":     l.finding,
		"words":       strings.Fields,
		"did":         l.did,
		"size":        l.size,
		// ask needs what the button says, the question, where the answer goes, and a field of it with its value.
		"ask": func(button, text, action, field, value string) question {
			return question{"ask-" + field + "-" + value, button, text, action, field, value}
		},
	}
}
