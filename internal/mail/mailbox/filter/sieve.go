package filter

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/migadu/go-sieve"
	"github.com/migadu/go-sieve/interp"
	"golang.org/x/sync/semaphore"

	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// Extensions are those of Sieve that scripts may require. None changes a message, or loops.
var Extensions = []string{
	"fileinto", "envelope", "imap4flags", "variables", "relational", "vacation", "copy", "regex", "date", "index",
	"mailbox", "subaddress", "body", "reject", "ereject", "comparator-i;octet", "comparator-i;ascii-casemap",
	"comparator-i;ascii-numeric", "comparator-i;unicode-casemap",
}

// What one run of a script may cost.
const (
	scriptTimeout = 5 * time.Second
	copiesMax     = 8
	// matchBytesMax is how much of a body or a field is looked at. With variableUsesMax it bounds what variables become.
	matchBytesMax   = 64 << 10
	variableUsesMax = 200
	sameFieldsMax   = 100
)

// ScriptError says what is wrong with a script, for its author.
type ScriptError struct{ Text string }

// Error implements error.
func (e *ScriptError) Error() string { return e.Text }

// Unwrap returns the message for users.
func (e *ScriptError) Unwrap() error {
	return &phrase.Error{Phrase: phrase.New("mail.script.wrong", e.Text)}
}

// CheckScript is a *ScriptError for a script that cannot run.
func CheckScript(text string) error {
	_, err := loadScript(text)
	return err
}

// panicAsError is deferred: the library panics on some scripts.
func panicAsError(err *error) {
	if cause := recover(); cause != nil {
		*err = &ScriptError{fmt.Sprint(cause)}
	}
}

func loadScript(text string) (_ *sieve.Script, err error) {
	defer panicAsError(&err)
	if len(text) > ScriptBytesMax || strings.Count(text, "${")+strings.Count(text, `$\`) > variableUsesMax {
		return nil, &ScriptError{
			fmt.Sprintf("a script has at most %d bytes, and %d uses of variables", ScriptBytesMax, variableUsesMax),
		}
	}
	o := sieve.DefaultOptions()
	o.EnabledExtensions, o.Interp.MaxRedirects, o.Lexer.MaxTokens = Extensions, ForwardsMax, ScriptBytesMax/2
	o.Interp.RegexLimits = interp.RegexLimits{MaxExecTime: scriptTimeout, MaxInputLength: matchBytesMax}
	script, err := sieve.Load(strings.NewReader(text), o)
	if err != nil {
		return nil, &ScriptError{err.Error()}
	}
	return script, nil
}

func (f *Filter) runScript(ctx context.Context, text string, a *Arrival, h message.Header) (p plan, err error) {
	defer panicAsError(&err)
	// One owner's slow script takes one place at most, however much mail she sends herself.
	hers, _ := f.owners.LoadOrStore(a.Owner, semaphore.NewWeighted(1))
	for _, places := range []*semaphore.Weighted{hers.(*semaphore.Weighted), f.scripts} {
		if err := places.Acquire(ctx, 1); err != nil {
			return p, err
		}
		defer places.Release(1)
	}
	script, err := loadScript(text)
	if err != nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	in := &scriptInput{mailboxes: f.mailboxes, arrival: a, header: h, late: ctx.Err}
	run := sieve.NewRuntimeData(script, in, interp.EnvelopeStatic{From: a.From, To: a.To}, in)
	if err := script.Execute(ctx, run); err != nil {
		return p, err
	}
	if run.Rejected {
		p.Rejected, p.Reason, p.copies = true, run.RejectReason, []mailbox.Delivery{{Role: mailbox.Rejected}}
		return p, nil
	}
	if len(run.Mailboxes) > copiesMax {
		return p, &ScriptError{"too many folders for one message"}
	}
	for _, name := range run.Mailboxes {
		p.fileInto(name, run.MailboxFlags[name], slices.Contains(run.MailboxesCreate, name))
	}
	if run.Keep {
		p.fileInto(mailbox.InboxName, run.KeepFlags, false)
	} else if run.ImplicitKeep {
		p.fileInto(mailbox.InboxName, run.Flags, false)
	}
	p.forwards = run.RedirectAddr
	if v, ok := run.VacationResponses[a.From]; ok {
		p.answer = &answer{v.Subject, v.Body, v.ResponseIdentity, min(max(v.Days, 1), daysMax), v.Addresses}
		if v.IsMime {
			p.answer.text, err = wordsOf(v.Body)
		}
	}
	return p, err
}

// wordsOf is the text of a MIME entity.
func wordsOf(entity string) (string, error) {
	root, err := message.Parse(strings.NewReader(entity))
	if err != nil {
		return "", err
	}
	if bodies := message.Split(root).Text; len(bodies) > 0 {
		return bodies[0].PlainText(textMax)
	}
	return "", nil
}

// fileInto adds a copy, unless its folder gets one already (RFC 5228, 2.10.3).
func (p *plan) fileInto(name string, flags []string, create bool) {
	name, err := mailbox.CleanName(name)
	if err != nil {
		name = mailbox.InboxName
	}
	if !slices.ContainsFunc(p.copies, func(d mailbox.Delivery) bool { return d.Folder == name }) {
		d := mailbox.Delivery{Folder: name, Create: create}
		d.Flags = slices.Clone(flags)
		p.copies = append(p.copies, d)
	}
}

// scriptInput is the message and the mailbox as a script sees them.
type scriptInput struct {
	mailboxes *mailbox.Service
	arrival   *Arrival
	header    message.Header
	late      func() error
	body      []byte // nil: not read yet
}

// HeaderGet implements interp.Message.
func (in *scriptInput) HeaderGet(name string) ([]string, error) {
	values := in.header.All(name)
	for i, v := range values {
		values[i] = v[:min(len(v), matchBytesMax)]
	}
	return values[:min(len(values), sameFieldsMax)], in.late()
}

// MessageSize implements interp.Message.
func (in *scriptInput) MessageSize() int { return int(in.arrival.Content.Size()) }

// BodyRaw implements interp.Message.
func (in *scriptInput) BodyRaw() ([]byte, bool, error) {
	if in.body == nil {
		root, err := message.Parse(io.NewSectionReader(in.arrival.Content, 0,
			min(in.arrival.Content.Size(), int64(len(in.header)+matchBytesMax))))
		if err == nil {
			in.body, err = io.ReadAll(root.Body())
		}
		if err != nil {
			return nil, false, err
		}
	}
	return in.body, true, in.late()
}

// RedirectAllowed implements interp.PolicyReader. Arrival.Forward decides.
func (*scriptInput) RedirectAllowed(context.Context, *interp.RuntimeData, string) (bool, error) {
	return true, nil
}

// MailboxExists implements interp.MailboxChecker.
func (in *scriptInput) MailboxExists(ctx context.Context, name string) (bool, error) {
	return in.mailboxes.HasFolder(ctx, in.arrival.Owner, name)
}
