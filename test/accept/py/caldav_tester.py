"""Runs caldav-server-tester with two people who invite each other. docs/reference/caldav.md explains the known deviations."""

import json
import os
import pathlib
import re
import subprocess
import sys

KNOWN = {"scheduling.schedule-tag.stable-partstat"}
NOT_TRIED = {"url.encode-at.literal.principal"}  # our paths of principals have no "@"

url, ada, bob, directory = sys.argv[1:]
settings = pathlib.Path(directory, "calendar.conf")
settings.write_text(json.dumps({
    name: {"caldav_url": url + "/dav/", "caldav_username": name, "caldav_password": password}
    for name, password in [("ada", ada), ("bob", bob)]}))
report = subprocess.check_output(
    [pathlib.Path(sys.executable).with_name("caldav-server-tester"), "--format", "text", "--config-section", "ada",
     "--config-section", "bob"], env=os.environ | {"CALDAV_CONFIG_FILE": str(settings)}, text=True)
# It lists what differs from the standard, also where a server does more.
levels = re.findall(r"## (.*)\nFeature support level found: (.*)", report)
assert {name for name, level in levels if level != "full"} == KNOWN | NOT_TRIED, report
