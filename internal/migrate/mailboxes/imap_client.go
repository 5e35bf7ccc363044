package mailboxes

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/admin"
	"grange/internal/lib/spool"
	"grange/internal/mail/imapwire"
)

// imapClient sends one command at a time. None of those that it is given changes a mailbox.
type imapClient struct {
	*connection
	reader       imapwire.Reader
	capabilities map[string]bool // in upper case
}

var errConnectionLost = errors.New("the connection to the server broke")

// refusalError is a tagged NO or BAD, after which the connection can go on.
type refusalError struct{ text string }

func (e *refusalError) Error() string { return fmt.Sprintf("the server says %q", e.text) }

func isRefusal(err error) bool {
	_, ok := errors.AsType[*refusalError](err)
	return ok
}

// responseHandler gets an untagged response after its "* ", and tells whether it will close the parser itself.
type responseHandler func(*imapwire.Parser) (kept bool, err error)

func dialIMAP(ctx context.Context, s *server, user string, sp *spool.Spool) (_ *imapClient, err error) {
	conn, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			conn.close()
		}
	}()
	c := &imapClient{connection: conn, reader: imapwire.Reader{
		In: conn.in, TextBytes: 256 << 10, Spool: sp, SpoolBytes: admin.MaxMailBatchBytes,
	}}
	greeting, err := c.reader.Line()
	if err != nil {
		return nil, fmt.Errorf("read the greeting of %s: %w", s.host, err)
	}
	if !strings.HasPrefix(strings.ToUpper(greeting), "* OK") {
		return nil, fmt.Errorf("%w: %s greets with %.100q, not as an IMAP server", errNoConnection, s.host, greeting)
	}
	if err := c.secure(ctx); err != nil {
		return nil, err
	}
	if err := c.logIn(user); isRefusal(err) {
		return nil, fmt.Errorf("%w (list the account in skip if it has no mailbox there): %w", errLoginRefused, err)
	} else if err != nil {
		return nil, fmt.Errorf("log in: %w", err)
	}
	return c, c.readCapabilities()
}

func (c *imapClient) secure(ctx context.Context) error {
	if err := c.readCapabilities(); err != nil {
		return err
	}
	needed, err := c.needsSTARTTLS(c.capabilities["STARTTLS"], c.capabilities["LOGINDISABLED"])
	if err != nil || !needed {
		return err
	}
	if err := c.do("STARTTLS", nil); err != nil {
		return fmt.Errorf("%w: STARTTLS: %w", errNoConnection, err)
	}
	return c.startTLS(ctx)
}

func (c *imapClient) readCapabilities() error {
	c.capabilities = make(map[string]bool)
	err := c.do("CAPABILITY", func(p *imapwire.Parser) (bool, error) {
		if p.Take("CAPABILITY") {
			for p.Take(" ") {
				c.capabilities[strings.ToUpper(p.Atom())] = true
			}
		}
		return false, nil
	})
	if err != nil {
		return fmt.Errorf("CAPABILITY: %w", err)
	}
	return nil
}

func (c *imapClient) logIn(user string) error {
	s := c.server
	name, plainName := imapwire.Quote(user+s.separator+s.master, false)
	password, plainPassword := imapwire.Quote(s.password, false)
	if s.separator != "" && plainName && plainPassword {
		return c.do("LOGIN "+name+" "+password, nil)
	}
	return c.exchange("AUTHENTICATE PLAIN", s.plainResponse(user), nil)
}

func (c *imapClient) do(command string, untagged responseHandler) error {
	return c.exchange(command, "", untagged)
}

// exchange sends a command, and continuation when the server asks for more. After any error but a *refusalError the
// connection is useless.
func (c *imapClient) exchange(command, continuation string, untagged responseHandler) error {
	if err := c.writeLine("g " + command); err != nil {
		return fmt.Errorf("%w: %w", errConnectionLost, err)
	}
	for {
		if next, err := c.in.Peek(1); err == nil && next[0] != '*' {
			line, err := c.reader.Line()
			switch {
			case err != nil:
				return fmt.Errorf("%w: %w", errConnectionLost, err)
			case strings.HasPrefix(line, "+") && continuation != "":
				if err := c.writeLine(continuation); err != nil {
					return err
				}
				continuation = ""
				continue
			case strings.HasPrefix(strings.ToUpper(line), "G OK"):
				return nil
			case strings.HasPrefix(line, "g "):
				return &refusalError{line[2:min(len(line), 200)]}
			}
			return fmt.Errorf("the server has sent %.100q, which is no IMAP", line)
		}
		if err := c.readUntagged(untagged); err != nil {
			return err
		}
	}
}

func (c *imapClient) readUntagged(handle responseHandler) error {
	p, err := c.reader.Read()
	kept := false
	if err != nil {
		err = fmt.Errorf("%w: %w", errConnectionLost, err)
	} else if p.Take("* ") && handle != nil {
		kept, err = handle(p)
	}
	if !kept {
		p.Close()
	}
	return err
}
