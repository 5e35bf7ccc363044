//go:build linux

package internet

import (
	"context"
	"fmt"
	"net/smtp"
	"path/filepath"
	"regexp"
	"strings"
)

// postfixSettings are what Postfix needs to run unpacked. Timeouts, retries and the choice of addresses keep their
// defaults.
const postfixSettings = `compatibility_level = 3.6
daemon_directory = TOOLS/usr/lib/postfix/sbin
shlib_directory = TOOLS/usr/lib/postfix
meta_directory = /mnt
queue_directory = /mnt/queue
data_directory = /mnt/data
mail_owner = daemon
setgid_group = mail
import_environment = MAIL_CONFIG LD_LIBRARY_PATH POSTLOG_SERVICE POSTLOG_HOSTNAME
maillog_file = /dev/stdout
myhostname = mx.visitor.net
mydestination =
alias_maps =
mynetworks = 127.0.0.1
`

const postfixServices = `127.0.0.1:25 inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
retry unix - - n - - error
proxymap unix - - n - - proxymap
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
smtp unix - - n - - smtp
postlog unix-dgram n - n - 1 postlogd
`

const postfixScript = `mount --bind postfix /mnt; cd /mnt
mkdir queue data; touch -d yesterday main.cf master.cf dynamicmaps.cf
(cd queue; mkdir pid private public incoming active deferred defer bounce corrupt hold trace)
chown daemon data queue/*
export MAIL_CONFIG=/mnt LD_LIBRARY_PATH="$1/usr/lib:$1/usr/lib/postfix:$(echo "$1"/usr/lib/*-linux-gnu*)"
"$1"/usr/lib/postfix/sbin/master -d -s`

var postfixDelivery = regexp.MustCompile(`: (\w+): to=<.* status=(.*)`)

// Postfix relays a message to a recipient. A visit ends when the log tells the result of the first attempt.
func (w *World) Postfix(recipient string) Visitor {
	w.t.Helper()
	tools := filepath.Join(w.tools, "mail-servers")
	w.write("visitor/postfix/main.cf", strings.ReplaceAll(postfixSettings, "TOOLS", tools))
	w.write("visitor/postfix/master.cf", postfixServices)
	w.Publish("visitor.net. MX 10 mx.visitor.net.", `visitor.net. TXT "v=spf1 mx -all"`,
		"mx.visitor.net. A "+w.Visitor.Address.String(), "mx.visitor.net. AAAA "+w.Visitor.Address6.String())
	var board resultBoard
	w.follow("Postfix", w.Visitor.Shell(w.t.Context(), postfixScript, tools), func(line string) {
		if m := postfixDelivery.FindStringSubmatch(line); m != nil && strings.HasPrefix(m[2], "sent ") {
			board.post(m[1], "ok")
		} else if m != nil {
			board.post(m[1], m[2])
		}
	})
	return Visitor{Name: "Postfix", Visit: func(ctx context.Context) error {
		queueID, err := w.submit(ctx, recipient)
		if err != nil {
			return fmt.Errorf("hand a message to Postfix: %w", err)
		}
		return board.await(ctx, queueID)
	}}
}

func (w *World) submit(ctx context.Context, recipient string) (queueID string, err error) {
	c, err := w.Visitor.Dial(ctx, "tcp", "127.0.0.1:25")
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	client, err := smtp.NewClient(c, "")
	if err != nil {
		return "", err
	}
	var reply string
	for _, step := range []struct {
		text string
		code int
	}{
		{"HELO localhost", 250},
		{"MAIL FROM:<zoe@visitor.net>", 250},
		{"RCPT TO:<" + recipient + ">", 250},
		{"DATA", 354},
		{"From: zoe@visitor.net\r\nSubject: A visit\r\n\r\nHello.\r\n.", 250},
	} {
		if err := client.Text.PrintfLine("%s", step.text); err != nil {
			return "", err
		}
		if _, reply, err = client.Text.ReadResponse(step.code); err != nil {
			return "", err
		}
	}
	_, queueID, _ = strings.Cut(reply, "queued as ")
	return queueID, nil
}
