"""A cluster of level 2 shares its users and main parameters, and one of level 1 does not."""

import glob
import os
import subprocess

from harness.checks import expect
from harness.nodes import BROKEN, TRANSIENT, is_error, run_tool, wait_for
from harness.resp import TimedOut, encode
from harness.server_process import ServerProcess
from restore_cases import checker_of
from stage import without_election

ALL_RIGHTS = ("~*", "&*", "+@all")
MODULE = """#!lua name=own
redis.register_command{name = 'own.ask', arity = 1, callback = function() return 1 end}
"""


def upgrade(cluster, *operands):
    """A busy machine may drop a link for a moment, and the upgrade is then refused."""
    def succeeds():
        run = cluster.nodes[-1].tool("upgrade", *operands, check=False)
        expect("the upgrade is not refused for good: " + run.stdout, "differ" not in run.stdout)
        return run.returncode == 0
    wait_for("the cluster is upgraded", succeeds)
    for node in cluster.running():
        wait_for("%s is at level 2" % node, lambda: node.info().get("cluster_level") == 2)
    return cluster


def log_in(node, user, password):
    """Returns the first reply to AUTH that is final."""
    def attempt():
        reply = node.command("AUTH", user, password)
        return not is_error(reply, *TRANSIENT) and reply
    return wait_for("%s answers AUTH" % node, attempt)


def expect_login(nodes, user, password, works):
    for node in nodes:
        reply = log_in(node, user, password)
        expect("%s answers the login of %s with %s" % (node, user, reply),
               reply == "OK" if works else is_error(reply, "WRONGPASS"))


def expect_parameter(nodes, name, value):
    for node in nodes:
        found = node.retry("CONFIG", "GET", name)[1].decode()
        expect("%s has %s %r, not %r" % (node, name, value, found), found == value)


def is_closed(client):
    try:
        return is_error(client.command("PING"), "NOAUTH")
    except TimedOut:
        raise
    except BROKEN:
        return True


