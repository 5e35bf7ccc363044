"""A small DAV client for Ada. The server's address and her password are the script's first two arguments."""

import base64
import http.client
import sys
from xml.etree import ElementTree

URL, PASSWORD = sys.argv[1:3]
CALENDAR, CONTACTS = "/dav/calendars/ada/personal/", "/dav/addressbooks/ada/contacts/"
SPACES = 'xmlns="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav"'


def request(method, path, body=None, **headers):
    """Gives status and body. Each request has a connection of its own, as that of a phone has."""
    connection = http.client.HTTPConnection(URL.removeprefix("http://"))
    headers["Authorization"] = "Basic " + base64.b64encode(f"ada:{PASSWORD}".encode()).decode()
    connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
    answer = connection.getresponse()
    result = answer.status, answer.read()
    connection.close()
    return result


def must(method, path, body=None, **headers):
    status, answer = request(method, path, body, **headers)
    assert status < 300, (method, path, status, answer)
    return answer


def sync(path, token=""):
    """Gives the paths that have changed, and the next token."""
    root = ElementTree.fromstring(must("REPORT", path, f"<sync-collection {SPACES}><sync-token>{token}</sync-token>"
                                       "<sync-level>1</sync-level><prop><getetag/></prop></sync-collection>"))
    return [href.text for href in root.iter("{DAV:}href")], root.findtext("{DAV:}sync-token")


def events(numbers):
    return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\n" + "".join(
        f"BEGIN:VEVENT\r\nUID:event-{n}\r\nDTSTAMP:20260101T000000Z\r\nSUMMARY:Meeting {n}\r\nDURATION:PT1H\r\n"
        f"DTSTART;TZID=Europe/Paris:{2020 + n % 11}{1 + n % 12:02}{1 + n % 28:02}T100000\r\n"
        f"DESCRIPTION:{'What we will talk about. ' * 20}\r\nEND:VEVENT\r\n" for n in numbers) + "END:VCALENDAR\r\n"
