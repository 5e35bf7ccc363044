package scan

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/emersion/go-milter"

	"grange/internal/mail/mta/dsn"
)

// Milter is the host and port of a milter, or the path of its socket. It hears the whole dialogue after the message has
// come, so what it says about one recipient holds for all.
type Milter string

// connected gives the library a connection that is there already.
type connected struct{ net.Conn }

func (c connected) Dial(string, string) (net.Conn, error) { return c.Conn, nil }

// Scan implements Scanner.
func (address Milter) Scan(ctx context.Context, m *Message) (o Opinion, err error) {
	network := "tcp"
	if strings.HasPrefix(string(address), "/") {
		network = "unix"
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, string(address))
	if err != nil {
		return o, fmt.Errorf("ask a milter: %w", err)
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	s, err := milter.NewClientWithOptions(network, string(address), milter.ClientOptions{
		Dialer: connected{conn},
		// Milters refuse to start unless all that they might do is offered. This is all of version 2.
		ActionMask: milter.OptAddHeader | milter.OptChangeHeader | milter.OptQuarantine | milter.OptChangeBody |
			milter.OptAddRcpt | milter.OptRemoveRcpt,
		ProtocolMask: milter.OptNoConnect | milter.OptNoHelo | milter.OptNoMailFrom | milter.OptNoRcptTo |
			milter.OptNoBody | milter.OptNoHeaders | milter.OptNoEOH,
	}).Session()
	if err != nil {
		return o, err
	}
	defer func() { _ = s.Close() }()
	changes, action, err := replay(s, m)
	if err != nil {
		return o, err
	}
	switch action.Code {
	case milter.ActReject, milter.ActDiscard:
		o.Refusal = errRefused
	case milter.ActTempFail:
		o.Refusal = errLater
	case milter.ActReplyCode:
		o.Refusal = dsn.New(min(max(action.SMTPCode, 450), 554), action.SMTPText)
	default:
	}
	for _, c := range changes {
		o.Junk = o.Junk || c.Code == milter.ActQuarantine
		if c.Code == milter.ActAddHeader || c.Code == milter.ActInsertHeader {
			lines := strings.FieldsFunc(c.HeaderName+": "+c.HeaderValue, func(r rune) bool { return r == '\r' || r == '\n' })
			field := strings.Join(lines, "\r\n ")
			o.Fields += field + "\r\n"
			o.Junk = o.Junk || strings.EqualFold(field, "X-Spam: yes") || strings.EqualFold(field, "X-Spam-Flag: yes")
		}
	}
	return o, nil
}

// replay tells the dialogue until the milter has decided.
func replay(s *milter.ClientSession, m *Message) (_ []milter.ModifyAction, action *milter.Action, err error) {
	decided := func(a *milter.Action, e error) bool {
		action, err = a, e
		return e != nil || a.Code != milter.ActContinue
	}
	family, ip := milter.FamilyInet, m.Client.String()
	if m.Client.Is6() {
		family = milter.FamilyInet6
	}
	if decided(s.Conn(cmp.Or(m.ReverseName, "["+ip+"]"), family, 0, ip)) || decided(s.Helo(m.Hello)) {
		return nil, action, err
	}
	if err = s.Macros(milter.CodeMail, "i", m.ID); err != nil || decided(s.Mail(m.From, nil)) {
		return nil, action, err
	}
	for _, to := range m.To {
		if decided(s.Rcpt(to, nil)) {
			return nil, action, err
		}
	}
	for f := range m.Header.Fields() {
		value := strings.ReplaceAll(strings.TrimPrefix(string(f.Raw()), " "), "\x00", "")
		if name := strings.ReplaceAll(f.Name(), "\x00", ""); name != "" && decided(s.HeaderField(name, value)) {
			return nil, action, err
		}
	}
	if decided(s.HeaderEnd()) {
		return nil, action, err
	}
	start := int64(len(m.Header))
	body := bufio.NewReader(io.NewSectionReader(m.Content, start, m.Content.Size()-start))
	_, _ = body.ReadSlice('\n') // the empty line, if there is one
	return s.BodyReadFrom(body)
}
