#!/usr/bin/env python3
"""Carries JSON documents and Bloom filters through every kind of file and copy.

It also checks what keeps them from programs that lack them: the features of a checkpoint, and the
refusal of replicas.
"""

import glob
import os
import subprocess
import sys

from harness.aof_checker import run_aof_check
from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import attempt, catch_up, follow, info, peer, run
from harness.resp import encode
from harness.server_process import REDIS_SERVER, ServerProcess, logged
from harness.typed_keys import CAPACITIES, DOCUMENTS, create_keys, describe_key, expect_keys

DEBUG = ["--enable-debug-command", "yes"]
TIER = logged("no", DEBUG)
NO_TIER = TIER + ["--eviction-action", "drop"]
HIDING_MODULE = """#!lua name=own
redis.register_command{name = 'json.get', arity = 2, flags = {'readonly'}, keys = {1},
                       callback = function(args) return 'own ' .. args[1] end}
redis.register_command{name = 'bf.add', arity = 3, flags = {'write'}, keys = {1},
                       callback = function(args) return redis.call('SADD', args[1], args[2]) end}
"""


def check_files(*arguments, status=0):
    return run_aof_check(*arguments, status=status, stderr=subprocess.STDOUT).stdout


def expect_import(binary, path, digests):
    with ServerProcess(binary, DEBUG + ["--import", path]) as server:
        expect("the import of %s has the same digests" % path,
               expect_keys(server, "after the import of " + path) == digests)


def save(server):
    eventually("a snapshot is taken", lambda: attempt(server, "SAVE") == "OK", PATIENCE_S)


def listed_features(server):
    """Takes a snapshot, and returns the types that its metadata names."""
    save(server)
    newest = max(glob.glob(os.path.join(server.folder, "**", "HOLDFAST"), recursive=True),
                 key=lambda path: (len(path), path))
    with open(newest, "rb") as metadata:
        content = metadata.read()
    names, at = [], 13
    for _ in range(content[12]):
        names.append(content[at + 1:at + 1 + content[at]].decode())
        at += 1 + content[at]
    expect("documents may have indexes", ("json-index" in names) == ("json" in names))
    expect("indexes may have keys", ("json-hash-keys" in names) == ("json" in names))
    return [name for name in names if name in ("bloom", "json")]


def case_generic_commands(binary, _folder):
    with ServerProcess(binary, TIER) as server, server.connect(timeout_s=PATIENCE_S) as client:
        create_keys(server)
        digests, whole = expect_keys(server, "at first"), client.must("DEBUG", "DIGEST")
        expect("the digests differ", len(set(digests)) == len(digests))
        for name in [*DOCUMENTS, *CAPACITIES]:
            client.must("DEBUG", "SPILL")
            facts = describe_key(client, name)
            payload = client.must("DUMP", name)
            client.must("DEBUG", "SPILL")
            client.must("COPY", name, "copy")
            client.must("DEBUG", "SPILL")
            client.must("RENAME", "copy", name)
            expect("%s moves" % name, client.must("MOVE", name, 1) == 1)
            client.must("RESTORE", name, max(facts[1], 0), payload, "ABSTTL")
            expect("%s is restored" % name, describe_key(client, name) == facts)
            client.must("SELECT", 1)
            expect("%s is copied, renamed and moved" % name, describe_key(client, name) == facts)
            client.must("DEL", name)
            client.must("SELECT", 0)
            expect("its encoding is raw", client.must("OBJECT", "ENCODING", name) == b"raw")
            expect("it takes memory", client.must("MEMORY", "USAGE", name) > 0)
            expect("it has a length", "serializedlength:%d " % (len(payload) - 11)
                   in client.must("DEBUG", "OBJECT", name))
            for command in (("GET", name), ("LLEN", name), ("SETBIT", name, 1, 1), ("SORT", name)):
                expect("%s is refused" % (command,),
                       client.command(*command).startswith("WRONGTYPE"))
        client.must("DEBUG", "SPILL")
        expect("cold keys have the same digest", client.must("DEBUG", "DIGEST") == whole)
        for kind, names in (("ReJSON-RL", DOCUMENTS), ("mbbloom--", CAPACITIES)):
            found = client.must("SCAN", 0, "TYPE", kind, "COUNT", 1000)[1]
            expect("SCAN finds %s" % kind, sorted(found) == sorted(map(str.encode, names)))
        server.kill()
        expect("the log has all of it", run(server.start(), "DEBUG", "DIGEST") == whole)


