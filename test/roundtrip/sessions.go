package roundtrip

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/textproto"
	"strings"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// connectSFTP logs in, unless the client has a connection.
func (c *Client) connectSFTP(context.Context) error {
	if c.ssh != nil {
		return nil
	}
	conn, err := c.site.Dial(c.site.SFTP)
	if err != nil {
		return err
	}
	secured, channels, requests, err := ssh.NewClientConn(conn, c.site.SFTP, &ssh.ClientConfig{
		User: Person, Auth: []ssh.AuthMethod{ssh.Password(c.site.Password)},
		HostKeyCallback: ssh.InsecureIgnoreHostKey(), //nolint:gosec // the test has started the server
	})
	if err != nil {
		return fmt.Errorf("log in by SSH: %w", err)
	}
	c.ssh = ssh.NewClient(secured, channels, requests)
	c.sftp, err = sftp.NewClient(c.ssh)
	return err
}

func (c *Client) statBySFTP(context.Context) error {
	_, err := c.sftp.Stat(strings.TrimPrefix(c.file, "/files"))
	return err
}

func (c *Client) openUpload(ctx context.Context) (err error) {
	if err := c.connectSFTP(ctx); err != nil {
		return err
	}
	content := c.newMessage(smallSize)
	c.upload, err = c.sftp.Create(fmt.Sprint("/", Bucket, "/", c.name, "-", c.serial))
	if err != nil {
		return err
	}
	_, err = c.upload.Write([]byte(content))
	return err
}

func (c *Client) closeUpload(context.Context) error { return c.upload.Close() }

// connectSieve logs in, unless the client has a connection.
func (c *Client) connectSieve(context.Context) error {
	if c.sieve != nil {
		return nil
	}
	conn, err := c.site.Dial(c.site.Sieve)
	if err != nil {
		return err
	}
	c.sieve = textproto.NewConn(conn)
	if err := c.readSieveStatus(); err != nil {
		return err
	}
	plain := base64.StdEncoding.EncodeToString([]byte("\x00" + Person + "\x00" + c.site.Password))
	return c.sieveCommand(`AUTHENTICATE "PLAIN" %q`, plain)
}

func (c *Client) listScripts(context.Context) error { return c.sieveCommand("LISTSCRIPTS") }

func (c *Client) putScript(context.Context) error {
	c.serial++
	return c.sieveCommand(`PUTSCRIPT "rules" "keep; /* %s %d */"`, c.name, c.serial)
}

func (c *Client) sieveCommand(format string, args ...any) error {
	if err := c.sieve.PrintfLine(format, args...); err != nil {
		return err
	}
	return c.readSieveStatus()
}

func (c *Client) readSieveStatus() error {
	for {
		line, err := c.sieve.ReadLine()
		switch {
		case err != nil || strings.HasPrefix(line, "OK"):
			return err
		case strings.HasPrefix(line, "NO") || strings.HasPrefix(line, "BYE"):
			return fmt.Errorf("ManageSieve: %s", line)
		}
	}
}
