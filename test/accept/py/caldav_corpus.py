"""Stores the sample files of four packages. Each entry comes back as written or converted, or its refusal is told.

Some samples are broken on purpose. Many have the same UID, so each UID gets the number of its file.
"""

import collections
import json
import pathlib
import re
import sys
from xml.etree import ElementTree

from dav import CALENDAR, CONTACTS, SPACES, must, request

count = collections.Counter()


def numbered(data, number):
    return re.sub(rb"(?im)^(UID([;\s][^:]*)?:)(?=\s*?[ \t]\S|\S)", rb"\g<1>%d-" % number, data)


def entries(data):
    """Gives them with LF for CRLF, and without the UIDs that the server adds where there is none."""
    data = re.sub(rb"(?m)^UID:([0-9a-f]{32})?\n", b"", re.sub(rb"\r+\n?", b"\n", data))
    return [found[0] for found in re.finditer(rb"(?ms)^BEGIN:(VEVENT|VTODO|VJOURNAL)$.*?^END:\1$", data)]


def outline(entry):
    """Gives the entry's lines without the two things that an import converts: zones, and text in other encodings."""
    lines = re.sub(rb"\n[ \t]", b"", entry).split(b"\n")
    times = [line.rpartition(b":")[2] for line in lines if re.match(rb"DTSTART|DTEND|DUE|EXDATE|RECURRENCE-ID", line)]
    return tuple(times + [line for line in lines if re.match(rb"UID|RRULE", line)])


def is_converted(file, entry):
    """Local times get the zone of X-WR-TIMEZONE, and text becomes plain UTF-8."""
    has_local_time = re.search(rb"(?m)^(?!.*TZID)[A-Z-]+(;.*)?:\d{8}T\d{4,6}(,|$)", entry)
    is_utf8 = entry.decode(errors="ignore").encode() == entry
    in_zone = has_local_time and b"X-WR-TIMEZONE" in file.read_bytes().upper()
    return in_zone or not is_utf8 or b"QUOTED-PRINTABLE" in entry.upper()


imported = []
for file in sorted(pathlib.Path(sys.argv[3]).rglob("*.ics")):
    count["files"] += 1
    data = numbered(file.read_bytes(), count["files"])
    if b"BEGIN:VCALENDAR" not in data.upper():
        data = b"BEGIN:VCALENDAR\n" + data + b"\nEND:VCALENDAR\n"
    status, answer = request("POST", CALENDAR, data, Content_Type="text/calendar")
    assert status in (200, 403), (file, status, answer)
    imported.append((file, entries(data), status == 403 or json.loads(answer)["refused"] > 0))
exported = set(entries(must("GET", CALENDAR)))
# An entry with the UID of another in its file gets a new one, and of such that differ only by DTSTAMP one is kept.
identity = re.compile(rb"(?m)^(UID|DTSTAMP)\b.*\n([ \t].*\n)*")
renamed = {identity.sub(b"", entry) for entry in exported if b"\nUID" not in entry}
outlines = {outline(entry) for entry in exported}
for file, written, told in imported:
    for entry in written:
        fate = "entries" if entry in exported else "renamed" if identity.sub(b"", entry) in renamed else "refused"
        if fate == "refused" and is_converted(file, entry) and outline(entry) in outlines:
            fate = "converted"
        assert fate != "refused" or told, (file, entry)
        count[fate] += 1

for file in sorted(pathlib.Path(sys.argv[3]).rglob("*.vcf")):
    count["files"] += 1
    for card in re.findall(rb"(?ims)^BEGIN:VCARD.*?^END:VCARD\s*", file.read_bytes()):
        card, path = numbered(card, count["cards"]), f"{CONTACTS}{count['cards']}.vcf"
        status, answer = request("PUT", path, card)
        assert status == 201 and must("GET", path) == card or status == 403, (file, status, answer)
        count["cards" if status == 201 else "refused"] += 1

# None of them breaks a report about all.
WEEK = 'start="20200302T000000Z" end="20200309T000000Z"'
assert len(ElementTree.fromstring(must("REPORT", CALENDAR, f"<C:calendar-query {SPACES}><prop><C:calendar-data>"
                                       f"<C:expand {WEEK}/></C:calendar-data></prop></C:calendar-query>"))) > 1000
assert len(ElementTree.fromstring(must("REPORT", CONTACTS, '<addressbook-query xmlns="urn:ietf:params:xml:ns:carddav">'
                                       '<D:prop xmlns:D="DAV:"><address-data/></D:prop></addressbook-query>'))) > 100
print(dict(count))
assert count["files"] > 1500 and count["refused"] + count["renamed"] < count["entries"] / 50