def case_checkpoints_backups_and_exports(binary, folder):
    backup, log, rdb, image = (os.path.join(folder, name) for name in ("b", "aof", "rdb", "image"))
    with ServerProcess(binary, TIER) as server:
        create_keys(server)
        digests = expect_keys(server, "at first")
        run(server, "BACKUP", "TO", backup)
        subprocess.run(["redis-cli", *server.tool_flags(), "--rdb", image], check=True,
                       capture_output=True, timeout=PATIENCE_S)
        run(server, "DEBUG", "RELOAD")
        expect("a reload keeps them", expect_keys(server, "after a reload") == digests)
        server.terminate()
        statistics = check_files("--stats", server.folder)
        expect("aof-check names the types: " + statistics,
               "ReJSON-RL" in statistics and "MBbloom--" in statistics)
        check_files("--export", log, server.folder)
        check_files("--export-rdb", rdb, server.folder)
    for path in (backup, log, rdb, image):
        expect_import(binary, path, digests)


def case_log_without_a_tier(binary, folder):
    rdb = os.path.join(folder, "dump.rdb")
    with ServerProcess(binary, NO_TIER) as server:
        create_keys(server)
        digests = expect_keys(server, "at first")
        with server.connect(timeout_s=PATIENCE_S) as client:
            client.must("BGREWRITEAOF")
        eventually("the log is rewritten", lambda: (
            info(server, "persistence")["aof_rewrites"] != "0"
            and info(server, "persistence")["aof_rewrite_in_progress"] == "0"), PATIENCE_S)
        run(server, "JSON.SET", "last", "$", "1")
        server.terminate()
        newest = max(glob.glob(os.path.join(server.folder, "**", "*.incr.aof"), recursive=True))
        with open(newest, "ab") as file:
            file.write(b"*4\r\n$8\r\nJSON.SET\r\n$4\r\nto")
        check_files("--fix", "--yes", server.folder)
        check_files("--export-rdb", rdb, server.folder)
        expect("the rewritten log has them",
               expect_keys(server.start(), "after a rewrite") == digests)
        expect("the last write is there", run(server, "JSON.GET", "last") == b"1")
    expect_import(binary, rdb, digests)


def case_features_follow_the_keys(binary, _folder):
    with ServerProcess(binary, TIER) as server:
        run(server, "DEBUG", "POPULATE", 300)
        expect("plain data needs neither", listed_features(server) == [])
        for number in range(8):
            run(server, "JSON.SET", "j%d" % number, "$", "1")
        expect("a document is named", listed_features(server) == ["json"])
        run(server, "BF.ADD", "filter", "x")
        run(server, "MOVE", "filter", 5)
        expect("both are named", listed_features(server) == ["bloom", "json"])
        server.kill()
        server.start()
        run(server, "SWAPDB", 5, 6)
        for number in range(8):
            expect("cold keys count", listed_features(server) == ["bloom", "json"])
            run(server, "SET", "j%d" % number, "overwritten without a look")
        expect("the last document is gone", listed_features(server) == ["bloom"])
        run(server, "JSON.SET", "brief", "$", "1")
        run(server, "DEBUG", "SPILL")
        run(server, "DEL", "brief")
        expect("a deleted key does not count", listed_features(server) == ["bloom"])
        run(server, "FLUSHALL")
        expect("flushed keys do not count", listed_features(server) == [])


def case_long_search_is_not_repeated_at_once(binary, _folder):
    no_own_snapshots = ["--auto-aof-rewrite-percentage", "0", "--max-replay-time", "0"]
    with ServerProcess(binary, TIER + no_own_snapshots) as server:
        run(server, "DEBUG", "POPULATE", 70000)
        found = []
        for _ in range(2):
            run(server, "JSON.SET", "brief", "$", "1")
            run(server, "DEBUG", "SPILL")
            run(server, "DEL", "brief")
            found.append(listed_features(server))
        found.append(listed_features(server))
        expect("the second snapshot makes no search: %s" % found, found == [[], ["json"], []])