def write_file(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def expect_differences_are_named(cluster, odd):
    names = ("eviction-action is 'drop' on " + odd.id[:16], "the users differ", "maxmemory is")
    for node in cluster.nodes:
        wait_for("%s names the differences" % node, lambda: all(
            name in node.retry("CLUSTER", "STATUS").decode() for name in names))
    wait_for("the log names them", lambda: all(name in cluster.nodes[0].log() for name in names))


def case_level_1_keeps_settings_local_until_the_upgrade(stage):
    cluster = stage.own_cluster(level=1)
    first, second, odd = cluster.nodes
    odd.retry("CONFIG", "SET", "eviction-action", "drop", "maxmemory", "64mb")
    odd.retry("ACL", "SETUSER", "local", "on", ">secret", *ALL_RIGHTS)
    expect_login([first, second], "local", "secret", works=False)
    expect_parameter([first, second], "eviction-action", "spill")
    expect_differences_are_named(cluster, odd)
    wait_for("the upgrade names the differences", lambda: all(
        word in first.tool("upgrade", check=False).stdout
        for word in ("eviction-action", "--from")))
    wait_for("apply needs the upgrade",
             lambda: "level 1" in first.tool("apply", check=False).stdout)
    second.stop()
    wait_for("the upgrade needs every member",
             lambda: second.id in first.tool("upgrade", "--from", odd.id, check=False).stdout)
    expect("nothing has changed", first.info()["cluster_level"] == 1)
    cluster.settle()
    upgrade(cluster, "--from", odd.id)
    expect_login(cluster.nodes, "local", "secret", works=True)
    expect_parameter(cluster.nodes, "eviction-action", "drop")
    expect_parameter([first, second], "maxmemory", "0")
    wait_for("only the local difference remains",
             lambda: first.info().get("cluster_differing_settings") == 1)
    wait_for("a differing configuration is reported", lambda: "cluster apply" in first.log())
    expect("a second upgrade changes nothing", "already" in first.tool("upgrade").stdout)


def change_users_through(cluster, node):
    """Each check begins as soon as OK has come."""
    node.retry("ACL", "SETUSER", "app", "reset", "on", ">old", "~a)b*", "(+get ~c)", "+ping")
    clients = [each.connect() for each in cluster.nodes]
    try:
        for client in clients:
            client.must("AUTH", "app", "old")
        node.retry("ACL", "SETUSER", "app", "resetpass", ">new")
        expect_login(cluster.nodes, "app", "old", works=False)
        expect_login(cluster.nodes, "app", "new", works=True)
        lists = {repr(each.retry("ACL", "LIST")) for each in cluster.nodes}
        expect("all nodes list the same users: %s" % lists, len(lists) == 1)
        node.retry("ACL", "DELUSER", "app")
        expect("the user's connections have ended", all(map(is_closed, clients)))
        expect_login(cluster.nodes, "app", "new", works=False)
    finally:
        for client in clients:
            client.close()


def change_in_a_transaction(cluster):
    with cluster.followers()[0].connect() as client:
        client.must("MULTI")
        client.must("SET", "beside", "settings")
        client.must("ACL", "SETUSER", "queued", "on", ">queued", *ALL_RIGHTS)
        client.must("CONFIG", "SET", "set-max-intset-entries", "7")
        expect("the transaction succeeds", client.command("EXEC") == ["OK"] * 3)
    expect_login(cluster.nodes, "queued", "queued", works=True)
    expect_parameter(cluster.nodes, "set-max-intset-entries", "7")


def load_a_followers_file(cluster):
    follower = cluster.followers()[0]
    for node in cluster.nodes:
        write_file(node.acl_file, "user %s on >file ~* +@all\n" % node)
    follower.must("ACL", "LOAD")
    expect_login(cluster.nodes, follower.name, "file", works=True)
    expect_login(cluster.nodes, cluster.leader().name, "file", works=False)
    forged = follower.command("ACL", "LOAD", "users.acl", "user forged on nopass +@all", "")
    expect("a client cannot send a file: %s" % forged, is_error(forged, "ERR unknown subcommand"))
    os.remove(follower.acl_file)
    expect("the follower's error is returned", follower.acl_file in follower.command("ACL", "LOAD"))
    write_file(follower.acl_file, "")


def case_a_change_through_any_node_reaches_all(stage):
    cluster = stage.own_cluster(size=0)
    nodes = [cluster.new_node() for _ in range(3)]
    for node in nodes:
        node.acl_file = write_file(os.path.join(stage.folder, node.name + ".acl"), "")
        node.flags += ["--aclfile", node.acl_file]
    cluster.form(nodes)
    for node in nodes:
        without_election(cluster, lambda: change_users_through(cluster, node))
        node.retry("CONFIG", "SET", "lua-time-limit", node.port)
        expect_parameter(nodes, "busy-reply-threshold", str(node.port))
    without_election(cluster, lambda: change_in_a_transaction(cluster))
    without_election(cluster, lambda: load_a_followers_file(cluster))
    nodes[0].retry("CONFIG", "SET", "slowlog-max-len", "5")
    expect_parameter(nodes[1:], "slowlog-max-len", "128")
    mixed = nodes[0].command("CONFIG", "SET", "maxmemory", "1gb", "eviction-action", "drop")
    expect("one command cannot set both kinds: %s" % mixed, "separate commands" in mixed)
    for words in (("SETTINGS", "CURRENT"), ("APPLY", "x"), ("UPGRADE", "x")):
        wait_for("CLUSTER %s needs a certificate" % words[0],
                 lambda: is_error(nodes[0].command("CLUSTER", *words), "NOPERM"))
    cluster.expect_equal_digests()


def expect_no_password_in_files(node, password):
    for path in glob.glob(os.path.join(node.folder, "**"), recursive=True):
        try:
            with open(path, "rb") as file:
                expect(path + " has no password", password.encode() not in file.read())
        except (IsADirectoryError, FileNotFoundError):
            pass


def expect_final_settings(nodes):
    expect_login(nodes, "kept", "a-kept-password", works=True)
    expect_login(nodes, "deleted", "deleted", works=False)
    expect_parameter(nodes, "max-disk-policy", "drop-coldest")


def expect_alone_without_clients(node, folder):
    """The node's checkpoint still has the user that the log deletes."""
    node.start()
    reply = node.command("AUTH", "deleted", "deleted")
    expect("a node that has not caught up refuses logins: %s" % reply,
           is_error(reply, "CLUSTERDOWN") and "cluster status" in reply)
    expect("the status is shown", "Level:   2" in node.tool("status").stdout)
    expect("an ordinary backup is refused", node.tool("backup", folder, check=False).returncode)
    node.tool("backup", folder, "--stale")
    expect("the forced backup exists", os.listdir(folder))


def restore_from(stage, backup):
    standalone = ServerProcess(stage.binary, ["--import", backup])
    stage.defer(standalone.stop)
    with standalone.connect() as client:
        expect("a standalone store has its own users", client.must("ACL", "USERS") == [b"default"])
    expect("its log says so", "uses its own configuration" in standalone.output())
    restored = stage.own_cluster(size=0)
    node = restored.new_node()
    node.tool("init", "--import", backup)
    restored.nodes.append(node.start())
    expect_final_settings([node])
    expect("it is founded at level 2", node.info()["cluster_level"] == 2)


def case_shared_settings_survive_restarts_backups_and_recovery(stage):
    cluster = stage.own_cluster(flags=["--cluster-leader-wait-ms", "300"])
    node = cluster.nodes[0]
    node.retry("ACL", "SETUSER", "deleted", "on", ">deleted", *ALL_RIGHTS)
    expect_login(cluster.nodes, "deleted", "deleted", works=True)
    for each in cluster.nodes:
        each.save()
    node.retry("ACL", "SETUSER", "kept", "on", ">a-kept-password", *ALL_RIGHTS)
    node.retry("ACL", "DELUSER", "deleted")
    node.retry("CONFIG", "SET", "max-disk-policy", "drop-coldest")
    cluster.leader().kill()
    expect_final_settings(cluster.running())
    for each in cluster.running():
        each.kill()
    expect_no_password_in_files(node, "a-kept-password")
    check = subprocess.run([checker_of(node), node.folder], capture_output=True, text=True,
                           check=False)
    expect("aof-check passes a log with settings: " + check.stdout, check.returncode == 0)
    expect_alone_without_clients(node, os.path.join(stage.folder, "forced"))
    cluster.settle()
    expect_final_settings(cluster.nodes)
    expect_final_settings([cluster.join()])
    backup = os.path.join(stage.folder, "backup")
    node.retry("BACKUP", "TO", backup)
    for each in cluster.nodes:
        each.kill()
    restore_from(stage, backup)
    survivor = cluster.nodes[1]
    survivor.tool("recover", "--force-single")
    expect_final_settings([survivor.start()])


def expect_no_acknowledgement(client):
    try:
        client.command("MULTI")
        client.command("ACL", "SETUSER", "ghost", "on", ">ghost", *ALL_RIGHTS)
        client.command("CONFIG", "SET", "eviction-action", "drop")
        reply = client.command("EXEC")
    except BROKEN:
        return
    expect("the change is not acknowledged: %s" % reply, is_error(reply))


def case_an_uncommitted_change_of_settings_vanishes(stage):
    cluster = stage.own_cluster(cuttable=True)

    def change_while_cut_off():
        leader = cluster.leader()
        with leader.connect() as client:
            client.must("PING")
            cluster.links.isolate(leader)
            if leader.info().get("raft_role") == "leader":
                expect_no_acknowledgement(client)
        cluster.leader(cluster.others(leader)).retry("SET", "another leader", "commits")
        cluster.settle()
        return leader.retry("CLUSTER", "MYID") and leader.info().get("raft_store_reopens")
    wait_for("a leader discards its store", change_while_cut_off)
    expect_login(cluster.nodes, "ghost", "ghost", works=False)
    expect_parameter(cluster.nodes, "eviction-action", "spill")


def case_a_script_on_a_follower_does_not_hold_back_a_change(stage):
    cluster = stage.own_cluster(flags=["--busy-reply-threshold", "100"])

    def change_during_a_script():
        cluster.expect_equal_digests()
        leader, follower = cluster.leader(), cluster.followers()[0]
        with follower.connect() as client:
            client.must("READONLY")
            client.send(encode("EVAL_RO", "while true do end", 0))
            wait_for("the script runs", lambda: is_error(follower.command("PING"), "BUSY"))
            leader.retry("ACL", "SETUSER", "new", "on", ">new")
            expect_login([follower], "new", "new", works=True)
            expect("the script has been ended", b"killed" in client.read_reply())
    without_election(cluster, change_during_a_script)


def case_a_leader_without_a_module_keeps_a_users_rules(stage):
    module = write_file(os.path.join(stage.folder, "own.lua"), MODULE)
    cluster = stage.own_cluster(
        flags=["--enable-module-command", "yes", "--module-directory", stage.folder])
    owner, other = cluster.nodes[:2]
    owner.retry("MODULE", "LOAD", module)

    def change_through(node, *rules):
        cluster.transfer(node)
        return node.command("ACL", "SETUSER", "app", *rules)
    wait_for("the rule is set", lambda: change_through(owner, "on", "+@all", "-own.ask") == "OK")
    wait_for("the change is refused",
             lambda: is_error(change_through(other, "on"), "ERR The leader cannot change"))
    expect("the rule stays", any(b"-own.ask" in line for line in owner.retry("ACL", "LIST")))
    wait_for("a reset is accepted", lambda: change_through(other, "reset", "on") == "OK")


def case_apply_ends_a_lockout(stage):
    cluster = stage.own_cluster()
    follower = cluster.followers()[0]
    wait_for("the password is set",
             lambda: not is_error(follower.command("CONFIG", "SET", "requirepass", "forgotten"),
                                  *TRANSIENT))
    for node in cluster.nodes:
        wait_for("%s needs the password" % node, lambda: is_error(node.command("PING"), "NOAUTH"))
    expect_login(cluster.nodes, "default", "forgotten", works=True)
    conf = write_file(os.path.join(stage.folder, "new.conf"),
                      "user admin on >admin ~* +@all\nnotify-keyspace-events Kg\n")
    wrong = write_file(os.path.join(stage.folder, "wrong.conf"), "user admin on +no-command\n")
    expect("a wrong file is refused", follower.tool("apply", wrong, check=False).returncode == 1)
    wait_for("the password is not removed by accident",
             lambda: "--allow-no-password" in follower.tool("apply", conf, check=False).stdout)
    expect_login(cluster.nodes, "default", "forgotten", works=True)
    wait_for("the file is applied", lambda: not follower.tool(
        "apply", conf, "--allow-no-password", check=False).returncode)
    expect_login(cluster.nodes, "admin", "admin", works=True)
    expect_parameter(cluster.nodes, "notify-keyspace-events", "gK")
    expect_parameter(cluster.nodes, "requirepass", "")
    again = run_tool(stage.binary, "apply", conf, *follower.arguments(), check=False)
    expect("the changes are listed: " + again.stdout,
           again.returncode or "Changed: nothing" in again.stdout)
