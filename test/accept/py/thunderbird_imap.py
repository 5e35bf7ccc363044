"""Thunderbird opens an inbox of three letters, reads, flags, makes a folder, moves, and hears of new mail by IDLE."""

import imaplib
import sys

from thunderbird import thunderbird

password, port, profile = sys.argv[1:]

PRELUDE = """
const { MailServices } = ChromeUtils.importESModule("resource:///modules/MailServices.sys.mjs");
const server = () => MailServices.accounts.findServer("ada", "127.0.0.1", "imap");
const folder = flag => server().rootFolder.getFolderWithFlags(Ci.nsMsgFolderFlags[flag]);
const letters = () => [...folder("Inbox").messages];
"""

with thunderbird(profile, PRELUDE, [password, int(port)]) as step:
    subjects = step("""
        const made = MailServices.accounts.createIncomingServer("ada", "127.0.0.1", "imap");
        made.port = arguments[1];
        made.password = arguments[0];
        const account = MailServices.accounts.createAccount();
        account.addIdentity(MailServices.accounts.createIdentity());
        account.incomingServer = made;
        made.performExpand(null);
        await until(() => folder("Inbox") && folder("SentMail") && folder("Junk"));
        folder("Inbox").updateFolder(null);
        await until(() => letters().length == 3);
        return letters().map(letter => letter.subject);""")
    assert subjects == ["letter 1.", "letter 2.", "letter 3."], subjects
    text = step("""
        const { MsgHdrToMimeMessage } = ChromeUtils.importESModule("resource:///modules/gloda/MimeMessage.sys.mjs");
        return new Promise(go => MsgHdrToMimeMessage(letters()[2], null, (_, m) => go(m.coerceBodyToPlaintext()), true));
        """)
    assert "The text of number 3." in text, text
    step("""
        folder("Inbox").markMessagesFlagged([letters()[0]], true);
        const root = server().rootFolder;
        root.createSubfolder("Entwürfe", null);
        await until(() => root.containsChildNamed("Entwürfe"));
        const target = root.getChildNamed("Entwürfe");
        MailServices.copy.copyMessages(folder("Inbox"), [letters()[1]], target, true, null, null, false);
        await until(() => letters().length == 2);""")
    with imaplib.IMAP4("127.0.0.1", int(port)) as other:
        other.login("ada", password)
        other.append("INBOX", None, None, b"Subject: pushed\r\n\r\nNew.\r\n")
    step('await until(() => letters().some(letter => letter.subject == "pushed"));')
