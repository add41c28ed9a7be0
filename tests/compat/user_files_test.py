#!/usr/bin/env python3
"""Files of users in a real server: large ones load in linear time, and a start reads what was
written.

    python3 tests/compat/user_files_test.py [--server PATH] [--only CASE]
"""

import json
import os
import shutil
import sys

from harness.cases import run_suite
from harness.checks import eventually, expect
from harness.resp import encode
from harness.server_process import REPOSITORY, ServerProcess, memory_only

FEW, MANY = 5000, 40000
# Linear cost makes MANY eight times as expensive as FEW, and quadratic cost 64 times.
MOST_RATIO = 24
# CPU time is counted in ticks of 10 ms, so smaller figures say little.
LEAST_SECONDS = 0.04


def write(folder, name, text):
    path = os.path.join(folder, name)
    with open(path, "w", encoding="ascii") as file:
        file.write(text)
    return path


def with_conf(binary, path, flags=()):
    return ServerProcess(binary, memory_only(binary, flags),
                         wrapper=["sh", "-c", 'exec "$0" %s "$@"' % path])


def expect_linear(what, seconds_for):
    few, many = seconds_for(FEW), seconds_for(MANY)
    expect("%s: %.2f s of CPU for %d, %.2f s for %d" % (what, few, FEW, many, MANY),
           many < MOST_RATIO * max(few, LEAST_SECONDS))


def expect_linear_load(binary, folder, name, texts):
    """`texts` maps a description to a function that makes a file with that many items."""
    path = write(folder, name, "")
    with ServerProcess(binary, memory_only(binary, ["--aclfile", path])) as server, \
            server.connect(timeout_s=120) as client:
        for what, text_of in texts.items():
            def seconds_for(count, text_of=text_of):
                write(folder, name, text_of(range(count)))
                before = server.cpu_seconds()
                client.must("ACL", "LOAD")
                client.must("ACL", "SAVE")
                return server.cpu_seconds() - before

            write(folder, name, "")
            client.must("ACL", "LOAD")
            expect_linear("%s, %s" % (name, what), seconds_for)


def case_load_keeps_connections(binary, folder):
    """ACL LOAD closes only the connections whose login or subscription it revokes."""
    rules = "on >old &news +@all"
    changes = {"same": rules, "limited": rules + " -get", "second": rules + " >new",
               "deleted": None, "disabled": rules + " off", "rotated": "on >new &news +@all",
               "unsubscribed": "on >old +@all"}
    path = write(folder, "users.acl", "".join("user %s %s\n" % (name, rules) for name in changes))
    with ServerProcess(binary, memory_only(binary, ["--aclfile", path])) as server, \
            server.connect() as admin:
        clients = {name: server.connect() for name in changes}
        for name, client in clients.items():
            client.must("AUTH", name, "old")
        clients["unsubscribed"].must("SUBSCRIBE", "news")
        write(folder, "users.acl", "".join("user %s %s\n" % line for line in changes.items()
                                           if line[1]))
        admin.must("ACL", "LOAD")
        for name, client in clients.items():
            if name in ("same", "limited", "second"):
                expect(name + " is still logged in", client.must("ACL", "WHOAMI") == name.encode())
            else:
                expect(name + " is closed", client.read_until_closed() == b"")
        expect("the new rules apply", str(clients["limited"].command("GET", "k")).startswith(
            "NOPERM User limited has no permissions to run"))


def case_script_of_a_deleted_user(binary, _folder):
    """The script does not go on with the rights of the default user."""
    rules = ["--user", "shop", "on", "nopass", "~shop:*", "+@all"]
    with ServerProcess(binary, memory_only(binary, rules)) as server, \
            server.connect() as admin, server.connect() as client:
        for command in (("AUTH", "shop", ""), ("MULTI",), ("SET", "shop:before", 1),
                        ("ACL", "DELUSER", "shop"), ("ACL", "SETUSER", "other"),
                        ("EVAL", "redis.pcall('SET', 'payroll', 1)", 0), ("SET", "shop:after", 1)):
            client.must(*command)
        client.send(encode("EXEC"))
        eventually("the transaction has run", lambda: admin.must("EXISTS", "shop:after"))
        expect("the script has written nothing", admin.must("EXISTS", "payroll") == 0)


def user_lines(numbers):
    return "".join("user tenant-%06d on nopass +get\n" % number for number in numbers)


def one_user(*forms):
    return lambda numbers: "user a " + " ".join(form % n for form in forms for n in numbers)


def case_many_in_lines(binary, folder):
    expect_linear_load(binary, folder, "users.acl", {
        "users": user_lines, "keys": one_user("~k%06d"), "channels": one_user("&c%06d"),
        "passwords": one_user(">p%06d", "<p%06d"), "selectors": one_user("(~k%06d)"),
        "first arguments": one_user("+select|%06d"), "absent": one_user("+cluster|%06d")})


