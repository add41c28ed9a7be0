"""Backups that meet a failover, and roots that come back with an old state."""

import os
import signal
import subprocess

from bootstrap_cases import lose_volume, wait_for_status
from harness.checks import PATIENCE_S, expect
from harness.groups import key_in
from harness.nodes import is_error, wait_for
from harness.resp import encode
from shard_forwarding_cases import PATIENT
from shard_operation_cases import prints, refuses, restore
from shard_settings_cases import LIBRARY


def expect_settings(cluster, password, answer):
    """The user `gone` exists only beside the old password."""
    def has_them(node):
        logins = [node.command("AUTH", user, word) == "OK"
                  for user, word in (("app", "old"), ("app", "new"), ("gone", "old"))]
        return (logins == [password == "old", password == "new", password == "old"]
                and node.command("FCALL", "answer", 1, cluster.key_of(node.cluster.name)) == answer)
    cluster.settle()
    # A group that has this change has copied all of the root's settings.
    mark = b"%d" % (6000 + answer)
    cluster.root.leader().retry("CONFIG", "SET", "busy-reply-threshold", mark)
    for node in cluster.nodes:
        wait_for("%s has copied from the root" % node,
                 lambda: node.retry("CONFIG", "GET", "busy-reply-threshold")[1] == mark)
        wait_for("%s has the %s settings" % (node, password), lambda: has_them(node))


def case_a_restored_root_needs_a_choice_of_settings(stage):
    cluster = stage.sharded_cluster()
    root, other = cluster.nodes
    for user in ("app", "gone"):
        root.retry("ACL", "SETUSER", user, "on", ">old", "+@all", "~*")
    root.retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % 1)
    root.tool("backup", stage.folder)
    root.retry("ACL", "SETUSER", "app", "resetpass", ">new")
    root.retry("ACL", "DELUSER", "gone")
    root.retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % 2)
    expect_settings(cluster, "new", 2)

    restore(root, stage.folder)
    differences = ("from those of 'b' in busy-reply-threshold, "
                   'the user "app", the user "gone", the library shared')
    refuses(root, differences, "replace-group", "a")
    prints(root, "This needs --settings-from", "replace-group", "a", "--dry-run")
    refuses(root, "unknown group 'c'", "replace-group", "a", "--settings-from", "c")
    refuses(root, "only when the root", "replace-group", "b", "--settings-from", "b")
    root.tool("replace-group", "a", "--settings-from", "b", "--dry-run")
    expect("nothing has changed yet", root.command("AUTH", "gone", "old") == "OK"
           and is_error(other.command("AUTH", "gone", "old")))
    prints(root, "the settings of 'b'", "replace-group", "a", "--settings-from", "b")
    root.kill()  # The root has logged what it has taken over.
    expect_settings(cluster, "new", 2)
    if stage.full:
        restore(root, stage.folder)
        root.tool("replace-group", "a", "--settings-from", "a")
        expect_settings(cluster, "old", 1)


def case_a_root_from_before_the_sharding_is_noticed(stage):
    cluster = stage.sharded_cluster(sizes=(), flags=["--cluster-cross-slot", "refuse"])
    root = cluster.new_group(name="main")
    node = root.init(root.new_node())
    backup = os.path.join(stage.folder, "backup")
    node.retry("DBSIZE")
    node.tool("backup", backup)
    other = cluster.add_group().leader()
    expect("growing causes no warning", "serves all slots" not in node.log())

    lose_volume(node)
    node.tool("init", "--import", backup)
    node.start()
    wait_for("the log warns", lambda: "look for their group 'main'" in node.output())
    wait_for_status(node, "WARNING: Nodes of a sharded cluster")

    node.stop()
    node.flags = ["--cluster-initial-group", "main", "a1=" + node.peer_address,
                  "b", "b1=" + other.peer_address]
    node.launch()
    expect("the node does not start with a list of all groups", node.wait_for_exit() == 1
           and "cluster add-group main HOST:PORT --replacement" in node.output())
    lose_volume(node)
    node.tool("add-group", "main", other.peer_address, "--replacement")
    node.start().tool("replace-group", "main", "--accept-loss")
    cluster.settle()
    other.retry("SET", "key", "value")


def back_up_across_a_failover(stage, cluster, name, meanwhile):
    """A script holds the part of b back, and the stopped command cannot renew its hold."""
    folder, node = os.path.join(stage.folder, name), cluster.groups["b"].leader()
    os.mkdir(folder)
    with node.connect() as client:
        client.send(encode("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1]) while true do end", 1,
                           key_in(16383, 16383), "holding " + name))
        wait_for("the script runs", lambda: "holding " + name in node.log())
        command = stage.enter(subprocess.Popen(
            [stage.binary, "cluster", "backup", folder, *node.arguments()], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        stage.defer(command.kill)
        line = command.stdout.readline()
        expect("the root writes its part: " + line, "The part of the group a" in line)
        command.send_signal(signal.SIGSTOP)
        wait_for("the script is killed", lambda: node.command("SCRIPT", "KILL") == "OK")
    cluster.root.transfer(cluster.root.followers()[0])
    meanwhile()
    command.send_signal(signal.SIGCONT)
    return command.wait(PATIENCE_S), command.stdout.read()


def case_a_backup_notices_moves_after_a_failover(stage):
    cluster = stage.sharded_cluster(sizes=(2, 1), flags=PATIENT + [
        "--cluster-redirect", "moved", "--busy-reply-threshold", "600000",
        "--cluster-stall-timeout-ms", "600000"])
    if stage.full:
        status, output = back_up_across_a_failover(stage, cluster, "whole", lambda: None)
        expect("a failover alone does no harm: " + output, status == 0 and "is complete" in output)
    status, output = back_up_across_a_failover(
        stage, cluster, "torn", lambda: cluster.tool("move", "0-63", "b", "--wait"))
    expect("the backup fails if slots have moved: " + output,
           status == 1 and "has to be repeated, because slots may have moved" in output)
