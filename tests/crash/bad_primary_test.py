#!/usr/bin/env python3
"""A replica of a primary that sends cut, damaged or endless data, and one that is killed in a load.

The replica must name the cause in INFO. After a bad RDB file it has the data that it had before,
and after a bad stream everything up to the last whole transaction.

A replica that is killed while it loads must serve no partial data.
"""

import os
import sys

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import attempt, await_error, await_link, follow, info, peer, run
from harness.resp import encode
from harness.scripted_primary import HANG, ScriptedPrimary
from harness.server_process import REDIS_SERVER, ServerProcess, logged

STREAM_ID = b"a" * 40
FULL = b"+FULLRESYNC " + STREAM_ID + b" 100\r\n"
MARK = b"m" * 40
SILENT = "silent for 1 seconds"
MANY_KEYS = 250_000  # They take several times the `max-disk` that holds their load up.


def rdb_of(*commands, flags=()):
    with peer(REDIS_SERVER, *flags) as source, source.connect() as client:
        for command in [*commands, ["SAVE"]]:
            client.must(*command)
        with open(os.path.join(source.folder, "dump.rdb"), "rb") as file:
            return file.read()


def with_length(rdb):
    return FULL + b"$%d\r\n" % len(rdb) + rdb


def endless(start, piece):
    yield start
    while True:
        yield piece


def await_logged(replica, text):
    """A retry soon replaces the error in INFO, so a passing one is looked for in the log."""
    eventually("the log says %r" % text, lambda: text in replica.output(1 << 16))


def await_cause(replica, cause, has_received):
    """The timeout is short only after the replica has got the script. Otherwise, a busy machine
    could make the primary look silent at an earlier point. `has_received` gets INFO's fields."""
    if cause == SILENT:
        eventually("the replica receives the script", lambda: has_received(info(replica)))
        run(replica, "CONFIG", "SET", "repl-timeout", 1)
    await_logged(replica, cause)
    run(replica, "CONFIG", "SET", "repl-timeout", PATIENCE_S)


def has_part_of_rdb(fields):
    return int(fields.get("master_sync_read_bytes", 0)) > 0


def case_bad_rdb_leaves_the_data(binary, _folder):
    good = rdb_of(["SET", "new", "n" * 30], ["RPUSH", "list", *range(500)])
    flipped = good.replace(b"new", b"mew")
    far = rdb_of(["SELECT", 20], ["SET", "k", "v"], flags=["--databases", 32])
    unchecked = rdb_of(
        ["FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"],
        flags=["--rdbchecksum", "no", "--rdbcompression", "no"])
    scripts = (
        ([with_length(good)[:-20]], "was not received: the connection was closed"),
        ([with_length(good[:-20])], "was rejected, and the data is unchanged"),
        ([with_length(flipped)], "checksum"),
        ([with_length(good + b"more")], "other bytes follow its end"),
        ([with_length(b"<html>" + good)], "does not begin like an RDB file"),
        ([with_length(far)], "database 20, so raise 'databases'"),
        ([with_length(unchecked.replace(b"function() end", b"function() ((("))], "cannot apply"),
        ([FULL + b"$EOF:" + MARK + b"\r\n" + good + MARK[:-1]], "was not received"),
        ([with_length(good)[:-20], HANG], SILENT),
        ([FULL + b"$99999999999999999\r\n", HANG], "repl-spool-limit"),
        (endless(FULL + b"$EOF:" + MARK + b"\r\nREDIS0010", b"\0" * 65536), "repl-spool-limit"),
        (endless(FULL, b"x" * 4096), "a reply does not end"),
        ([b"+FULLRESYNC short 1\r\n"], "answered PSYNC with '+FULLRESYNC short 1'"),
        ([b"+CONTINUE\r\n"], "answered PSYNC with '+CONTINUE'"),
        ([b"-ERR a\rline\x1b\r\n"], r"-ERR a\x0dline\x1b"),
    )
    flags = logged("everysec", ["--repl-timeout", PATIENCE_S, "--repl-spool-limit", "8mb"])
    with ServerProcess(binary, flags) as replica:
        run(replica, "SET", "old", "o")
        for script, cause in scripts:
            replica.log_start = os.path.getsize(replica.log_path)
            with ScriptedPrimary(script) as primary:
                run(replica, "REPLICAOF", "127.0.0.1", primary.port)
                await_cause(replica, cause, has_part_of_rdb)
                expect("after %r the old data is there" % cause,
                       run(replica, "KEYS", "*") == [b"old"])
                run(replica, "REPLICAOF", "NO", "ONE")
        expect("no file is left",
               not [name for name in os.listdir(replica.folder) if "temp" in name])
        replica.kill()
        expect("the log has it too", run(replica.start(), "KEYS", "*") == [b"old"])


WHOLE = (encode("SET", "a", 1) + encode("MULTI") + encode("INCR", "a") + encode("SET", "b", 1) +
         encode("EXEC"))
OPEN = encode("MULTI") + encode("INCR", "a")


def has_whole_transaction(fields):
    return (fields["master_link_status"] == "up"
            and fields["slave_repl_offset"] == str(100 + len(WHOLE)))


