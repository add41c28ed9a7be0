"""Cases of sharding_test.py in which JSON documents and Bloom filters are imported and moved."""

from harness.checks import expect
from harness.groups import key_in
from harness.nodes import STEADY
from harness.replication import run
from harness.server_process import ServerProcess
from harness.typed_keys import create_keys, expect_keys
from shard_import_cases import DEBUG, FOLLOWING, Importer, finish, url_of


def case_new_types_are_imported_and_moved(stage):
    cluster = stage.sharded_cluster(flags=STEADY)
    source = stage.enter(ServerProcess(stage.binary, DEBUG))
    early, late = ("{%s}" % key_in(first, first + 63) for first in (0, 16320))
    create_keys(source, early)
    digests = expect_keys(source, "on the source", early)
    importer = Importer(stage, cluster.root.leader(), url_of(source))
    importer.await_line(FOLLOWING)
    create_keys(source, late)
    run(source, "JSON.MSET", early + "pair", "$", "1", late + "pair", "$", "2")
    finish(cluster)
    for prefix, value in ((early, b"1"), (late, b"2")):
        owner = cluster.owner_of(prefix).leader()
        expect("JSON.MSET has reached both groups",
               owner.retry("JSON.GET", prefix + "pair") == value)
        expect("the digests are equal", expect_keys(owner, "after the import", prefix) == digests)
    cluster.tool("move", "0-63", "b", "--wait")
    expect("the move keeps the digests",
           expect_keys(cluster.groups["b"].leader(), "after the move", early) == digests)