def case_log_changes_keys_of_the_checkpoint(binary, folder):
    """aof-check tries each logged command without the data, where it fails."""
    log, rdb = os.path.join(folder, "aof"), os.path.join(folder, "rdb")
    with ServerProcess(binary, TIER) as server:
        run(server, "JSON.SET", "j", "$", '{"n":1,"s":"a","list":[1,2,3],"o":{},"gone":1}')
        run(server, "BF.RESERVE", "f", 0.01, 100)
        save(server)
        with server.connect(timeout_s=PATIENCE_S) as client:
            for command in (
                    ("JSON.NUMINCRBY", "j", "$.n", 1), ("JSON.STRAPPEND", "j", "$.s", '"b"'),
                    ("JSON.ARRAPPEND", "j", "$.list", 4), ("JSON.ARRINSERT", "j", "$.list", 1, 5),
                    ("JSON.ARRPOP", "j", "$.list", 0), ("JSON.ARRTRIM", "j", "$.list", 1, 2),
                    ("JSON.MERGE", "j", "$.o", '{"a":1}'), ("JSON.DEL", "j", "$.gone"),
                    ("BF.LOADCHUNK", "f", 9, "12345678"), ("BF.ADD", "f", "x"),
                    ("SELECT", 1), ("BF.RESERVE", "f", 0.1, 5), ("JSON.SET", "j", "$", "[]"),
                    ("SELECT", 0), ("JSON.SET", "j", "$.n", 7), ("JSON.CLEAR", "j", "$.list")):
                client.must(*command)
        digest = run(server, "DEBUG", "DIGEST")
        server.kill()
        check_files(server.folder)
        check_files("--fix", "--yes", server.folder)
        check_files("--export", log, server.folder)
        check_files("--export-rdb", rdb, server.folder)
        expect("the repair has removed nothing", run(server.start(), "DEBUG", "DIGEST") == digest)
    for path in (log, rdb):
        with ServerProcess(binary, DEBUG + ["--import", path]) as server:
            expect("%s has all changes" % path, run(server, "DEBUG", "DIGEST") == digest)


def case_replay_skips_what_does_not_fit_the_data(binary, folder):
    def write_log(*commands):
        with open(path, "wb") as file:
            file.write(b"".join(encode(*command) for command in commands))

    path = os.path.join(folder, "appendonly.aof")
    with ServerProcess(binary) as server:
        run(server, "BF.RESERVE", "f", 0.01, 10)
        header = run(server, "BF.SCANDUMP", "f", 0)[1]
    fitting = [("JSON.SET", "j", "$", '{"list":[],"n":9223372036854775807,"x":1e308}'),
               ("BF.LOADCHUNK", "f", 1, header)]
    misfits = [("JSON.SET", "absent", "$.a", 1), ("JSON.ARRAPPEND", "absent", "$", 1),
               ("JSON.SET", "f", "$", 1), ("JSON.SET", "j", "$..absent", 1),
               ("JSON.SET", "j", "$.list[0]", 1), ("JSON.ARRINSERT", "j", "$.list", 5, 1),
               ("JSON.ARRAPPEND", "j", ".absent", 1), ("JSON.NUMINCRBY", "j", "$.n", 1),
               ("JSON.NUMMULTBY", "j", "$.x", 10),
               ("JSON.ARRAPPEND", "j", "$.list", "[" * 127 + "]" * 127),
               ("BF.RESERVE", "f", 0.01, 10), ("BF.LOADCHUNK", "f", 1, header),
               ("BF.LOADCHUNK", "absent", 2, "x"), ("BF.LOADCHUNK", "f", 9999, "x"),
               ("BF.LOADCHUNK", "f", 101, "x" * 100), ("BF.ADD", "j", "x")]
    write_log(*fitting, *misfits, ("SET", "last", 1))
    check_files(path)
    with ServerProcess(binary, ["--import", path]) as server:
        expect("the replay has reached the end", run(server, "GET", "last") == b"1")
        expect("it has skipped each of them",
               "%d commands in the log failed" % len(misfits) in server.output(1 << 20))
    write_log(("BF.LOADCHUNK", "f", 1, "an unknown header"))
    expect("an invalid command is still reported", "bad data" in check_files(path, status=1))


def case_export_refuses_paged_filters(binary, folder):
    rdb = os.path.join(folder, "dump.rdb")
    with ServerProcess(binary, TIER) as server:
        run(server, "BF.RESERVE", "paged", 0.01, 10000, "PAGED")
        for place in ("the log", "the checkpoint"):
            server.kill()
            said = check_files("--export-rdb", rdb, server.folder, status=2)
            expect("a filter in %s is named: %s" % (place, said),
                   "PAGED" in said and not os.listdir(folder))
            save(server.start())
        run(server, "DEL", "paged")
        server.kill()
        check_files("--export-rdb", rdb, server.folder)


