"""Checks files that version 0.2.0 or a later one wrote against the JSON file that describes them.

  options    the server's arguments; {files} stands for the unpacked folder
  dir        "files" if that folder is the data directory, "empty" if an empty one is
  aof_check  whether aof-check must accept the folder
  keys       {database: {key in hex: [type, expiry in ms, digest]}}, see key_contents.py
  functions  [[library name, code]]
  restore    a file in the folder with DUMP payloads, which are restored first
  config     {parameter: what CONFIG GET replies}
  probes     [[database, command, reply]]; "!CODE" stands for an error with that code
  logins     [[user, password, command, reply]], each on a new connection
  admin      [user, password] for everything except the logins
  undone     commands that change database 0 and change it back, while its pages are still on disk
  final      probes that change the data, and therefore run at the end of the second start
  damage     probes of a store with damaged keys; `keys` are those that DAMAGE DISCARD leaves
  stream     {id, offset}: where a replica of this stopped primary must be allowed to resume
  earlier    [{time, keys}]: what `aof-check --at TIME --restore` gives, before and after the starts
  warm       keys of database 0 that the first start must bring back into memory by the use record
  primary    marks the directory of a replica, see replica_case.py
  cluster    marks the directories of a cluster, see cluster_case.py
  groups     marks the directories of a sharded cluster, see sharded_case.py
  import     marks the backup of a sharded cluster that is restored as a whole, see sharded_case.py

The server is started twice. After the first start every collection is changed and changed back, so
that the second start reads what the current code wrote on top of the old files.
"""

import json
import os
import tempfile

from harness.aof_checker import run_aof_check
from harness.cases import PROBLEMS
from harness.checks import Failed, eventually, expect
from harness.key_contents import as_json, as_map, describe_all, describe_keys, run_all
from harness.nodes import fields
from harness.resp import Client, ReplyError
from harness.server_process import ServerProcess

ITEM = "added by the test"
CHANGE_AND_UNDO = {
    "string": lambda key: [],
    "list": lambda key: [("LPUSH", key, ITEM), ("LPOP", key)],
    "set": lambda key: [("SADD", key, ITEM), ("SREM", key, ITEM)],
    "zset": lambda key: [("ZADD", key, 1, ITEM), ("ZREM", key, ITEM)],
    "hash": lambda key: [("HSET", key, ITEM, 1), ("HDEL", key, ITEM)],
    "stream": lambda key: [("XGROUP", "CREATE", key, ITEM, 0), ("XGROUP", "DESTROY", key, ITEM)],
    # No pair of commands fits every document or filter. `undone` and `final` change them.
    "ReJSON-RL": lambda key: [],
    "MBbloom--": lambda key: [],
}


def expect_equal(what, found, wanted):
    expect("%s: %.200r instead of %.200r" % (what, found, wanted), found == wanted)


def answer(client, command):
    """The reply in the notation of probes and logins."""
    reply = client.command(*(word.encode() for word in command))
    return "!" + reply.split(" ")[0] if isinstance(reply, ReplyError) else as_json(reply)


def restore_payloads(client, path):
    with open(path, encoding="ascii") as file:
        saved = json.load(file)
    client.must("FUNCTION", "RESTORE", bytes.fromhex(saved["functions"]))
    for database, key, expiry, payload in saved["keys"]:
        client.must("SELECT", database)
        client.must("RESTORE", bytes.fromhex(key), expiry, bytes.fromhex(payload), "ABSTTL")


def differing_keys(client, wanted):
    """(database, key, found, wanted) for each key that is missing, surplus or different."""
    found, differing = describe_all(client), []
    for database in sorted(found.keys() | wanted.keys()):
        present, expected = found.get(database, {}), wanted.get(database, {})
        differing += [(int(database), bytes.fromhex(key), present.get(key), expected.get(key))
                      for key in sorted(present.keys() | expected.keys())
                      if present.get(key) != expected.get(key)]
    return differing


def expect_planted_key(client, wanted, database):
    """Proves that the comparison notices the surplus key ITEM, and finds no other difference."""
    expect_equal("the keys that differ after one was planted",
                 [difference[:2] for difference in differing_keys(client, wanted["keys"])],
                 [(database, ITEM.encode())])


def run_probes(client, probes):
    for database, command, reply in probes:
        client.must("SELECT", database)
        expect_equal(command, answer(client, command), reply)


