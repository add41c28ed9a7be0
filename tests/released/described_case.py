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

The server is started twice. After the first start every collection is changed and changed back, so
that the second start reads what the current code wrote on top of the old files.
"""

import json
import os
import tempfile

from cases import PROBLEMS, eventually, expect
from key_contents import as_json, as_map, describe_all, describe_key, run_all
from resp import ReplyError
from server_process import ServerProcess

ITEM = "added by the test"
CHANGE_AND_UNDO = {
    "string": lambda key: [],
    "list": lambda key: [("LPUSH", key, ITEM), ("LPOP", key)],
    "set": lambda key: [("SADD", key, ITEM), ("SREM", key, ITEM)],
    "zset": lambda key: [("ZADD", key, 1, ITEM), ("ZREM", key, ITEM)],
    "hash": lambda key: [("HSET", key, ITEM, 1), ("HDEL", key, ITEM)],
    "stream": lambda key: [("XGROUP", "CREATE", key, ITEM, 0), ("XGROUP", "DESTROY", key, ITEM)],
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


def check_keys(client, wanted):
    found = describe_all(client)
    for database in sorted(found.keys() | wanted.keys()):
        present, expected = found.get(database, {}), wanted.get(database, {})
        for key in sorted(present.keys() | expected.keys()):
            expect_equal("key %.60r in database %s" % (bytes.fromhex(key), database),
                         present.get(key), expected.get(key))


def check_replies(server, client, wanted):
    libraries = map(as_map, as_json(client.must("FUNCTION", "LIST", "WITHCODE")))
    expect_equal("functions", sorted([library["library_name"], library["library_code"]]
                                     for library in libraries), wanted["functions"])
    for parameter, value in wanted.get("config", {}).items():
        expect_equal(parameter, answer(client, ["CONFIG", "GET", parameter]), [parameter, value])
    for database, command, reply in wanted.get("probes", []):
        client.must("SELECT", database)
        expect_equal(command, answer(client, command), reply)
    for user, password, command, reply in wanted.get("logins", []):
        with server.connect() as guest:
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
                       describe_key(client, key) != description)
                proven.add(kind)
            run_all(client, commands)


def start_and_check(binary, files, data, wanted, first_start):
    options = [option.replace("{files}", files) for option in wanted["options"]]
    config_file = options.pop(0) if options and not options[0].startswith("--") else None
    with ServerProcess(binary, options, folder=data, config_file=config_file) as server, \
            server.connect(timeout_s=60) as client:
        if "admin" in wanted:
            client.must("AUTH", *wanted["admin"])
        eventually("the end of loading", lambda: answer(client, ["DBSIZE"]) != "!LOADING", 60)
        if first_start and "restore" in wanted:
            restore_payloads(client, os.path.join(files, wanted["restore"]))
        check_keys(client, wanted["keys"])
        check_replies(server, client, wanted)
        if first_start:
            change_and_undo(client, wanted["keys"])


def check(binary, files, wanted):
    """None, or what is wrong."""
    with tempfile.TemporaryDirectory(prefix="holdfast-test-") as empty:
        data = files if wanted["dir"] == "files" else empty
        for start in ("first", "second"):
            try:
                start_and_check(binary, files, data, wanted, start == "first")
            except PROBLEMS as problem:
                return "after the %s start: %s" % (start, problem)
    return None