def case_bad_stream_ends_at_a_whole_transaction(binary, _folder):
    start = with_length(rdb_of()) + WHOLE
    never = encode("INCR", "a")
    scripts = (
        ([start + OPEN], "the connection was closed", False),
        ([start + OPEN + b"*2\r\n$4\r\nINCR\r\n$1\r", HANG], SILENT, False),
        ([start + b"garbage\r\n" + never], "damaged at offset %d" % (101 + len(WHOLE)), False),
        ([start + OPEN + b"*2\r\n$-5\r\n" + never], "damaged", False),
        ([start + encode("EXEC") + never], "EXEC without MULTI", False),
        ([start + OPEN + encode("TS.ADD", "t", 1, 1) + encode("EXEC") + never],
         "'TS.ADD': the command is unknown", True),
        ([start + encode("SET", "a", 5, "NEWER") + never], "'SET': ERR syntax error", True),
        ([start + encode("EVAL", "return 1", 0) + never], "'EVAL': only the effects", True),
        ([start + encode("CONFIG", "SET", "port", 1) + never], "does not belong", True),
        ([start + encode("SELECT", 99) + never], "raise 'databases'", True),
        ([start + b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$99999999999\r\n", HANG], SILENT, False),
    )
    flags = logged("everysec", ["--repl-timeout", PATIENCE_S])
    with ServerProcess(binary, flags) as replica:
        for script, cause, stops in scripts:
            replica.log_start = os.path.getsize(replica.log_path)
            with ScriptedPrimary(script) as primary:
                run(replica, "REPLICAOF", "127.0.0.1", primary.port)
                await_cause(replica, cause, has_whole_transaction)
                if stops:
                    expect("it has stopped",
                           await_error(replica, cause)["master_link_state"] == "stopped")
                else:
                    eventually("it tries again", lambda: len(primary.requests) > 1)
                    expect("it resumes after the whole transaction: %s" % primary.requests,
                           primary.requests[1] == [STREAM_ID, b"%d" % (101 + len(WHOLE))])
                expect("after %r" % cause, run(replica, "MGET", "a", "b") == [b"2", b"1"])
                run(replica, "REPLICAOF", "NO", "ONE")
        replica.kill()
        expect("the log agrees", run(replica.start(), "MGET", "a", "b") == [b"2", b"1"])


def case_only_unsupported_types_are_skipped(binary, _folder):
    stream = (encode("SET", "a", 1) + encode("TS.ADD", "t", 1, 1) + encode("INCR", "a")
              + encode("NEWER", "a") + encode("INCR", "a"))
    with ServerProcess(binary, ["--skip-unsupported-types", "yes"]) as replica, \
            ScriptedPrimary([with_length(rdb_of()) + stream, HANG]) as primary:
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        await_error(replica, "'NEWER': the command is unknown")
        await_logged(replica, "The key 't' of database 0 has an unsupported type")
        expect("it has stopped at the unknown command", run(replica, "GET", "a") == b"2")


def case_stopped_link_is_synchronized_anew(binary, _folder):
    first = [with_length(rdb_of()) + encode("TS.ADD", "t", 1, 1), HANG]
    second = [with_length(rdb_of(["SET", "k", "v"])), HANG]
    with ServerProcess(binary) as replica, ScriptedPrimary(first, second) as primary:
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        await_error(replica, "TS.ADD")
        follow(replica, primary)
        expect("both asked for everything", primary.requests == [[b"?", b"-1"]] * 2)
        expect("the data came", run(replica, "GET", "k") == b"v")


def case_stream_comes_byte_by_byte(binary, _folder):
    whole = b"\n\n" + FULL + b"\n$EOF:" + MARK + b"\r\n" + rdb_of(["SET", "k", "v"]) + MARK
    resumed = b"+CONTINUE\r\n\n" + WHOLE
    scripts = ([bytes([byte]) for byte in whole], [*(bytes([byte]) for byte in resumed), HANG])
    with ServerProcess(binary) as replica, ScriptedPrimary(*scripts) as primary:
        run(replica, "REPLICAOF", "127.0.0.1", primary.port)
        eventually("all is applied",
                   lambda: info(replica)["slave_repl_offset"] == str(101 + len(WHOLE)))
        expect("the data", run(replica, "MGET", "k", "a", "b") == [b"v", b"2", b"1"])


def kill_during_load(replica, primary):
    """`max-disk` holds the load up in its middle, so the kill does not depend on timing."""
    run(replica, "CONFIG", "SET", "max-disk", "2mb")
    run(replica, "REPLICAOF", "127.0.0.1", primary.port)
    fields = await_error(replica, "MAXDISK", PATIENCE_S)
    expect("it is loading: %s" % fields, fields["master_link_state"] == "loading")
    expect("clients get no half data", attempt(replica, "DBSIZE").startswith("LOADING"))
    replica.kill()
    os.unlink(os.path.join(replica.folder, "full-sync.rdb"))  # It would complete the data.
    replica.launch()
    eventually("it starts", lambda: "Ready to accept" in replica.output(), PATIENCE_S)
    expect("the log explains", "REPLICAOF NO ONE to start empty" in replica.output())
    expect("nor after the restart", attempt(replica, "GET", "key:1").startswith("LOADING"))
    expect("INFO agrees", info(replica, "persistence")["loading"] == "1")


def case_incomplete_data_is_never_served(binary, _folder):
    with peer(REDIS_SERVER, "--enable-debug-command", "yes") as primary:
        run(primary, "DEBUG", "POPULATE", MANY_KEYS, "key", 20)
        with ServerProcess(binary, logged("everysec")) as replica:
            kill_during_load(replica, primary)
            run(replica, "REPLICAOF", "NO", "ONE")
            expect("it starts empty", run(replica, "DBSIZE") == 0)
            run(replica, "SET", "k", "v")
            replica.kill()
            expect("and stays so", run(replica.start(), "KEYS", "*") == [b"k"])
        with ServerProcess(binary, logged("everysec")) as replica:
            kill_during_load(replica, primary)
            run(replica, "REPLICAOF", "127.0.0.1", primary.port)
            await_link(replica)
            expect("the next attempt completes it", run(replica, "DBSIZE") == MANY_KEYS)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
