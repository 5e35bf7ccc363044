"""Measures the figures of calendars in docs/reference/benchmarks.md."""

import os
import pathlib
import statistics
import sys
import time

from dav import CALENDAR, CONTACTS, SPACES, events, must, sync


def seconds(work):
    began = time.monotonic()
    work()
    return time.monotonic() - began


def processor_seconds():
    return sum(map(int, pathlib.Path(f"/proc/{sys.argv[3]}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def first_sync():
    paths, fetched = sync(CALENDAR)[0], 0
    for i in range(0, len(paths), 50):
        hrefs = "".join(f"<href>{path}</href>" for path in paths[i:i + 50])
        fetched += must("REPORT", CALENDAR, f"<C:calendar-multiget {SPACES}><prop><getetag/><C:calendar-data/></prop>"
                        f"{hrefs}</C:calendar-multiget>").count(b"BEGIN:VEVENT")
    assert fetched == 5000, fetched


LARGE = "/dav/calendars/ada/large/"
must("MKCALENDAR", LARGE)
imported = seconds(lambda: must("POST", LARGE, events(range(10_000)), Content_Type="text/calendar"))
assert len(sync(LARGE)[0]) == 10_000
must("POST", CALENDAR, events(range(5000)), Content_Type="text/calendar")
first = seconds(first_sync)
tokens = {path: sync(path)[1] for path in (CALENDAR, LARGE, CONTACTS)}
unchanged = statistics.median(seconds(lambda: sync(CALENDAR, tokens[CALENDAR])) for _ in range(500))

# One phone asks every 0.3 s. What the node does meanwhile counts, too.
before = processor_seconds()
for _ in range(100):
    must("PROPFIND", "/dav/calendars/ada/", Depth="1")
    assert not any(sync(path, token)[0] for path, token in tokens.items())
    time.sleep(0.3)
cores = (processor_seconds() - before) / 30
print(f"import of 10,000: {imported:.2f} s; first sync of 5,000: {first:.2f} s; without changes: "
      f"{unchanged * 1000:.2f} ms; 1,000 phones: {cores:.3f} cores")
assert first < 5 and unchanged < 0.01 and cores < 0.1