def case_many_in_records(binary, folder):
    expect_linear_load(binary, folder, "users.json", {
        "users": lambda numbers: json.dumps([{"Name": "t%06d" % n} for n in numbers]),
        "commands": lambda numbers: json.dumps([{
            "Name": "a", "IncludedCommands": ["cluster|a%06d" % n for n in numbers],
            "ExcludedCommands": ["cluster|b%06d" % n for n in numbers]}])})
    expect_linear_load(binary, folder, "users.yaml", {
        "users with anchors": lambda numbers: "".join(
            "- Name: &a%06d t%06d\n" % (n, n) for n in numbers)})


def case_many_in_the_conf_file(binary, folder):
    def seconds_for(count):
        with with_conf(binary, write(folder, "many.conf", user_lines(range(count)))) as server, \
                server.connect(timeout_s=120) as client:
            client.must("CONFIG", "REWRITE")
            return server.cpu_seconds()

    expect_linear("conf file", seconds_for)


def case_too_many_generated_rules(binary, folder):
    """A list of categories stands for hundreds of rules, and an alias repeats it in a few bytes."""
    path = write(folder, "users.yaml", "")
    with ServerProcess(binary, memory_only(binary, ["--aclfile", path])) as server, \
            server.connect(timeout_s=120) as client:
        categories = b", ".join(client.must("ACL", "CAT")).decode()
        write(folder, "users.yaml", "- {Name: a, IncludedCategories: &c [%s]}\n" % categories +
              "".join("- {Name: t%d, IncludedCategories: *c}\n" % n for n in range(30000)))
        reply = str(client.command("ACL", "LOAD"))
        expect(reply, "more than 32 MiB of rules" in reply)


def case_too_large_to_read(binary, folder):
    """The size that counts is that of the file, where a control character takes 4 or 6 bytes."""
    escaped = b"\x01" * (3 << 20)
    for name, pattern in (("users.acl", b"k" * (16 << 20)), ("users.yaml", escaped),
                          ("users.json", escaped)):
        path = write(folder, name, "")
        with ServerProcess(binary, memory_only(binary, ["--aclfile", path])) as server, \
                server.connect(timeout_s=120) as client:
            client.must("ACL", "SETUSER", "big", b"~" + pattern)
            reply = str(client.command("ACL", "SAVE"))
            expect("%s: %s" % (name, reply), "the limit is 16 MiB" in server.output())
            expect("%s was replaced" % name, reply.startswith("ERR") and not os.path.getsize(path))
    path = write(folder, "server.conf", "")
    with with_conf(binary, path) as server, server.connect(timeout_s=120) as client:
        client.must("CONFIG", "SET", "masterauth", escaped)
        client.must("CONFIG", "REWRITE")
        size = os.path.getsize(path)
        client.must("ACL", "SETUSER", "big", b"~" + b"k" * (4 << 20))
        reply = str(client.command("CONFIG", "REWRITE"))
        expect(reply, "the limit is 16 MiB" in reply and os.path.getsize(path) == size)


def case_commands_of_modules(binary, folder):
    """No file gets a rule for a command that the next start would not know."""
    module = shutil.copy(os.path.join(REPOSITORY, "tests", "modules", "shop.lua"), folder)
    path = write(folder, "server.conf", "")
    flags = ["--enable-module-command", "yes", "--module-directory", folder]
    with with_conf(binary, path, flags) as server, server.connect() as client:
        client.must("MODULE", "LOAD", module)
        client.must("ACL", "SETUSER", "clerk", "+shop.total")
        reply = str(client.command("CONFIG", "REWRITE"))
        expect(reply, "add a loadmodule line" in reply)
        write(folder, "server.conf", "loadmodule %s\n" % module)
        client.must("CONFIG", "REWRITE")
    with with_conf(binary, path) as server, server.connect() as client:
        expect("the rule is kept", b"+shop.total" in client.must("ACL", "LIST")[0])
        client.must("MODULE", "UNLOAD", "shop")
        reply = str(client.command("CONFIG", "REWRITE"))
        expect(reply, "no longer loaded" in reply)
    acl_flags = flags + ["--aclfile", write(folder, "users.acl", "")]
    with ServerProcess(binary, memory_only(binary, acl_flags)) as server, \
            server.connect() as client:
        client.must("MODULE", "LOAD", module)
        client.must("ACL", "SETUSER", "clerk", "+shop.total")
        reply = str(client.command("ACL", "SAVE"))
        expect(reply, "or remove the rule" in reply and not os.path.getsize(acl_flags[-1]))
        client.must("ACL", "SETUSER", "clerk", "-@all")
        client.must("ACL", "SAVE")
    with with_conf(binary, write(folder, "server.conf", ""), acl_flags) as server, \
            server.connect() as client:
        client.must("MODULE", "LOAD", module)
        client.must("ACL", "SETUSER", "clerk", "+shop.total")
        reply = str(client.command("ACL", "SAVE"))
        expect(reply, "add a loadmodule line" in reply)
        write(folder, "server.conf", "loadmodule %s\n" % module)
        client.must("ACL", "SAVE")
    with with_conf(binary, path, acl_flags) as server, server.connect() as client:
        expect("the saved rule is kept", b"+shop.total" in client.must("ACL", "LIST")[0])


