"""A cluster that follows a primary keeps its data when that primary has lost its own."""

from harness.checks import PATIENCE_S, expect
from harness.nodes import STEADY, wait_for
from harness.replication import PEER_FLAGS, Primary, await_error, catch_up, follow, run
from harness.server_process import REDIS_SERVER


def expect_every_leader_keeps_the_data(stage, binary, flags):
    cluster = stage.own_cluster(flags=STEADY)
    primary = stage.enter(Primary(binary, flags))
    run(primary, "SET", "order", "paid")
    follow(cluster.leader(), primary)
    primary.lose_files()
    primary.start()
    await_error(cluster.leader(), "keeps its data", PATIENCE_S)
    run(primary, "SET", "visits", 1)
    cluster.transfer(cluster.others(cluster.leader())[0])
    await_error(cluster.leader(), "keeps its data", PATIENCE_S)
    expect("the data is served", cluster.leader().retry("GET", "order") == b"paid")
    cluster.leader().retry("REPLICAOF", "127.0.0.1", primary.port)
    catch_up(primary, cluster.leader())
    wait_for("an order replaces it", lambda: cluster.leader().command("KEYS", "*") == [b"visits"])


def case_cluster_refuses_another_data_set(stage):
    expect_every_leader_keeps_the_data(stage, stage.binary, [])


def case_cluster_refuses_an_empty_redis(stage):
    expect_every_leader_keeps_the_data(stage, REDIS_SERVER, PEER_FLAGS)
