"""Thunderbird finds calendar and address book by the server's address, reads them, and makes, changes and deletes."""

import sys
import time

from dav import CALENDAR, CONTACTS, PASSWORD, URL, events, must
from thunderbird import thunderbird

PRELUDE = """
const [password, url] = arguments;
const { cal } = ChromeUtils.importESModule("resource:///modules/calendar/calUtils.sys.mjs");
const { CardDAVUtils } = ChromeUtils.importESModule("resource:///modules/CardDAVUtils.sys.mjs");
const calendar = () => cal.manager.getCalendars().find(one => one.type == "caldav");
"""


def arrives(path, holds):
    for _ in range(600):
        if holds(must("GET", path).decode()):
            return
        time.sleep(0.1)
    raise AssertionError(must("GET", path))


must("POST", CALENDAR, events([1, 2, 3]), Content_Type="text/calendar")
must("PUT", CONTACTS + "grace.vcf", "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:grace\r\nFN:Grace\r\nEND:VCARD\r\n")
with thunderbird(sys.argv[3], PRELUDE, [PASSWORD, URL]) as step:
    step("""
        const found = await cal.provider.detection.detect("ada", password, url, true, [], {});
        cal.manager.registerCalendar([...found.values()].flat().find(one => one.type == "caldav"));
        for (const n of [1, 2, 3]) await until(() => calendar().getItem("event-" + n));
        const old = await calendar().getItem("event-1"), changed = old.clone(), made = old.clone();
        changed.title = "Changed here";
        await calendar().modifyItem(changed, old);
        made.id = "made-here";
        await calendar().addItem(made);
        await calendar().deleteItem(await calendar().getItem("event-2"));""")
    arrives(CALENDAR, lambda text: "Changed here" in text and "made-here" in text and "event-2" not in text)
    must("DELETE", CALENDAR + "made-here.ics")
    step('calendar().refresh(); await until(async () => !await calendar().getItem("made-here"));')
    step("""
        const book = await (await CardDAVUtils.detectAddressBooks("ada", password, url, false))[0].create();
        await until(() => book.childCards.some(card => card.displayName == "Grace"));
        const card = Cc["@mozilla.org/addressbook/cardproperty;1"].createInstance(Ci.nsIAbCard);
        card.displayName = "Made here";
        book.addCard(card);""")
    arrives(CONTACTS, lambda text: "Made here" in text)
