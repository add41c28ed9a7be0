"""The password and the users in a node's configuration apply, or `cluster status` fails."""

import os

from harness.checks import expect
from harness.metrics_client import basic, get
from harness.nodes import TRANSIENT, is_error, wait_for
from settings_cases import ALL_RIGHTS, expect_login, expect_no_password_in_files, write_file


def restart(node, *flags):
    """Node.start would need a login."""
    node.stop()
    node.flags = list(flags)
    node.launch()
    wait_for("%s answers" % node, lambda: node.check() or node.command("PING"))


def run_as(node, password, *command):
    def attempt():
        with node.connect() as client:
            reply = client.command("AUTH", password)
            reply = client.command(*command) if reply == "OK" else reply
        return not is_error(reply, *TRANSIENT) and [reply]
    reply, = wait_for("%s answers %s" % (node, command[0]), attempt)
    expect("%s answers %s with %s" % (node, command[0], reply), not is_error(reply))
    return reply


def expect_closed(node):
    def answer():
        reply = node.command("GET", "key")
        return not is_error(reply, *TRANSIENT) and [reply]
    reply, = wait_for("%s answers" % node, answer)
    expect("%s needs a login, but answers %s" % (node, reply), is_error(reply, "NOAUTH"))


def expect_only_password(node, password, *others):
    expect_login([node], "default", password, works=True)
    for other in others:
        expect_login([node], "default", other, works=False)
    expect_closed(node)


def expect_failed_status(node, subject):
    status = node.tool("status", check=False)
    expect("the status fails, and names %s and the remedy: %s" % (subject, status.stdout),
           status.returncode == 1 and subject in status.stdout and "cluster apply" in status.stdout)


def apply(node):
    wait_for("the configuration is applied", lambda: not node.tool("apply", check=False).returncode)
    node.tool("status")


def record_of(node):
    return os.path.join(node.folder, "appendonlydir", "raft", "raft.users")


def found_with_password(stage, password, *flags):
    node = stage.own_cluster(size=0).new_node(["--requirepass", password, *flags])
    node.tool("init")
    node.launch()
    expect_only_password(node, password)
    return node


def case_a_new_cluster_shares_its_password(stage):
    cluster = stage.own_cluster()
    cluster.followers()[0].retry("CONFIG", "SET", "requirepass", "secret")
    for node in cluster.nodes:
        expect_only_password(node, "secret", "other")


def case_a_node_of_an_open_cluster_demands_its_own_password(stage):
    cluster = stage.own_cluster()
    node = cluster.followers()[0]
    other = cluster.others(node)[0]
    port = node.take_port()
    restart(node, "--requirepass", "own-secret", "--metrics-port", port)
    for headers, status in (({}, 401), (basic("", "other"), 401), (basic("", "own-secret"), 200)):
        wait_for("the metrics port answers %d" % status,
                 lambda: get(port, "/metrics", headers).status == status)
    expect_only_password(node, "own-secret", "other")
    run_as(node, "own-secret", "SET", "key", "forwarded")
    expect_failed_status(node, "requirepass")
    wait_for("the node leads",
             lambda: not other.tool("transfer", node.id, check=False).returncode)
    for through in (lambda *command: run_as(node, "own-secret", *command), other.retry):
        through("ACL", "SETUSER", "default", "-flushdb")
        through("ACL", "SETUSER", "app", "on", ">app", *ALL_RIGHTS)
        expect_only_password(node, "own-secret", "other")
        expect("the password is not shared", other.retry("GET", "key") == b"forwarded")
    expect("the parameter stays",
           run_as(node, "own-secret", "CONFIG", "GET", "requirepass")[1] == b"own-secret")
    run_as(node, "own-secret", "CONFIG", "SET", "requirepass", "own-secret")
    for each in cluster.nodes:
        expect_only_password(each, "own-secret")
    node.tool("status")
    expect_no_password_in_files(node, "own-secret")


def case_a_node_that_joins_keeps_its_password_after_the_snapshot(stage):
    cluster = stage.own_cluster(size=1)
    cluster.leader().retry("SET", "key", "value")
    node = cluster.new_node(["--requirepass", "secret"])
    node.tool("join", cluster.leader().peer_address)
    node.launch()
    wait_for("the node votes", lambda: cluster.nodes[0].info().get("raft_voters") == 2)
    expect_only_password(node, "secret", "other")
    expect("it serves", run_as(node, "secret", "GET", "key") == b"value")
    expect_failed_status(node, "requirepass")
    apply(node)
    expect_only_password(cluster.nodes[0], "secret")


def case_each_group_demands_its_own_password(stage):
    cluster = stage.sharded_cluster()
    root, other = cluster.nodes
    restart(other, "--requirepass", "secret")
    root.retry("ACL", "SETUSER", "app", "on", ">app")
    wait_for("the group has the root's users", lambda: other.command("AUTH", "app", "app") == "OK")
    expect_only_password(other, "secret", "other")
    for key in ("a", "b"):  # Each group has one of them.
        run_as(other, "secret", "SET", key, 1)
        expect("the root stays open", root.retry("GET", key) == b"1")
    expect_failed_status(other, "requirepass")
    apply(other)
    expect_only_password(root, "secret")


def case_an_edited_password_fails_the_status_until_it_is_applied(stage):
    node = found_with_password(stage, "first")
    node.tool("status")
    for _ in range(2):
        restart(node, "--requirepass", "second")
        expect_only_password(node, "first", "second")
        expect_failed_status(node, "requirepass")
    apply(node)
    expect_only_password(node, "second", "first")


def case_an_edited_password_beside_a_saved_acl_file_fails_the_status(stage):
    users = ["--aclfile", write_file(os.path.join(stage.folder, "users.acl"), "")]
    node = found_with_password(stage, "first", *users)
    run_as(node, "first", "ACL", "SAVE")
    restart(node, "--requirepass", "second", *users)
    expect_failed_status(node, "CONFIG SET requirepass")
    run_as(node, "first", "CONFIG", "SET", "requirepass", "second")
    node.tool("status")


def case_a_password_that_a_command_has_replaced_stays_replaced(stage):
    node = found_with_password(stage, "first")
    run_as(node, "first", "CONFIG", "SET", "requirepass", "second")
    restart(node, "--requirepass", "first")
    expect_only_password(node, "second", "first")
    node.tool("status")

    os.remove(record_of(node))  # A directory of version 0.6.0 has none.
    restart(node, "--requirepass", "first")
    expect_only_password(node, "second", "first")
    expect_failed_status(node, "requirepass")
    restart(node, "--requirepass", "second")
    wait_for("the node records its users", lambda: os.path.exists(record_of(node)))
    run_as(node, "second", "CONFIG", "SET", "requirepass", "third")
    restart(node, "--requirepass", "second")
    expect_only_password(node, "third", "second")
    node.tool("status")


def case_edited_users_fail_the_status_until_they_are_applied(stage):
    users = os.path.join(stage.folder, "users.acl")
    cluster = stage.own_cluster(size=0, flags=["--aclfile", users])
    admin = "user admin on >admin ~* &* +@all\n"
    write_file(users, admin + "user app on >app\n")
    node = cluster.init(cluster.new_node())
    node.retry("ACL", "SETUSER", "added", "on")
    restart(node)
    node.tool("status")
    write_file(users, admin)
    restart(node)
    expect_failed_status(node, 'the user "app"')
    write_file(users, admin + "user default off\n")
    restart(node)
    expect_closed(node)
    expect_login([node], "default", "any", works=False)
    expect_failed_status(node, "the disabled default user")
    apply(node)
    expect_login([node], "app", "app", works=False)
