"""Holds `grange association vote tally` against David R. MacIver's majorityjudgement, on random profiles.

Arguments: the program, and how many elections. Few voters and few grades make ties frequent.
"""

import json
import random
import subprocess
import sys

from grading import MajorityJudgement  # the package's own __init__.py is for Python 2

rng = random.Random(16)
profiles = ties = broken = 0
for _ in range(int(sys.argv[2])):
    grades = [f"g{i}" for i in range(rng.randint(2, 7))]
    voters = rng.randint(1, rng.choice([6, 20, 120]))
    given = {
        f"c{i}": rng.choices(grades, [rng.random() for _ in grades], k=voters) for i in range(rng.randint(2, 60))
    }
    ballots = "".join(",".join(f"{c}={g[v]}" for c, g in given.items()) + "\n" for v in range(voters))
    command = [sys.argv[1], "association", "vote", "tally", "-", "--json", "--grades", ",".join(grades)]
    ours = json.loads(subprocess.check_output(command, input=ballots, text=True))["ranking"]

    rising = grades[::-1]
    theirs = {c: MajorityJudgement([g.count(one) for one in rising]) for c, g in given.items()}
    assert [p["candidate"] for p in ours] == sorted(theirs, key=theirs.get, reverse=True), ballots
    for place in ours:
        one = theirs[place["candidate"]]
        assert place["median"] == rising[next(one.grades())], (place, ballots)
        assert place["rank"] == 1 + sum(other > one for other in theirs.values()), (place, ballots)
        assert place["tied"] == (sum(other == one for other in theirs.values()) > 1), (place, ballots)
        profiles += 1
        ties += place["tied"]
        broken += any(p["median"] == place["median"] and p["rank"] != place["rank"] for p in ours)
assert ties and broken
print(f"{profiles} profiles agree; {broken} needed the tie-break, {ties} are truly tied")
