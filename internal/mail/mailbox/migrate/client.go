package migrate

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"grange/internal/lib/phrase"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

var (
	// ErrUnreachable reports a provider that does not answer, has no valid certificate, or does not speak IMAP.
	ErrUnreachable = phrase.NewError(phrase.Invalid, "mail.move.unreachable",
		"migrate: the other provider does not answer")
	// ErrRefused reports that the provider has said no, such as to a password.
	ErrRefused = phrase.NewError(phrase.Invalid, "mail.move.refused", "migrate: the other provider refuses")
)

const (
	// answerTimeout is for one response, which may be a large message, and commandTimeout for all to one command.
	answerTimeout  = 5 * time.Minute
	commandTimeout = time.Hour
	loginTimeout   = 30 * time.Second

	tlsPort, plainPort = 993, 143
)

// Account is one at another provider.
type Account struct {
	// Host may have a port. It is 993 without; 143 begins with STARTTLS.
	Host           string
	Name, Password string
}

// client speaks to a server that a member has named, so all that it reads is bounded.
type client struct {
	net.Conn
	in imapwire.Reader
}

func (o *Options) logIn(ctx context.Context, a Account) (*client, error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	host, port := a.Host, uint64(tlsPort)
	if h, p, err := net.SplitHostPort(a.Host); err == nil {
		host = h
		if port, err = strconv.ParseUint(p, 10, 16); err != nil {
			return nil, ErrUnreachable
		}
	}
	raw, err := o.Dial(ctx, host, uint16(port))
	if err != nil {
		return nil, errors.Join(ErrUnreachable, err)
	}
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	on := func(c net.Conn) *client { // what was read ahead in the clear is left behind
		return &client{c, imapwire.Reader{
			In: bufio.NewReader(c), TextBytes: 64 << 10, Spool: o.Spool, SpoolBytes: 2 * o.MessageBytes,
		}}
	}
	c := on(raw)
	if port == plainPort {
		if _, err := c.in.Line(); err != nil || c.do("STARTTLS", nil) != nil {
			return nil, errors.Join(ErrUnreachable, raw.Close())
		}
	}
	if c = on(o.Secure(raw, host)); port != plainPort {
		if _, err := c.in.Line(); err != nil {
			return nil, errors.Join(ErrUnreachable, err, raw.Close())
		}
	}
	name, plainName := imapwire.Quote(a.Name, false)
	password, plainPassword := imapwire.Quote(a.Password, false)
	command := "LOGIN " + name + " " + password
	if !plainName || !plainPassword {
		command = "AUTHENTICATE PLAIN " + base64.StdEncoding.EncodeToString([]byte("\x00"+a.Name+"\x00"+a.Password))
	}
	if err := c.do(command, nil); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return c, nil
}

// do sends a command, and gives each untagged response to a function, which tells whether it will close that itself.
func (c *client) do(command string, untagged func(*imapwire.Parser) (kept bool, err error)) error {
	_ = c.SetWriteDeadline(time.Now().Add(answerTimeout))
	if _, err := fmt.Fprintf(c, "g %s\r\n", command); err != nil {
		return errors.Join(ErrUnreachable, err)
	}
	for began := time.Now(); time.Since(began) < commandTimeout; {
		_ = c.SetReadDeadline(time.Now().Add(answerTimeout))
		p, err := c.in.Read()
		kept, done := false, false
		switch {
		case err != nil:
			err = errors.Join(ErrUnreachable, err)
		case p.Take("g OK"):
			done = true
		case !p.Take("* "):
			err = ErrRefused
		case untagged != nil:
			kept, err = untagged(p)
		}
		if !kept {
			p.Close()
		}
		if done || err != nil {
			return err
		}
	}
	return ErrUnreachable
}

// remoteFolder is one at the provider.
type remoteFolder struct {
	quoted string // its name there
	name   string // here
	// all: it shows the messages of the other folders too (RFC 6154).
	all bool

	messages, validity int64
}

// folders lists those that hold mail of their own.
func (c *client) folders() (found []*remoteFolder, err error) {
	var last []*remoteFolder
	err = c.do(`LIST "" "*"`, func(p *imapwire.Parser) (bool, error) {
		if !p.Take("LIST ") {
			return false, nil
		}
		f, skip := new(remoteFolder), false
		for range p.List() {
			switch attribute := strings.ToLower(strings.TrimPrefix(p.Flag(), `\`)); attribute {
			case "noselect", "nonexistent", "flagged", "important":
				skip = true
			case "all":
				f.all, f.name = true, string(mailbox.Archive)
			case "sent", "drafts", "trash", "junk", "archive":
				f.name = attribute
			}
		}
		separator := p.Space().AString()
		name := p.Space().Pattern()
		if p.Err() != nil || len(name) > 4*mailbox.NameMax || len(found)+len(last) == mailbox.FoldersMax {
			return false, errors.Join(ErrUnreachable, p.Err())
		}
		f.quoted, _ = imapwire.Quote(name, true) // else the server refuses it, and it counts as skipped
		if f.name == "" {
			f.name = localName(name, separator)
		}
		if !skip && f.all {
			last = append(last, f)
		} else if !skip {
			found = append(found, f)
		}
		return false, nil
	})
	return append(found, last...), err
}

// localName has our separator. Servers that separate by dots keep all folders below the inbox.
func localName(name, separator string) string {
	name, _ = imapwire.DecodeUTF7(name)
	if separator == mailbox.Separator || len(separator) != 1 {
		return name
	}
	return strings.NewReplacer(mailbox.Separator, "-", separator, mailbox.Separator).
		Replace(strings.TrimPrefix(name, "INBOX."))
}

// examine opens a folder so that nothing changes there.
func (c *client) examine(f *remoteFolder) error {
	return c.do("EXAMINE "+f.quoted, func(p *imapwire.Parser) (bool, error) {
		if p.Take("OK [UIDVALIDITY ") {
			f.validity = p.Number64()
		} else if n := p.Number64(); p.Take(" EXISTS") {
			f.messages = min(n, mailbox.EntriesMax)
		}
		return false, nil
	})
}

// fetched is a FETCH response.
type fetched struct {
	mailbox.NewMessage
	uid  uint32
	size int64
}

// parseFetch gives no UID for other responses.
func parseFetch(p *imapwire.Parser) (f fetched, err error) {
	if p.Number64(); !p.Take(" FETCH ") {
		return f, nil
	}
	for range p.List() {
		switch {
		case p.Take("UID "):
			f.uid = p.Positive()
		case p.Take("RFC822.SIZE "):
			f.size = p.Number64()
		case p.Take("INTERNALDATE "):
			f.Received, _ = time.Parse("_2-Jan-2006 15:04:05 -0700", p.AString()) // else it is now
		case p.Take("FLAGS "):
			for range p.List() {
				f.Flags = append(f.Flags, p.Flag())
			}
		case p.Peek("BODY[] {"):
			f.Content = p.Expect("BODY[] ").Literal()
		case p.Take("BODY[] "): // it is gone
			p.Skip()
		default:
			p.Atom()
			p.Space().Skip()
		}
	}
	if p.Err() != nil {
		err = errors.Join(ErrUnreachable, p.Err())
	}
	return f, err
}