def check_contents(client, wanted):
    """The probes run first, so that they have to read their pages from disk."""
    run_probes(client, wanted.get("probes", []))
    for database, key, found, expected in differing_keys(client, wanted["keys"]):
        expect_equal("key %.60r in database %d" % (key, database), found, expected)
    libraries = map(as_map, as_json(client.must("FUNCTION", "LIST", "WITHCODE")))
    expect_equal("functions", sorted([library["library_name"], library["library_code"]]
                                     for library in libraries), wanted["functions"])


def check_settings(server, client, wanted):
    for parameter, value in wanted.get("config", {}).items():
        expect_equal(parameter, answer(client, ["CONFIG", "GET", parameter]), [parameter, value])
    for user, password, command, reply in wanted.get("logins", []):
        with Client(server.port, timeout_s=60) as guest:
            login = answer(guest, ["AUTH", user, password]) if user else "OK"
            expect_equal([user, *command], answer(guest, command) if login == "OK" else login,
                         reply)


def change_and_undo(client, keys):
    """Also proves, for one key of each type, that the comparison notices the change."""
    proven = set()
    for database, described in keys.items():
        client.must("SELECT", database)
        for name, description in described.items():
            key, kind = bytes.fromhex(name), description[0]
            commands = CHANGE_AND_UNDO[kind](key)
            if commands and kind not in proven:
                client.must(*commands.pop(0))
                expect("this test did not notice a changed %s" % kind,
                       describe_keys(client, [key])[name] != description)
                proven.add(kind)
            run_all(client, commands)


def check_stream(server, position):
    with server.connect(timeout_s=60) as replica:
        reply = answer(replica, ["PSYNC", position["id"], str(position["offset"] + 1)])
    expect_equal("the reply to PSYNC", reply.split()[0], "CONTINUE")


def check_warm_keys(client, keys):
    def info(name):
        return fields(client.must("INFO", "everything"))[name]

    eventually("the end of the warm-up", lambda: info("tier_warmup_state") != "running")
    loaded = info("loaded_keys")
    run_all(client, [("GET", key) for key in keys])
    expect_equal("the number of recorded keys that are cold", info("loaded_keys") - loaded, 0)


def check_history(binary, files, wanted):
    for point in wanted.get("earlier", []):
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
            data = os.path.join(folder, "data")
            run_aof_check("--at", point["time"], "--restore", data, files)
            with ServerProcess(binary, folder=data) as server, \
                    server.connect(timeout_s=60) as client:
                expect_equal("the keys that differ at %s" % point["time"],
                             differing_keys(client, point["keys"]), [])


def check_and_discard_damage(binary, files, wanted):
    """The record of the damage must also survive a snapshot that the current code takes."""
    def start(first_start):
        with ServerProcess(binary, wanted["options"], folder=files) as server, \
                server.connect(timeout_s=60) as client:
            run_probes(client, wanted["damage"])
            client.must(*(["SAVE"] if first_start else ["DAMAGE", "DISCARD"]))

    start_twice(start)


def start_and_check(binary, files, data, wanted, first_start):
    options = [option.replace("{files}", files) for option in wanted["options"]]
    config_file = options.pop(0) if options and not options[0].startswith("--") else None
    with ServerProcess(binary, options, folder=data, config_file=config_file) as server, \
            server.connect(timeout_s=60) as client:
        if "admin" in wanted:
            client.must("AUTH", *wanted["admin"])
        eventually("the end of loading", lambda: answer(client, ["DBSIZE"]) != "!LOADING", 60)
        if first_start and "warm" in wanted:
            check_warm_keys(client, wanted["warm"])
        if first_start and "restore" in wanted:
            restore_payloads(client, os.path.join(files, wanted["restore"]))
        if first_start and "undone" in wanted:
            run_all(client, [("SELECT", 0), *wanted["undone"]])
        if first_start and "stream" in wanted:
            check_stream(server, wanted["stream"])
        check_contents(client, wanted)
        check_settings(server, client, wanted)
        if first_start:
            change_and_undo(client, wanted["keys"])
        else:
            run_probes(client, wanted.get("final", []))


def start_twice(start):
    """Calls `start(first_start)` twice, and says in a failure which start it was."""
    for ordinal in ("first", "second"):
        try:
            start(ordinal == "first")
        except PROBLEMS as problem:
            raise Failed("after the %s start: %s" % (ordinal, problem)) from problem


def check(binary, files, wanted):
    if "damage" in wanted:
        check_and_discard_damage(binary, files, wanted)
    check_history(binary, files, wanted)
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as empty:
        data = files if wanted["dir"] == "files" else empty
        start_twice(lambda first_start: start_and_check(binary, files, data, wanted, first_start))
    check_history(binary, files, wanted)
