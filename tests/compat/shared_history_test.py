#!/usr/bin/env python3
"""A primary and its replicas share one history across restarts, promotions and FAILOVER.

Replicas resume where they can, and are copied again when they must be. A stop waits for them.
"""

import contextlib
import os
import signal
import sys
import threading

from harness.cases import cases_in, run_suite
from harness.checks import PATIENCE_S, eventually, expect
from harness.replication import (FAR_FUTURE_MS, MixedLoad, attempt, await_link, catch_up,
                                 expect_equal, follow, info, peer, run, syncs)
from harness.resp import ConnectionLost, ReplyError, encode
from harness.server_process import REDIS_SERVER, ServerProcess, logged, memory_only

BACKLOG = ["--repl-backlog-size", "64mb"]
NO_PINGS = ["--repl-ping-replica-period", 3600]


def offset(server):
    return int(info(server)["master_repl_offset"])


def write_in(server, database, *command):
    with server.connect() as client:
        client.must("SELECT", database)
        client.must(*command)


@contextlib.contextmanager
def suspended(server):
    os.kill(server.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(server.pid, signal.SIGCONT)


def case_clean_restart_of_the_primary(binary, _folder):
    for flags in (logged("everysec"), logged("no", ["--eviction-action", "drop"]),
                  ["--appendonly", "no", "--save", "900 1"]):
        with ServerProcess(binary, flags) as primary, ServerProcess(binary) as replica:
            follow(replica, primary)
            # The second round moves the offset without changing the data.
            for command in (["INCR", "n"], ["PUBLISH", "c", "m"]):
                write_in(primary, 3, *command)
                before = info(primary)
                expect("it stops", primary.terminate() == 0)
                write_in(primary.start(), 0, "INCR", "m")
                follow(replica, primary)
                catch_up(primary, replica)
                expect("the replica resumes with %s" % flags, syncs(primary) == (0, 1))
                expect("the old ID is kept",
                       info(primary)["master_replid2"] == before["master_replid"])
                expect_equal(primary, replica)


def case_offset_does_not_fall_after_a_crash(binary, _folder):
    for flags in (logged("everysec"), ["--appendonly", "no", "--save", "900 1"]):
        with ServerProcess(binary, flags) as primary, ServerProcess(binary) as replica:
            follow(replica, primary)
            run(primary, "SAVE")
            run(primary, "SET", "k", "x" * 100_000)
            catch_up(primary, replica)
            seen = offset(replica)
            primary.kill()
            follow(replica, primary.start())
            expect("the replica is copied again", syncs(primary) == (1, 0))
            expect("its offset has grown", offset(replica) > seen)


def case_older_data_does_not_continue_the_stream(binary, folder):
    backup = os.path.join(folder, "backup")
    with ServerProcess(binary) as primary, ServerProcess(binary) as replica:
        follow(replica, primary)
        run(primary, "SET", "k", "old")
        run(primary, "BACKUP", "TO", backup)
        run(primary, "SET", "k", "new")
        catch_up(primary, replica)
        with ServerProcess(binary, folder=backup) as restored:
            run(restored, "SET", "padding", "x" * 1000)
            follow(replica, restored)
            expect("the replica is copied again", syncs(restored) == (1, 0))
            expect_equal(restored, replica)


def case_promotion_keeps_the_backlog(binary, _folder):
    """The replicas that are behind, and the former primary, resume from the promoted one."""
    with ServerProcess(binary, BACKLOG + NO_PINGS) as old, \
            ServerProcess(binary, BACKLOG) as new, peer(REDIS_SERVER) as behind, \
            peer(REDIS_SERVER) as below:
        follow(new, old)
        write_in(old, 3, "SET", "a", 1)
        catch_up(old, new)
        follow(below, new)  # The stream has selected database 3, and does not say so again.
        write_in(old, 3, "SET", "b", 1)
        follow(behind, old)
        run(behind, "REPLICAOF", "127.0.0.1", 1)
        with MixedLoad(old) as load:
            load.await_more()
        run(old, "CLIENT", "PAUSE", 600_000, "WRITE")
        eventually("the offsets are equal", lambda: offset(old) == offset(new) == offset(below))
        run(new, "PUBLISH", "__sentinel__:hello", "this stays out of the stream")
        end = offset(old)
        run(old, "WAIT", 9, 1)  # This must not move the offset.
        run(new, "REPLICAOF", "NO", "ONE")
        run(new, "SET", "after", 1)
        expect("the old ID ends there", info(new)["second_repl_offset"] == str(end + 1))
        run(old, "REPLICAOF", "127.0.0.1", new.port)
        run(old, "CLIENT", "UNPAUSE")
        follow(behind, new)
        eventually("all three resume", lambda: syncs(new) == (1, 3))
        for replica in (old, behind, below):
            catch_up(new, replica)
            expect_equal(new, replica)


def case_primary_that_went_on_is_copied_again(binary, _folder):
    with ServerProcess(binary) as old, ServerProcess(binary) as new:
        follow(new, old)
        run(new, "REPLICAOF", "NO", "ONE")
        run(old, "SET", "k", "old")
        run(new, "SET", "k", "new, and long enough to cover the other offset")
        follow(old, new)
        expect("it does not resume", syncs(new) == (1, 0))
        expect_equal(new, old)


def case_time_without_a_link_goes_on_with_another_primary(binary, _folder):
    with peer(REDIS_SERVER) as primary, ServerProcess(binary) as replica:
        follow(replica, primary)
        run(replica, "REPLICAOF", "127.0.0.1", 1)
        expect("Sentinel can see how stale it is",
               int(info(replica)["master_link_down_since_seconds"]) >= 0)


def case_demotion_disconnects_blocked_clients(binary, _folder):
    with ServerProcess(binary) as server, server.connect() as popper, server.connect() as waiter:
        popper.send(encode("BLPOP", "list", 0))
        waiter.send(encode("WAIT", 1, 0))
        eventually("both wait", lambda: info(server, "clients")["blocked_clients"] == "2")
        run(server, "REPLICAOF", "127.0.0.1", 1)
        for client in (popper, waiter):
            expect("it is told why", client.read_until_closed().startswith(b"-UNBLOCKED"))


def case_servers_that_follow_each_other(binary, _folder):
    with ServerProcess(binary, NO_PINGS) as first, ServerProcess(binary) as second:
        run(first, "SET", "k", 1)
        follow(second, first)
        follow(first, second)
        expect("nothing is copied again", (syncs(first), syncs(second)) == ((1, 0), (0, 1)))


def case_stop_waits_for_a_lagging_replica(binary, _folder):
    with ServerProcess(binary, ["--shutdown-timeout", 600]) as primary, \
            ServerProcess(binary) as replica, primary.connect() as stopper:
        follow(replica, primary)
        with suspended(replica):
            with primary.connect() as client:
                client.pipeline([["SET", i, "x" * 20_000] for i in range(600)])
            stopper.send(encode("SHUTDOWN"))
            eventually("it can be aborted", lambda: attempt(primary, "SHUTDOWN", "ABORT") == "OK")
            expect("the client is told", b"Errors trying to SHUTDOWN" in stopper.read_reply())
            run(primary, "SET", "writes", "go on")
            os.kill(primary.pid, signal.SIGTERM)
            eventually("it waits", lambda: "shutdown_in_milliseconds" in info(primary, "server"))
        expect("it stops", primary.process.wait(PATIENCE_S) == 0)
        expect("the replica has every write", run(replica, "DBSIZE") == 601)


def case_stop_does_not_wait_for_ever(binary, _folder):
    for timeout_s, options in ((1, []), (600, ["NOW"])):
        with ServerProcess(binary, ["--shutdown-timeout", timeout_s]) as primary, \
                peer(REDIS_SERVER) as replica, primary.connect() as stopper:
            follow(replica, primary)
            with suspended(replica):
                run(primary, "SET", "k", 1)
                stopper.send(encode("SHUTDOWN", *options))
                expect("it stops", primary.process.wait(PATIENCE_S) == 0)
            expect("the replica is named", options or "Lagging replica" in primary.output())


def count_until_refused(server, counts):
    with server.connect(timeout_s=PATIENCE_S) as client, contextlib.suppress(ConnectionLost):
        while not isinstance(client.command("INCR", "n"), ReplyError):
            counts.append(1)


def fail_over_under_load(old, new, *options):
    counts = []
    before = int(run(old, "GET", "n") or 0)
    writers = [threading.Thread(target=count_until_refused, args=(old, counts), daemon=True)
               for _ in range(3)]
    for writer in writers:
        writer.start()
    eventually("the writers run", lambda: len(counts) > 100)
    eventually("it begins", lambda: attempt(old, "FAILOVER", *options) == "OK")
    for writer in writers:
        writer.join(PATIENCE_S)
    await_link(old)
    expect("the roles are swapped", info(new)["role"] == "master")
    expect("no acknowledged write is lost", int(run(new, "GET", "n")) == before + len(counts))


def case_failover_loses_no_write(binary, _folder):
    with ServerProcess(binary) as first, ServerProcess(binary, logged("always")) as second, \
            peer(REDIS_SERVER) as third:
        follow(second, first)
        fail_over_under_load(first, second)
        follow(third, second)
        fail_over_under_load(second, third, "TO", "127.0.0.1", third.port)
        expect("the former primaries resume: %s %s" % (syncs(second), syncs(third)),
               syncs(second)[0] == 1 and syncs(third)[0] == 0)
        run(third, "SET", "after", 1)
        catch_up(third, first)
        expect_equal(third, first)


def await_end_of_failover(server):
    """As in Redis, a write is refused if it arrives while the target is asked to take over."""
    eventually("the failover ends", lambda: info(server)["master_failover_state"] == "no-failover")


def case_failover_that_cannot_finish(binary, _folder):
    def state():
        return info(primary)["master_failover_state"]

    with ServerProcess(binary) as primary, ServerProcess(binary) as replica:
        follow(replica, primary)
        eventually("it is online", lambda: "state=online" in info(primary)["slave0"])
        with suspended(replica):
            run(primary, "SET", "k", 1)
            run(primary, "FAILOVER")
            expect("it waits", state() == "waiting-for-sync")
            expect("only one runs", "already in progress" in attempt(primary, "FAILOVER"))
            expect("the role stays", "failing over" in attempt(primary, "REPLICAOF", "NO", "ONE"))
            run(primary, "FAILOVER", "ABORT")
            run(primary, "SET", "k", 2)
            run(primary, "FAILOVER", "TIMEOUT", 1)
            run(primary, "SET", "k", 3)
            run(primary, "FAILOVER", "TO", "127.0.0.1", replica.port, "FORCE", "TIMEOUT", 1)
            eventually("it is forced", lambda: state() == "failover-in-progress")
            run(primary, "FAILOVER", "ABORT")
            run(primary, "SET", "k", 4)
        run(replica, "ACL", "SETUSER", "default", "-psync")
        catch_up(primary, replica)
        eventually("it begins", lambda: attempt(primary, "FAILOVER") == "OK")
        await_end_of_failover(primary)
        run(primary, "SET", "k", 5)
        expect("the refusal is logged", "rejected psync request" in primary.output())
        catch_up(primary, replica)
        expect("the replica has only resumed", syncs(primary)[0] == 1)
        expect_equal(primary, replica)


def case_failover_waits_for_a_write_after_a_pause(binary, _folder):
    flags = ["--enable-debug-command", "yes"]
    with ServerProcess(binary, flags) as old, ServerProcess(binary) as new, old.connect() as client:
        follow(new, old)
        eventually("it is online", lambda: "state=online" in info(old)["slave0"])
        client.must("CLIENT", "PAUSE", 600_000, "WRITE")
        replies = client.pipeline([["CLIENT", "UNPAUSE"], ["MULTI"], ["FAILOVER"],
                                   ["DEBUG", "SLEEP", 0.5], ["SET", "k", "v"], ["EXEC"]])
        expect("the transaction has run", replies[-1] == b"*3\r\n+OK\r\n+OK\r\n+OK\r\n")
        await_link(old)
        expect("the new primary has its write", run(new, "GET", "k") == b"v")


def case_failover_without_the_password(binary, _folder):
    with ServerProcess(binary) as primary, ServerProcess(binary) as replica:
        follow(replica, primary)
        run(replica, "CONFIG", "SET", "requirepass", "secret")
        run(primary, "FAILOVER")
        await_end_of_failover(primary)
        run(primary, "SET", "k", "v")
        expect("the log gives advice", "set 'masterauth'" in primary.output())


def case_renamed_commands(binary, _folder):
    renames = ["--rename-command", "FLUSHDB", "wipe", "--rename-command", "DEL", "drop"]
    with ServerProcess(binary, renames) as primary, ServerProcess(binary, renames) as middle, \
            ServerProcess(binary) as plain, peer(REDIS_SERVER, *renames) as redis:
        def check(replica):
            run(primary, "MSET", "old", 1, "other", "flushdb")
            run(primary, "wipe")
            run(primary, "SET", "large", "x" * 200_000)
            run(primary, "EVAL", "redis.call('set', 'a', 1) redis.call('drop', 'a')", 0)
            catch_up(primary, replica)
            expect("only one key is left", expect_equal(primary, replica) == 1)

        follow(plain, primary)
        check(plain)
        follow(middle, primary)
        follow(redis, middle)
        check(redis)
        run(plain, "REPLICAOF", "NO", "ONE")
        follow(redis, primary)
        copies = syncs(primary)[0]
        check(redis)
        check(middle)
        expect("nothing is copied again", syncs(primary)[0] == copies)


def case_replica_whose_data_differs_repairs_itself(binary, _folder):
    with peer(REDIS_SERVER) as primary, \
            ServerProcess(binary, ["--replica-read-only", "no"]) as replica:
        follow(replica, primary)
        run(replica, "SET", "k", "text")
        run(primary, "RPUSH", "k", "item")
        eventually("it is repaired", lambda: attempt(replica, "TYPE", "k") == "list")
        expect("it took one more copy", syncs(primary) == (2, 0))


def case_primary_without_psync(binary, _folder):
    with peer(REDIS_SERVER, "--rename-command", "PSYNC", "") as primary, \
            ServerProcess(binary, memory_only(binary)) as replica:
        run(primary, "SET", "before", 1)
        follow(replica, primary)
        run(primary, "SET", "after", 1)
        eventually("the stream arrives", lambda: run(replica, "DBSIZE") == 2)


def case_waitaof_causes_a_sync(binary, _folder):
    """The periodic syncs would take a second for each write, and so outlast the deadline."""
    with ServerProcess(binary) as primary, ServerProcess(binary) as replica, \
            primary.connect(timeout_s=PATIENCE_S) as client:
        follow(replica, primary)
        replies = []

        def confirm_one_more():
            replies.append(client.pipeline([["INCR", "n"], ["WAITAOF", 1, 1, 0]])[1])
            return len(replies) == 50
        eventually("50 writes are confirmed", confirm_one_more, 40)
        expect("both have synced each", set(replies) == {b"*2\r\n:1\r\n:1\r\n"})


def case_change_leaves_before_its_reply(binary, _folder):
    with ServerProcess(binary, NO_PINGS + ["--io-threads", 2]) as primary, \
            primary.connect() as replica, primary.connect() as client:
        replica.send(encode("SYNC"))
        eventually("it is online", lambda: "state=online" in info(primary).get("slave0", ""))
        replica.socket.setblocking(False)
        prompt = 0
        for i in range(200):
            client.must("SET", "k", "value-%d" % i)
            with contextlib.suppress(BlockingIOError):
                prompt += b"value-%d\r\n" % i in replica.socket.recv(1 << 20)
        expect("%d of 200 changes had arrived" % prompt, prompt >= 100)


def case_stream_has_the_commands_that_redis_sends(binary, _folder):
    flags = NO_PINGS + ["--lazyfree-lazy-server-del", "yes"]
    sent = [["publish", "c", "m"], ["set", "k", "v", "pxat", FAR_FUTURE_MS], ["sadd", "s", "m"]]
    with ServerProcess(binary, flags) as primary, primary.connect() as replica, \
            primary.connect() as client:
        replica.send(encode("SYNC"))
        eventually("it is online", lambda: "state=online" in info(primary).get("slave0", ""))
        client.pipeline(sent + [["spop", "s", 2]])
        stream = b""
        while not stream.endswith(b"$1\r\ns\r\n"):
            stream += replica.socket.recv(1 << 20)
        expected = b"".join(encode(*each) for each in [["SELECT", 0], *sent, ["UNLINK", "s"]])
        expect("the stream ends with %r" % stream[-200:], stream.endswith(expected))


def case_pipelined_handshake(binary, _folder):
    with ServerProcess(binary) as primary, primary.connect() as replica:
        replica.send(encode("REPLCONF", "capa", "psync2") + encode("PSYNC", "?", -1))
        expect("the replies are in order", replica.read_reply() == b"+OK\r\n")


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
