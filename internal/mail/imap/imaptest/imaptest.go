// Package imaptest is a plain IMAP client for tests. It shares no code with the server.
package imaptest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// Client is one connection. All its commands have the tag ".".
type Client struct {
	net.Conn
	In *bufio.Reader
	// Patience is how long one read or write may take.
	Patience time.Duration
}

// New reads nothing yet: the greeting is the first response.
func New(c net.Conn) *Client { return &Client{c, bufio.NewReader(c), 2 * time.Minute} }

// Literal is text as a literal that does not wait.
func Literal(text string) string { return fmt.Sprintf("{%d+}\r\n%s", len(text), text) }

// Content is the first literal in a response.
func Content(response string) string {
	line, rest, _ := strings.Cut(response, "\r\n")
	size, _ := literalSize(line + "\r\n")
	return rest[:size]
}

func literalSize(line string) (int, bool) {
	size, err := strconv.Atoi(strings.TrimSuffix(line[strings.LastIndex(line, "{")+1:], "}\r\n"))
	return size, err == nil
}

// Send sends a line.
func (c *Client) Send(line string) error {
	_ = c.SetWriteDeadline(time.Now().Add(c.Patience))
	_, err := io.WriteString(c.Conn, line+"\r\n")
	return err
}

// Response reads one with its literals, without the last line end.
func (c *Client) Response() (string, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.Patience))
	var b strings.Builder
	for {
		line, err := c.In.ReadString('\n')
		b.WriteString(line)
		size, more := literalSize(line)
		if more {
			_, err = io.CopyN(&b, c.In, int64(size))
		}
		if !more || err != nil {
			return strings.TrimSuffix(b.String(), "\r\n"), err
		}
	}
}

// Answer reads responses up to the first that is tagged or asks for more.
func (c *Client) Answer() (responses []string, _ error) {
	for {
		r, err := c.Response()
		if err != nil {
			return responses, err
		}
		if responses = append(responses, r); !strings.HasPrefix(r, "* ") {
			return responses, nil
		}
	}
}

// Do sends a command, and gives its Answer. NO and BAD are errors.
func (c *Client) Do(format string, args ...any) ([]string, error) {
	if err := c.Send(". " + fmt.Sprintf(format, args...)); err != nil {
		return nil, err
	}
	responses, err := c.Answer()
	last := strings.Join(responses[max(0, len(responses)-1):], "")
	if err != nil {
		return responses, fmt.Errorf("%s: %w after %.200q", format, err, last)
	}
	if !strings.HasPrefix(last, ". OK") && !strings.HasPrefix(last, "+") {
		return responses, fmt.Errorf("%s: %s", format, last)
	}
	return responses, nil
}
