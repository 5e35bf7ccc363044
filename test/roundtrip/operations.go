package roundtrip

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// Content up to 16 KiB travels in the index command. Larger content is stored in blocks first.
const smallSize, largeSize = 2 << 10, 200 << 10

const jmapSession = "/.well-known/jmap"

// Operation is one thing that a member waits for.
type Operation struct {
	Name string
	// Prepare, if set, runs before each Run and is not measured.
	Prepare func(*Client, context.Context) error
	Run     func(*Client, context.Context) error
}

// Operations lists the reads, then the writes.
var Operations = []Operation{
	{"IMAP SELECT", (*Client).selectNewMessage, imapCommand("SELECT INBOX")},
	{"IMAP FETCH", (*Client).selectNewMessage, imapCommand("UID FETCH # BODY.PEEK[]")},
	{"console inbox page", nil, (*Client).showInbox},
	{"JMAP Email/query and get", (*Client).findJMAPAccount, (*Client).listByJMAP},
	{"CalDAV GET", nil, (*Client).getEvent},
	{"WebDAV GET", (*Client).putSmallFile, (*Client).getFile},
	{"WebDAV PROPFIND", nil, (*Client).listFiles},
	{"SFTP STAT", (*Client).connectSFTP, (*Client).statBySFTP},
	{"IMAP GETMETADATA", nil, imapCommand("GETMETADATA INBOX /private/comment")},
	{"ManageSieve LISTSCRIPTS", (*Client).connectSieve, (*Client).listScripts},

	{"IMAP STORE", (*Client).selectNewMessage, imapCommand(`UID STORE # +FLAGS (\Flagged)`)},
	{"IMAP MOVE", (*Client).selectNewMessage, imapCommand("UID MOVE # Archive")},
	{"IMAP REPLACE", (*Client).selectNewMessage, imapCommand("UID REPLACE # INBOX {5+}\r\ndraft")},
	{"IMAP SETMETADATA", nil, imapCommand(`SETMETADATA INBOX (/private/comment "#")`)},
	{"CalDAV PUT", nil, (*Client).putEvent},
	{"WebDAV PUT, 2 KiB", nil, (*Client).putSmallFile},
	{"WebDAV PUT, 200 KiB", nil, func(c *Client, ctx context.Context) error { return c.putFile(ctx, largeSize) }},
	{"WebDAV MOVE of a folder", (*Client).makeFolder, (*Client).moveFolder},
	{"WebDAV DELETE of a folder", (*Client).makeFolder, (*Client).deleteFolder},
	{"SFTP CLOSE of an upload, 2 KiB", (*Client).openUpload, (*Client).closeUpload},
	{"ManageSieve PUTSCRIPT", (*Client).connectSieve, (*Client).putScript},
	{"console upload, 2 KiB", nil, (*Client).uploadFile},
	{"console account form", nil, (*Client).changeTitle},
	{"IMAP APPEND, 2 KiB", (*Client).selectDrafts, appendOf(smallSize)},
	{"IMAP APPEND, 200 KiB", (*Client).selectDrafts, appendOf(largeSize)},
	{"SMTP, 2 KiB", (*Client).connectSMTP, deliveryOf(smallSize)},
	{"SMTP, 200 KiB", (*Client).connectSMTP, deliveryOf(largeSize)},

	// An IMAP4rev1 session claims the \Recent flag of messages that it is the first to see (RFC 3501, 2.3.2).
	{"IMAP SELECT with new mail", (*Client).receiveMessage, imapCommand("SELECT INBOX")},
	{"IMAP APPEND to the selected folder", imapCommand("SELECT INBOX"), appendOf(smallSize)},
}

// imapCommand sends a command in which "#" stands for the UID of the newest message.
func imapCommand(command string) func(*Client, context.Context) error {
	return func(c *Client, _ context.Context) error {
		return c.command("%s", strings.ReplaceAll(command, "#", c.uid))
	}
}

func appendOf(size int) func(*Client, context.Context) error {
	return func(c *Client, _ context.Context) error { return c.appendMessage(size) }
}

func deliveryOf(size int) func(*Client, context.Context) error {
	return func(c *Client, _ context.Context) error { return c.sendMessage(size) }
}

func (c *Client) selectNewMessage(context.Context) error {
	if err := c.appendMessage(smallSize); err != nil {
		return err
	}
	return c.command("SELECT INBOX")
}

func (c *Client) receiveMessage(ctx context.Context) error {
	if err := c.connectSMTP(ctx); err != nil {
		return err
	}
	return c.sendMessage(smallSize)
}

