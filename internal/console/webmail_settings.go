package console

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
)

func showMailFolders(c *call, d *desk) error {
	used, limit, err := d.Quota(c.ctx)
	if err != nil {
		return err
	}
	return c.show("mail-folders", struct {
		*desk
		Used, Limit int64
		Renamed     *mailbox.Folder
	}{d, used, limit, d.folderBy(c.param("folder"))})
}

// nameMailFolder makes one, or renames that of the query.
func nameMailFolder(c *call, d *desk) (err error) {
	name := strings.Trim(c.field("name"), " /")
	if f := d.folderBy(c.param("folder")); f != nil {
		err = d.RenameFolder(c.ctx, f.Name, name)
	} else {
		_, err = d.CreateFolder(c.ctx, name, "")
	}
	if err != nil {
		return err
	}
	return c.done("saved", d.URL("/folders"))
}

func deleteMailFolder(c *call, d *desk) error {
	if err := d.DeleteFolder(c.ctx, mailbox.FolderID(number32(c.field("folder")))); err != nil {
		return err
	}
	return c.done("mail-deleted", d.URL("/folders"))
}

type rulesPage struct {
	*desk
	Set    *filter.Settings
	Fields []filter.Field
}

// ruleMark names a rule in a form, whatever has become of the others.
func ruleMark(r filter.Rule) string { return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, r))) }

// Methods that templates use.

func (*rulesPage) Mark(r filter.Rule) string { return ruleMark(r) }
func (p *rulesPage) FirstDay() string        { return dateField(p.Set.Vacation.From, 0) }
func (p *rulesPage) LastDay() string         { return dateField(p.Set.Vacation.Until, -1) }
func (*rulesPage) Sets(r filter.Rule, flag string) bool {
	return r.Flags&mailbox.ParseFlag(`\`+flag) != 0
}

func dateField(t time.Time, days int) string {
	if t.IsZero() {
		return ""
	}
	return t.AddDate(0, 0, days).Format(time.DateOnly)
}

// typedDay is the beginning of the day in a field, so many days later, by her clock if a module has told it. It is zero
// for an empty field.
func (c *call) typedDay(field string, days int) time.Time {
	minutes, _ := strconv.Atoi(c.field("zone")) // else UTC
	t, err := time.ParseInLocation(time.DateOnly, c.field(field), time.FixedZone("", minutes%(15*60)*60))
	if err != nil || t.Year() > 9000 {
		return time.Time{}
	}
	return t.AddDate(0, 0, days)
}

func showMailRules(c *call, d *desk) error {
	s, err := filter.Read(c.ctx, d.Mailbox)
	if err != nil {
		return err
	}
	return c.show("mail-rules", &rulesPage{d, s, filter.Fields})
}

func (c *call) changeFilter(d *desk, change func(*filter.Settings)) error {
	err := filter.Change(c.ctx, d.Mailbox, func(s *filter.Settings) error {
		change(s)
		return nil
	})
	if err != nil {
		return err
	}
	return c.done("saved", d.URL("/rules"))
}

func addMailRule(c *call, d *desk) error {
	r := filter.Rule{
		Field: filter.Field(c.field("field")), Contains: strings.TrimSpace(c.field("words")),
		Folder: mailbox.FolderID(number32(c.field("to"))), Forward: strings.TrimSpace(c.field("forward")),
	}
	if f := d.Now.ByID(r.Folder); f != nil && f.Role == mailbox.Inbox {
		r.Folder = 0 // its id goes with the old mail if a mail program renames it
	}
	if r.Forward != "" && c.loginIsOld() {
		return c.askLogin("again")
	}
	for _, flag := range c.r.PostForm["flag"] {
		r.Flags |= mailbox.ParseFlag(`\` + flag)
	}
	return c.changeFilter(d, func(s *filter.Settings) {
		if !slices.Contains(s.Rules, r) {
			s.Rules = slices.Insert(s.Rules, 0, r) // what she has just asked for holds
		}
	})
}

func deleteMailRule(c *call, d *desk) error {
	return c.changeFilter(d, func(s *filter.Settings) {
		s.Rules = slices.DeleteFunc(s.Rules, func(r filter.Rule) bool { return ruleMark(r) == c.field("rule") })
	})
}

func setVacation(c *call, d *desk) error {
	return c.changeFilter(d, func(s *filter.Settings) {
		s.Vacation = filter.Vacation{
			Enabled: c.field("away") != "", From: c.typedDay("first", 0), Until: c.typedDay("last", 1),
			Subject: c.field("subject"), Text: c.field("text"),
		}
	})
}

func setScript(c *call, d *desk) error {
	return c.changeFilter(d, func(s *filter.Settings) {
		if text := c.field("script"); strings.TrimSpace(text) == "" {
			s.Active = ""
		} else {
			s.Active = cmp.Or(s.Active, "console")
			s.Scripts[s.Active] = text
		}
	})
}

func showDeletedMail(c *call, d *desk) error {
	now := c.server.o.Now()
	return c.show("mail-deleted", struct {
		*desk
		Earliest, Yesterday string
	}{d, dateField(now.Add(-mailbox.KeepDeleted), 1), dateField(now, -1)})
}

func bringMailBack(c *call, d *desk) error {
	day := c.typedDay("day", 0)
	bring, under := d.Undelete, c.language.say("mail.undeleted")
	if c.route.do == "as-of" {
		bring, under = d.AsOf, c.language.say("mail.as-of", c.language.day(day))
	}
	if n, err := bring(c.ctx, day, under); err != nil || n == 0 {
		return cmp.Or(err, error(sentence("mail.nothing-back")))
	}
	return c.done("mail-back", d.URL("/folders"))
}

func forgetDeletedMail(c *call, d *desk) error {
	if err := d.ForgetDeleted(c.ctx); err != nil {
		return err
	}
	return c.done("mail-deleted", d.URL("/deleted"))
}