def case_holdfast_replica(binary, _folder):
    with ServerProcess(binary, TIER) as primary, ServerProcess(binary, DEBUG) as replica:
        create_keys(primary)
        run(primary, "BF.RESERVE", "paged", 0.01, 10000, "PAGED")
        follow(replica, primary)
        create_keys(primary, "later:")
        run(primary, "RESTORE", "restored", 0, run(primary, "DUMP", "paged"))
        catch_up(primary, replica)
        expect("the replica has the same data",
               run(replica, "DEBUG", "DIGEST") == run(primary, "DEBUG", "DIGEST"))
        expect_keys(replica, "on the replica")
        expect("it was never cut off", info(primary, "stats")["sync_full"] == "1")


def case_replica_without_the_modules(binary, _folder):
    paged, allowed = ("BF.RESERVE", "k", 0.01, 10000, "PAGED"), ["--repl-module-types", "yes"]
    with ServerProcess(binary) as server:
        run(server, *paged)
        payload = run(server, "DUMP", "k")
    for flags, command, cause in (([], ("JSON.SET", "k", "$", "1"), "repl-module-types"),
                                  (allowed, paged, "PAGED"),
                                  (allowed, ("RESTORE", "k", 0, payload), "PAGED")):
        with ServerProcess(binary, flags) as primary, peer(REDIS_SERVER) as replica:
            run(primary, "SET", "kept", 1)
            follow(replica, primary)
            run(primary, *command)
            eventually("it is told why", lambda: cause in replica.output(), PATIENCE_S)
            expect("the link is down", info(replica)["master_link_status"] == "down")
            expect("it has kept its data", run(replica, "KEYS", "*") == [b"kept"])


def case_redis_8_is_not_taken_to_have_the_modules(binary, _folder):
    with ServerProcess(binary) as primary, primary.connect() as replica:
        run(primary, "JSON.SET", "k", "$", "1")
        replica.must("REPLCONF", "capa", "rdb-channel-repl")  # Only Redis 8 offers this.
        replica.send(encode("PSYNC", "?", -1))
        eventually("it is refused", lambda: "repl-module-types" in primary.output(), PATIENCE_S)


def case_added_commands_keep_their_names(binary, folder):
    module = os.path.join(folder, "own.lua")
    with open(module, "w", encoding="ascii") as file:
        file.write(HIDING_MODULE)
    with ServerProcess(binary, TIER + ["--enable-module-command", "yes"]) as server:
        run(server, "JSON.SET", "document", "$", "[1]")
        run(server, "BF.ADD", "filter", "first")
        run(server, "BF.ADD", "filter", "second")
        count = run(server, "COMMAND", "COUNT")
        server.kill()
        server.flags += ["--loadmodule", module, "--user", "u", "on", "nopass", "~*", "+@json"]
        server.start()
        expect("the log warns", "'bf.add' hides the built-in" in server.output(1 << 20))
        expect("the replay used the built-in", run(server, "BF.EXISTS", "filter", "second") == 1)
        expect("clients get the added one", run(server, "JSON.GET", "k") == b"own k")
        expect("so do scripts",
               run(server, "EVAL", "return redis.call('bf.add', 's', 'x')", 0) == 1
               and run(server, "TYPE", "s") == "set")
        expect("no name is listed twice", run(server, "COMMAND", "COUNT") == count)
        with server.connect() as user:
            user.must("AUTH", "u", "any")
            expect("the added command is not in the category",
                   user.command("JSON.GET", "document").startswith("NOPERM"))
            run(server, "MODULE", "UNLOAD", "own")
            expect("the built-in is back", user.must("JSON.GET", "document") == b"[1]")
        expect("it is listed again", run(server, "COMMAND", "COUNT") == count)


def case_modules_are_named(binary, _folder):
    with ServerProcess(binary) as server:
        names = [module[1] for module in run(server, "MODULE", "LIST")]
        expect("both are listed: %s" % names, names == [b"ReJSON", b"bf"])
        expect("INFO has them", b"module:name=ReJSON,ver=" in run(server, "INFO", "modules"))
        for name in ("FT.SEARCH", "ts.add", "CF.ADD", "CMS.QUERY", "TOPK.ADD", "TDIGEST.ADD"):
            reply = attempt(server, name, "k")
            expect("%s is explained: %s" % (name, reply),
                   reply.startswith("ERR unknown command '%s': Holdfast does not have " % name))
        for value in ("0", "1", "nan", "0.1x", ""):
            reply = attempt(server, "CONFIG", "SET", "bf-error-rate", value)
            expect("the error rate %r is refused" % value, "above 0 and below 1" in reply)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