func (c *Client) selectDrafts(context.Context) error { return c.command("SELECT Drafts") }

func (c *Client) showInbox(ctx context.Context) error {
	return expect(subject)(c.send(ctx, http.MethodGet, c.site.Console, "/mail", ""))
}

func (c *Client) uploadFile(ctx context.Context) error {
	content := c.newMessage(smallSize)
	path := fmt.Sprintf("/files/%s?do=put&file=%s-%d&size=%d&modified=0", Bucket, c.name, c.serial, len(content))
	return c.post(ctx, path, content)
}

func (c *Client) changeTitle(ctx context.Context) error {
	c.serial++
	return c.post(ctx, "/account", fmt.Sprint("title=", c.name, c.serial))
}

var primaryAccount = regexp.MustCompile(`"urn:ietf:params:jmap:mail":"([^"]+)"`)

func (c *Client) findJMAPAccount(ctx context.Context) error {
	session, err := c.send(ctx, http.MethodGet, c.site.Console, jmapSession, "")
	if found := primaryAccount.FindStringSubmatch(session); found != nil {
		c.account = found[1]
	}
	return err
}

func (c *Client) listByJMAP(ctx context.Context) error {
	calls := fmt.Sprintf(`{"using":["urn:ietf:params:jmap:core","urn:ietf:params:jmap:mail"],"methodCalls":[
		["Email/query",{"accountId":%[1]q,"limit":10},"0"],
		["Email/get",{"accountId":%[1]q,"properties":["subject"],
			"#ids":{"resultOf":"0","name":"Email/query","path":"/ids"}},"1"]]}`, c.account)
	return expect(subject)(c.send(ctx, http.MethodPost, c.site.Console, "/jmap/api", calls,
		"Content-Type", "application/json"))
}

func (c *Client) putEvent(ctx context.Context) error {
	c.serial++
	uid := fmt.Sprint(c.name, "-", c.serial)
	c.event = "/dav/calendars/" + Person + "/personal/" + uid + ".ics"
	event := strings.Join([]string{
		"BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:roundtrip", "BEGIN:VEVENT", "UID:" + uid, "DTSTAMP:20300101T000000Z",
		"DTSTART:20300101T100000Z", "SUMMARY:" + subject, "END:VEVENT", "END:VCALENDAR", "",
	}, "\r\n")
	_, err := c.send(ctx, http.MethodPut, c.site.DAV, c.event, event, "Content-Type", "text/calendar")
	return err
}

func (c *Client) getEvent(ctx context.Context) error {
	return expect(subject)(c.send(ctx, http.MethodGet, c.site.DAV, c.event, ""))
}

func (c *Client) putSmallFile(ctx context.Context) error { return c.putFile(ctx, smallSize) }

func (c *Client) putFile(ctx context.Context, size int) error {
	content := c.newMessage(size)
	c.file = fmt.Sprint("/files/", Bucket, "/", c.name, "-", c.serial)
	_, err := c.send(ctx, http.MethodPut, c.site.DAV, c.file, content)
	return err
}

// makeFolder makes a folder with two files.
func (c *Client) makeFolder(ctx context.Context) error {
	c.serial++
	c.folder = fmt.Sprint("/files/", Bucket, "/", c.name, "-folder-", c.serial)
	if err := c.post(ctx, "/files/"+Bucket+"/trash?do=keep", ""); err != nil { // which gives the bucket file ids
		return err
	}
	_, err := c.send(ctx, "MKCOL", c.site.DAV, c.folder, "")
	for i := 0; err == nil && i < 2; i++ {
		_, err = c.send(ctx, http.MethodPut, c.site.DAV, fmt.Sprint(c.folder, "/", i), subject)
	}
	return err
}

func (c *Client) moveFolder(ctx context.Context) error {
	_, err := c.send(ctx, "MOVE", c.site.DAV, c.folder, "", "Destination", c.folder+"-moved")
	return err
}

func (c *Client) deleteFolder(ctx context.Context) error {
	_, err := c.send(ctx, http.MethodDelete, c.site.DAV, c.folder, "")
	return err
}

func (c *Client) getFile(ctx context.Context) error {
	return expect(subject)(c.send(ctx, http.MethodGet, c.site.DAV, c.file, ""))
}

func (c *Client) listFiles(ctx context.Context) error {
	return expect(c.file)(c.send(ctx, "PROPFIND", c.site.DAV, "/files/"+Bucket+"/", "", "Depth", "1"))
}
