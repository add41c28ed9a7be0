"""Backups of whole clusters, and the procedures of docs/cluster-restore.md."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from bootstrap_cases import lose_volume
from harness.aof_checker import run_aof_check
from harness.checks import PATIENCE_S, expect
from harness.groups import key_in, slot_of
from harness.nodes import TESTS, is_error, wait_for
from harness.resp import encode
from harness.server_process import ServerFailed, ServerProcess
from restore_cases import checker_of
from shard_operation_cases import KEYS, prints, refuses, restore
from shard_settings_cases import LIBRARY

HISTORY = ["--snapshot-keep", "3"]


def run_checker(node, *words, status=0):
    return run_aof_check(*words, status=status, program=checker_of(node)).stdout


def follow(stage, title, node, block=0, lines=None, values=()):
    """Runs the commands of a section on this node. Its group takes the place of b."""
    page = Path(TESTS, "..", "docs", "cluster-restore.md").read_text(encoding="utf-8")
    section = page.split("\n## %s\n" % title)[1].split("\n## ")[0]
    text = re.findall(r"```text\n(.*?)```", section, re.S)[block]
    text = re.sub(r"\bb\b", node.cluster.name, text).replace("/backups", stage.folder)
    values = dict(values, data=node.folder)
    for line in text.splitlines()[:lines]:
        program, *words = (values.get(w, w) for w in line.split() if not w.endswith(".conf"))
        if program == "aof-check":
            run_checker(node, *words)
        elif words:
            node.tool(*words[1:])
        else:
            node.start()


def write_all(cluster, value):
    for key in KEYS:
        cluster.nodes[0].retry("SET", key, value)


def expect_values(cluster, inside, slots=range(16384), outside=None):
    cluster.settle()
    node = cluster.nodes[-1]
    wanted = [inside if slot_of(key) in slots else outside for key in KEYS]
    found = [node.retry("GET", key) for key in KEYS]
    expect("the keys have the values %s, not %s" % (wanted, found), found == wanted)
    expect("there are no other keys", node.retry("DBSIZE") == len(KEYS) - wanted.count(None))


@contextlib.contextmanager
def locked_part(folder, group):
    """No backup can replace this part meanwhile, as if a server were running on it."""
    with open(Path(folder, group, "holdfast.lock"), "a", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def follow_common_procedures(stage, sizes, new_sizes):
    cluster = stage.sharded_cluster(sizes=sizes, flags=HISTORY)
    node = cluster.nodes[-1]
    write_all(cluster, "saved")
    node.retry("ACL", "SETUSER", "app", "on", ">secret", "+@all", "~*")
    node.retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % 1)
    follow(stage, "Making a backup", node)

    copy = stage.sharded_cluster(sizes=new_sizes)
    follow(stage, "Restoring everything", copy.nodes[0])
    expect_values(copy, b"saved")
    wait_for("the user is restored",
             lambda: copy.nodes[-1].command("AUTH", "app", "secret") == "OK")
    expect("the function is restored", copy.nodes[0].retry("FCALL", "answer", 0) == 1)

    write_all(cluster, "later")
    node.retry("SET", key_in(8192, 12287, "extra"), 1)
    node.retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % 2)
    follow(stage, "Restoring some slots", node)
    expect_values(cluster, b"saved", range(4096, 12288), b"later")
    expect("the newer function stays", cluster.nodes[0].retry("FCALL", "answer", 0) == 2)

    if len(sizes) > 1:
        node.tool("move", "0-2047", "b", "--wait")
        cluster.settle()
    write_all(cluster, "wanted")
    moment = time.time() + 0.01
    wait_for("the chosen time has passed", lambda: time.time() > moment + 0.05)
    node.retry("FLUSHALL")
    node.retry("SET", "after the mistake", 1)
    Path(stage.folder, "earlier").mkdir()
    for each in cluster.nodes:
        follow(stage, "Restoring an earlier time", each, values={"1798122600.249": "%.3f" % moment})
    follow(stage, "Restoring an earlier time", node, block=1)
    expect_values(cluster, b"wanted")

    node.kill()
    follow(stage, "Recovering a group from one node", node, lines=None if len(sizes) > 1 else 2)
    expect_values(cluster, b"wanted")


def case_restore_procedures_with_one_group(stage):
    follow_common_procedures(stage, (1,), (1, 1))


def case_restore_procedures_with_two_groups(stage):
    follow_common_procedures(stage, (1, 1), (1,))


def case_restore_procedures_for_a_lost_group(stage):
    cluster = stage.sharded_cluster()
    first, second = cluster.nodes
    write_all(cluster, "saved")
    follow(stage, "Making a backup", first)
    first.tool("drain", "b", "--wait")
    first.tool("move", "4096-16383", "b", "--wait")
    restore(second, Path(stage.folder, "monday"))
    prints(second, "--slots 4096-8191`", "replace-group", "b", "--for-import")
    cluster.settle()
    expect("the lost slots are closed",
           is_error(second.command("GET", key_in(4096, 8191)), "LOADING"))
    for option in "--dry-run", "--replace":
        refuses(first, "choose all", "import", Path(stage.folder, "monday"), "--slots", "4096-4159",
                option)
    first.tool("import", "--abort")
    expect_values(cluster, None, range(4096, 8192), b"saved")
    for lost, other, slots in (second, first, range(4096, 16384)), (first, second, range(4096)):
        write_all(cluster, "later")
        lose_volume(lost)
        follow(stage, "Replacing a lost group", lost, values={"10.0.0.1:16379": other.peer_address})
        expect_values(cluster, b"saved", slots, b"later")

    first.tool("move", "0-8191", "a", "--wait")
    write_all(cluster, "later")
    refuses(first, "not removed", "remove-group", "a", "--accept-loss")
    cluster.groups.pop("b").discard(second)
    follow(stage, "Going on without a lost group", first, values={"a": "b"})
    expect_values(cluster, b"saved", range(8192, 16384), b"later")
    follow(stage, "Making a backup", first)
    expect("the removed group's part is gone", not Path(stage.folder, "monday", "b").exists())


def case_the_root_and_another_group_are_lost(stage):
    cluster = stage.sharded_cluster(sizes=(1, 1, 1))
    root, other, survivor = cluster.nodes
    write_all(cluster, "saved")
    root.retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % 1)
    wait_for("the survivor has the function", lambda: survivor.command("FCALL", "answer", 0) == 1)
    root.tool("backup", Path(stage.folder, "backup"))
    write_all(cluster, "later")
    for node in root, other:
        lose_volume(node)
    for node in other, root:
        node.tool("add-group", node.cluster.name, survivor.peer_address, "--replacement")
        node.start()
    root.tool("replace-group", "b", "--for-import", "--at", other.peer_address)
    prints(root, "--slots 0-10943`", "replace-group", "a", "--for-import")
    root.tool("import", Path(stage.folder, "backup"), "--slots", "0-10943")
    root.tool("import", "--finish")
    expect_values(cluster, b"saved", range(10944), b"later")
    expect("the function is kept", other.retry("FCALL", "answer", 0) == 1)


def case_inherited_slots_have_no_outdated_keys(stage):
    """A pause keeps b from deleting the keys that have moved to c."""
    cluster = stage.sharded_cluster(sizes=(1, 1, 1))
    first, second, third = cluster.nodes
    key = key_in(8192, 8255)
    first.retry("SET", key, "outdated")
    first.tool("drain", "a", "--wait")
    second.retry("CLIENT", "PAUSE", 600000, "WRITE")
    first.tool("move", "8192-8255", "c", "--wait")
    cluster.groups.pop("c").discard(third)
    prints(first, "'b' gets the slots", "remove-group", "c", "--accept-loss")
    expect("the outdated key is not served", second.command("GET", key) != b"outdated")
    second.retry("CLIENT", "UNPAUSE")
    cluster.settle()
    expect("the slot is empty", second.retry("GET", key) is None)


def case_an_import_of_slots_leaves_the_others_alone(stage):
    cluster = stage.sharded_cluster(sizes=(1, 2))
    node = cluster.nodes[0]
    write_all(cluster, "flushed")
    node.retry("FLUSHALL")
    write_all(cluster, "saved")
    exports = [Path(stage.folder, name + ".aof") for name in cluster.groups]
    for group, path in zip(cluster.groups.values(), exports):
        run_checker(node, "--export", path, group.leader().folder)
    write_all(cluster, "later")
    for group in cluster.groups.values():
        group.leader().retry("DEBUG", "SPILL")
    chosen = ("import", *exports, "--slots", "4096-12287")
    refuses(node, "are not empty", *chosen)
    refuses(node, "no users", "import", *exports, "--replace", "--with-settings")
    node.tool(*chosen, "--replace", "--dry-run")
    expect_values(cluster, b"later")
    node.tool(*chosen, "--replace")
    node.kill()
    cluster.settle()
    for each in cluster.nodes:
        for key in key_in(0, 4095), key_in(12288, 16383):
            expect("other slots are served", each.retry("MSET", key, "later") == "OK")
        for command in ("GET", key_in(4096, 8191)), ("DEL", key_in(8192, 12287)), ("FLUSHALL",):
            wait_for("%s is refused" % command[0],
                     lambda: is_error(each.command(*command), "LOADING"))
    node.tool("import", "--abort")
    expect_values(cluster, None, range(4096, 12288), b"later")
    node.tool(*chosen)
    node.tool("import", "--finish")
    expect_values(cluster, b"saved", range(4096, 12288), b"later")
    cluster.groups["b"].expect_equal_digests()
    expect("no temporary store is left", not list(Path(node.folder).glob("import-*")))


def case_a_backup_is_one_unit(stage):
    cluster = stage.sharded_cluster()
    node = cluster.nodes[0]
    folder, old = Path(stage.folder, "backup"), Path(stage.folder, "old")

    def backup_id(path):
        return json.loads(run_checker(node, "--json", path))["backup_id"]

    def expect_import(value, *words):
        node.tool("import", *words, "--replace")
        node.tool("import", "--finish")
        expect_values(cluster, value)

    node.retry("FUNCTION", "LOAD", "REPLACE", LIBRARY % 1)
    write_all(cluster, "old")
    node.tool("backup", folder)
    shutil.copytree(folder, old)
    write_all(cluster, "new")
    with locked_part(folder, "b"):
        refuses(node, "incomplete", "backup", folder)
    expect("a failed backup leaves the earlier one", backup_id(folder) == backup_id(old))
    expect("INFO shows the failure", node.server_info()["backup_last_status"] == "err")
    for table in folder.glob("b/*/*/*.sst"):
        table.write_bytes(b"damage" + table.read_bytes()[6:])
    run_checker(node, folder, status=1)
    selection = ("--match", "*", "--export", Path(stage.folder, "keys.resp"), folder)
    run_checker(node, *selection, status=1)
    node.tool("backup", folder)
    expect("a selection needs no full check", "partly verified" in run_checker(node, *selection))
    for option, name in ("--export", "all.aof"), ("--export-rdb", "all.rdb"):
        run_checker(node, option, Path(stage.folder, name), folder)
        expect_import(b"new", Path(stage.folder, name))
        expect("the export has the function", node.retry("FCALL", "answer", 0) == 1)
    refuses(node, "different backups", "import", folder / "a", old / "b", "--replace")

    # A command that is killed after its commit leaves some of the new parts in the staging folder.
    torn = shutil.copytree(old, Path(stage.folder, "torn"))
    shutil.copytree(folder, torn / "@new")
    (torn / "a").rename(torn / "@new" / "a@old")
    (torn / "@new" / "a").rename(torn / "a")
    expect("the committed backup counts", backup_id(torn) == backup_id(folder))
    with locked_part(torn, "a"):
        refuses(node, "incomplete", "backup", torn)
    expect("the next command puts it in place",
           backup_id(torn) == backup_id(folder) and not (torn / "@new").exists())

    shutil.rmtree(folder / "b")
    expect("a missing part is named", "8192-16383" in run_checker(node, folder, status=1))
    refuses(node, "no part", "import", folder, "--replace")
    expect_import(b"new", folder, "--group", "a")
    for path in list(old.rglob("@*")):  # Version 0.4.0 wrote none of these files.
        path.unlink()
    run_checker(node, old)
    expect_import(b"old", old)


def case_an_earlier_transaction_cannot_change_imported_slots(stage):
    cluster = stage.sharded_cluster(sizes=(1,))
    node = cluster.nodes[0]
    write_all(cluster, "saved")
    node.tool("backup", Path(stage.folder, "backup"))
    plain, swapping = (stage.enter(node.connect()) for _ in range(2))
    for client in plain, swapping:
        client.must("MULTI")
        client.must("MSET", key_in(8192, 16383), "saved")
    swapping.must("SWAPDB", 0, 1)
    node.tool("import", Path(stage.folder, "backup"), "--slots", "0-8191", "--replace")
    expect("a transaction on another slot runs", plain.command("EXEC") == ["OK"])
    expect("one with SWAPDB is refused", is_error(swapping.command("EXEC")))
    node.tool("import", "--finish")
    expect_values(cluster, b"saved")


def case_the_files_of_one_log_are_not_imported_separately(stage):
    node = stage.sharded_cluster(sizes=(1,)).nodes[0]
    base, rest = (Path(stage.folder, "appendonly.aof.1.%s.aof" % kind) for kind in ("base", "incr"))
    base.write_bytes(encode("SET", "deleted", 1))
    rest.write_bytes(encode("DEL", "deleted"))
    refuses(node, "aof-check --export", "import", base, rest)


def case_a_backup_checks_its_folder(stage):
    node, other = stage.sharded_cluster().nodes
    folder, elsewhere = Path(stage.folder, "backup"), Path(stage.folder, "elsewhere")
    node.tool("backup", folder)
    expect("other users cannot read a part", (folder / "a").stat().st_mode & 0o007 == 0)
    refuses(node, "is a part of a backup", "backup", folder / "a")
    refuses(node, "data directory", "backup", Path(other.folder, "backup"))
    (folder / "b").rename(elsewhere)
    (folder / "b").symlink_to(elsewhere)
    refuses(node, "is a link", "backup", folder)
    run_checker(node, folder)
    (folder / "b").unlink()
    next(folder.glob("a/*/*.manifest")).write_bytes(b"damage")
    refuses(node, "move %s away" % (folder / "a"), "backup", folder)
    shutil.rmtree(folder / "a")
    node.tool("backup", folder)
    run_checker(node, folder)


def case_an_older_unsharded_backup_is_not_used_by_mistake(stage):
    folder, export = Path(stage.folder, "backup"), Path(stage.folder, "all.rdb")

    def imported_values(path):
        with ServerProcess(stage.binary, ["--import", path]) as server, server.connect() as client:
            return set(client.must("MGET", *KEYS))

    def follow_advice():
        with ServerProcess(stage.binary, ["--import", folder], start=False) as server:
            with contextlib.suppress(ServerFailed):
                server.start()
            said = server.output()
            expect("the import is refused: " + said,
                   not server.alive() and "aof-check --export-rdb FILE %s" % folder in said)
        older = re.search(r"instead, import (\S+\.manifest)", said)[1]
        expect("the older backup can be chosen", imported_values(older) == {b"old"})
        run_checker(node, "--export-rdb", export, folder)
        expect("the export has the newer backup", imported_values(export) == {b"new"})
        export.unlink()
        node.tool("import", folder, "--replace")
        node.tool("import", "--finish")
        expect_values(cluster, b"new")

    for sizes, value in ((1,), "old"), ((1, 1), "new"):
        cluster = stage.sharded_cluster(sizes=sizes)
        node = cluster.nodes[0]
        write_all(cluster, value)
        node.tool("backup", folder)
    follow_advice()
    for part in folder / "a", folder / "a" / "appendonlydir":
        run_checker(node, part)
        expect("a single part can be imported", b"new" in imported_values(part))
    staging = folder / "@new"  # A command that is killed after its commit leaves the parts here.
    staging.mkdir()
    for name in "a", "b", "@manifest":
        (folder / name).rename(staging / name)
    follow_advice()
    node.tool("backup", folder)
    for path in list(folder.rglob("@*")):  # Version 0.4.0 wrote none of these files.
        path.unlink()
    follow_advice()


def case_the_help_of_each_verb_begins_with_examples(stage):
    def help_of(*words):
        return subprocess.check_output([stage.binary, "cluster", *words, "--help"], text=True)
    verbs = set(re.findall(r"^  ([a-z][a-z-]+) ", help_of(), re.M))
    expect("the help lists the verbs", {"init", "import"} < verbs)
    for verb in verbs:
        text = help_of(verb)
        expect("the help of %s has an example and a description: %s" % (verb, text),
               " cluster %s " % verb in text.splitlines()[2] and "\n  %s " % verb in text)
        expect("the help of %s describes no other verb: %s" % (verb, text),
               set(re.findall(r"^  ([a-z][a-z-]+) ", text, re.M)) == {verb})
    for verb in "rebalance", "drain", "move":
        options = set(re.findall(r"^    (--[a-z-]+)", help_of(verb), re.M)) - {"--weight"}
        expect("%s has the options %s" % (verb, options),
               options == {"--force", "--wait", "--dry-run"})


def case_a_wrong_id_is_not_taken_for_a_file(stage):
    with tempfile.TemporaryDirectory() as folder:
        def error_of(*words):
            return subprocess.run([os.path.abspath(stage.binary), "cluster", *words], cwd=folder,
                                  text=True, capture_output=True, timeout=PATIENCE_S).stderr
        Path(folder, "a1").write_text("no-such-parameter 1\n")
        for words in ["47ae0aec"], ["47ae0aec", "a1"], ["node2"], ["10.0.0.2:16379", "a1"]:
            for verb in "transfer", "remove":
                error = error_of(verb, *words)
                expect("%s %s explains IDs: %s" % (verb, words, error), "first 16 digits" in error)
        expect("an existing file is read", "no-such-parameter" in error_of("transfer", "a1"))
        expect("a missing file is named", "cannot open a2.conf" in error_of("transfer", "a2.conf"))
