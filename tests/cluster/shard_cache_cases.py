"""A full cache with admission stays correct while half of its keys move to another group."""

import itertools
import random

from harness.checks import expect
from harness.groups import key_in
from harness.nodes import wait_for

MOVING, STAYING = "{%s}" % key_in(0, 63), "{%s}" % key_in(1024, 1024)
LIMIT, VALUE_BYTES = 24 << 20, 70_000
CACHE = ["--maxmemory", "6mb", "--max-disk", LIMIT, "--max-disk-policy", "drop-coldest",
         "--max-disk-admission", "yes"]


def value_of(key):
    return random.Random(key).randbytes(VALUE_BYTES)


def rejected(node):
    return int(node.server_info("tiering")["admission_rejected_keys"])


def case_both_groups_reject_new_values(stage):
    cluster = stage.sharded_cluster(flags=CACHE)
    source, target = cluster.root.nodes[0], cluster.groups["b"].nodes[0]
    numbers, keys = itertools.count(), []

    def request():
        """The source forwards the commands once it has given up the slots."""
        for number in itertools.islice(numbers, 8):
            keys.append((MOVING, STAYING)[number % 2] + str(number))
            expect("a new key is missing", source.retry("GET", keys[-1]) is None)
            source.retry("SET", keys[-1], value_of(keys[-1]))

    def request_until(what, condition):
        while not condition():
            expect(what, len(keys) < 40 * LIMIT // VALUE_BYTES)
            request()

    request_until("the source rejects values", lambda: rejected(source) >= 50)
    absent = {key for key in keys if not source.retry("EXISTS", key)}
    cluster.tool("move", "0-63", "b")
    request()
    wait_for("the move ends", lambda: cluster.map().owners[0] == "b")
    cluster.settle()
    request_until("the target rejects values", lambda: rejected(target) >= 50)
    found = {key: value for key in keys if (value := target.retry("GET", key)) is not None}
    expect("both groups have kept a full cache", len(found) > LIMIT // VALUE_BYTES)
    expect("the values are right", all(value == value_of(key) for key, value in found.items()))
    expect("no deleted key is back", not absent & set(found))