def accepted_passwords(server):
    with server.connect() as client:
        return [password for password in ("stored", "configured", "wrong")
                if client.command("AUTH", "default", password) == "OK"]


def case_requirepass_and_a_saved_default_user(binary, folder):
    """The password protects a saved default user unless that user has one of its own."""
    for name in ("users.acl", "users.yaml", "users.json"):
        flags = ["--aclfile", write(folder, name, "[]" if name.endswith("json") else "")]
        with ServerProcess(binary, memory_only(binary, flags)) as server, \
                server.connect() as client:
            client.must("ACL", "SAVE")
        flags += ["--requirepass", "configured"]
        with ServerProcess(binary, memory_only(binary, flags)) as server, \
                server.connect() as client:
            expect(name + " at the start", accepted_passwords(server) == ["configured"])
            client.must("AUTH", "configured")
            for mode in ((), ("REPLACE",), ("MERGE",)):
                client.must("ACL", "LOAD", *mode)
                expect("%s after %s" % (name, mode), accepted_passwords(server) == ["configured"])
    for rules, accepted in (("on nopass ~public:* +@all", ["configured"]),
                            ("on nopass ~* +@all", ["configured"]),
                            ("on >stored ~* &* +@all", ["stored"]), ("off nopass ~* &* +@all", [])):
        flags = ["--aclfile", write(folder, "users.acl", "user default " + rules),
                 "--requirepass", "configured"]
        with ServerProcess(binary, memory_only(binary, flags)) as server:
            expect(rules, accepted_passwords(server) == accepted)


def case_requirepass_is_set_to_the_same_text(binary, folder):
    """Each accepted CONFIG SET applies the password, and a refused one changes nothing."""
    flags = ["--aclfile", write(folder, "users.acl", "user default on >stored ~* &* +@all"),
             "--requirepass", "configured"]
    with ServerProcess(binary, memory_only(binary, flags)) as server, server.connect() as client:
        client.must("AUTH", "stored")
        reply = client.command("CONFIG", "SET", "requirepass", "configured", "tls-port", 1)
        expect("TLS needs a certificate: %s" % reply, "CONFIG SET failed" in str(reply))
        expect("after a refusal", accepted_passwords(server) == ["stored"])
        client.must("CONFIG", "SET", "REQUIREPASS", "configured")
        expect("after OK", accepted_passwords(server) == ["configured"])
        client.must("CONFIG", "SET", "requirepass", "")
        expect("a warning", "has removed the default user's password" in server.output())


def case_replaced_password_stays_replaced(binary, folder):
    """CONFIG REWRITE is refused while the next start would bring back the old password."""
    stored = "user default on >stored ~* &* +@all\n"
    for has_aclfile in (True, False):
        text = "aclfile %s\n" % write(folder, "users.acl", stored) if has_aclfile else stored
        path = write(folder, "server.conf", text)
        with with_conf(binary, path) as server, server.connect() as client:
            client.must("AUTH", "stored")
            client.must("CONFIG", "SET", "requirepass", "configured")
            if has_aclfile:
                reply = str(client.command("CONFIG", "REWRITE"))
                expect(reply, "run ACL SAVE first" in reply)
                client.must("ACL", "SAVE")
            client.must("CONFIG", "REWRITE")
        with with_conf(binary, path) as server:
            expect("after the restart", accepted_passwords(server) == ["configured"])


def case_rules_of_valkey(binary, folder):
    """Rules that change nothing here are accepted, and limits on databases are refused."""
    path = write(folder, "users.acl", "user app on nopass ~* alldbs +@all -client|capa "
                 "-client|import-source (alldbs -@all +CLIENT|IMPORT-SOURCE)")
    with ServerProcess(binary, memory_only(binary, ["--aclfile", path])) as server, \
            server.connect() as client:
        before = client.must("ACL", "LIST")
        client.must("ACL", "SAVE")
        client.must("ACL", "LOAD")
        expect("the rules are saved", client.must("ACL", "LIST") == before)
        expect(str(before), b"-client|import-source" in before[0])
        for rule in ("db=0,1", "resetdbs", "(~* DB=1 +get)"):
            write(folder, "users.acl", "user app on " + rule)
            for reply in (client.command("ACL", "LOAD"),
                          client.command("ACL", "SETUSER", "app", rule)):
                expect("%s: %s" % (rule, reply), "databases are not supported" in str(reply))


CASES = [case_many_in_lines, case_many_in_records, case_many_in_the_conf_file,
         case_too_many_generated_rules, case_too_large_to_read, case_commands_of_modules,
         case_load_keeps_connections, case_requirepass_and_a_saved_default_user,
         case_requirepass_is_set_to_the_same_text, case_replaced_password_stays_replaced,
         case_rules_of_valkey, case_script_of_a_deleted_user]


def main():
    return run_suite(__doc__, CASES)


if __name__ == "__main__":
    sys.exit(main())
