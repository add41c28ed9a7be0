#!/usr/bin/env python3
"""Options and files as people write them: each is accepted, or its error names line and cause.

    python3 tests/compat/input_errors_test.py [--server PATH] [--only CASE]
"""

import codecs
import os
import re
import subprocess
import sys

from harness.cases import cases_in, run_suite
from harness.checks import expect
from harness.server_process import ServerProcess, free_port, memory_only

CONF = """# The shop's cache
maxmemory 1.5gb
timeout=7
masterauth "gr\u00fcn tea"
user shop on >gr\u00fcn ~shop:* +get
"""
USER_FILES = {
    "users.acl": "# The shop\nuser shop on >gr\u00fcn ~shop:* +get  # It only reads.\n",
    "users.json": '[\n  {"Username": "shop", "Enabled": true, "Passwords": ["gr\u00fcn"],\n'
                  '   "Rules": "~shop:* +get"}\n]\n',
    "users.yaml": "# The shop\n- Username: shop\n  Enabled: yes\n  Passwords: [gr\u00fcn]\n"
                  "  Rules: ~shop:* +get  # It only reads.\n",
}
MODULE = """#!lua name=shop
-- A comment
redis.register_command{name = 'shop.hi', arity = 1, callback = function() return [[gr\u00fcn
tea]] end}
"""
SAVED_AS = {
    "UTF-8": lambda text: text.encode(),
    "UTF-8 with a mark and CRLF": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "no final line end": lambda text: text.rstrip().encode(),
    "UTF-16LE with CRLF": lambda text: (codecs.BOM_UTF16_LE
                                        + text.replace("\n", "\r\n").encode("utf-16-le")),
    "UTF-16BE without a mark": lambda text: text.encode("utf-16-be"),
}


def write(folder, name, contents):
    path = os.path.join(folder, name)
    with open(path, "wb") as file:
        file.write(contents.encode() if isinstance(contents, str) else contents)
    return path


def run(binary, folder, *arguments):
    return subprocess.run([binary, *arguments], cwd=folder, capture_output=True, text=True,
                          errors="replace", timeout=60, check=False)


def expect_refusal(binary, folder, arguments, *causes):
    ended = run(binary, folder, *arguments, "--bind", "127.0.0.1", "--port", str(free_port()))
    said = ended.stdout + ended.stderr
    expect("%s gives %d: %s" % (arguments, ended.returncode, said),
           ended.returncode == 1 and all(cause in said for cause in causes))
    return said


def case_wrong_separator_shows_no_password(binary, folder):
    for separator in (":", "\u00a0"):
        path = write(folder, "redis.conf", "requirepass%ssesame\n" % separator)
        said = expect_refusal(binary, folder, [path], "line 1")
        expect("the password is hidden: " + said, "sesame" not in said.lower())


def parameter(client, name):
    return client.must("CONFIG", "GET", name)[1].decode()


def expect_shop_user(server, what):
    with server.connect() as client:
        expect(what + ": login", str(client.command("AUTH", "shop", "gr\u00fcn".encode())) == "OK")
        expect(what + ": own key", client.command("GET", "shop:1") is None)
        expect(what + ": other key", str(client.command("GET", "x")).startswith("NOPERM"))


def case_wrong_options(binary, folder):
    for arguments, cause in [
            ("--maxmemroy 1gb", "unknown option; did you mean '--maxmemory'?"),
            ("--maxmemroy=1gb", "did you mean '--maxmemory'?"),
            ("--eviction-policy lru", "did you mean '--maxmemory-policy'?"),
            ("-p 7000", "did you mean '--port'?"),
            ("--timeout 1 -maxmemory 1gb", "did you mean '--maxmemory'?"),
            ("--config redis.conf", "as the first argument"),
            ("--timeout 1 redis.conf", "must be the first argument"),
            ("--daemonize", "the value is missing"),
            ("--maxmemory 1,5gb", "1536mb"),
            ("--max-disk 50%", "takes no percentage")]:
        said = expect_refusal(binary, folder, arguments.split(), cause)
        expect("an option is not called a file: " + said, "CONFIG FILE" not in said)
    said = expect_refusal(binary, folder, ["--requirepas=sesame"], "'--requirepass'")
    expect("the password is hidden: " + said, "sesame" not in said)


def case_accepted_forms(binary, folder):
    path = write(folder, "redis.conf", "timeout=7\n")
    flags = memory_only(binary, ["--maxmemory=1.5gb", "--max-disk", "1GiB"])
    with ServerProcess(binary, flags, config_file=path) as server, server.connect() as client:
        expect("1.5gb", parameter(client, "maxmemory") == str(1536 << 20))
        expect("1GiB", parameter(client, "max-disk") == str(1 << 30))
        client.must("CONFIG", "SET", "maxmemory", "0.5GiB", "timeout", "0")
        client.must("CONFIG", "REWRITE")
    with open(path, encoding="utf-8") as file:
        lines = file.read().splitlines()
    expect("CONFIG REWRITE replaces the line and writes Redis's forms: %s" % lines,
           lines[0] == "timeout 0" and "maxmemory 512mb" in lines)


def case_node_option_with_equals_sign(binary, folder):
    joined = run(binary, folder, "cluster", "status", "--node=no-port").stderr
    apart = run(binary, folder, "cluster", "status", "--node", "no-port").stderr
    expect("%s and %s" % (joined, apart), joined == apart and "no-port" in joined)


def case_help(binary, folder):
    """The help appears wherever it is asked for, and the defaults that it shows are true."""
    usage = run(binary, folder, "--help").stdout
    for arguments in ("--maxmemory 1gb --help", "missing.conf -h --nosuch"):
        ended = run(binary, folder, *arguments.split())
        expect(arguments, ended.returncode == 0 and ended.stdout == usage)
    listed = usage.partition("defaults:\n")[2].partition("All parameters are listed in")[0]
    defaults = dict(re.findall(r"^  ([a-z-]+) (.+?)(?:  .*)?$", listed, re.MULTILINE))
    expect("the help lists maxmemory: %s" % defaults, defaults.pop("maxmemory") == "(derived)")
    with ServerProcess(binary, tls=False) as server, server.connect() as client:
        expect("maxmemory is derived", int(parameter(client, "maxmemory")) > 0)
        for name in defaults.keys() - {"port", "bind", "dir"}:  # The test has set these three.
            expect("the default of " + name, parameter(client, name) == defaults[name].strip('"'))


def case_wrong_user_in_conf_file(binary, folder):
    included = write(folder, "users.conf", "user a on\n\nuser shop on >sesame shop:* +@all\n")
    path = write(folder, "redis.conf", "timeout 1\ninclude %s\n" % included)
    said = expect_refusal(binary, folder, [path], "users.conf:3: ", "'shop:*'", "begins with ~")
    expect("the password is hidden: " + said, "sesame" not in said)
    expect_refusal(binary, folder, [path, "--user", "shop", "+nosuch"], "command line:1: ",
                   "'+nosuch'")


def case_conf_file_saved_in_many_ways(binary, folder):
    for way, save in SAVED_AS.items():
        path = write(folder, "redis.conf", save(CONF))
        with ServerProcess(binary, memory_only(binary), config_file=path) as server, \
                server.connect() as client:
            values = [parameter(client, name) for name in ("maxmemory", "timeout", "masterauth")]
            expect("%s: %s" % (way, values), values == [str(1536 << 20), "7", "gr\u00fcn tea"])
            expect_shop_user(server, way)


def case_users_saved_in_many_ways(binary, folder):
    for name, text in USER_FILES.items():
        flags = memory_only(binary, ["--aclfile", write(folder, name, text)])
        with ServerProcess(binary, flags) as server, server.connect() as client:
            for way, save in SAVED_AS.items():
                write(folder, name, save(text))
                client.must("ACL", "DELUSER", "shop")
                client.must("ACL", "LOAD")
                expect_shop_user(server, "%s in %s" % (name, way))
            expect("there is no warning: " + server.output(), name not in server.output())


def case_wrong_users(binary, folder):
    for name, text, *causes in [
            ("u.acl", "\nuser shop on >secret shop:* +@all\n", "u.acl:2: ", "'shop:*'"),
            ("u.acl", "user\tshop\ton\n", "u.acl:1 ", "not tabs"),
            ("u.acl", "user\u00a0shop on\n", "u.acl:1 ", "no-break space"),
            ("u.acl", "\x1b[32muser shop on\n", "u.acl:1 ", "escape code"),
            ("u.yaml", "- Name:\u00a0a\n  Enabled: true\n", "line 1 contains a no-break space"),
            ("u.json", "// The shop\n" + USER_FILES["users.json"], "line 1: ", "no comments"),
            ("u.json", USER_FILES["users.json"].encode("latin-1"), "line 2: ", "UTF-8"),
            ("u.yaml", USER_FILES["users.yaml"].encode("latin-1"), "line 4: ", "UTF-8"),
            ("u.yaml", "- Name: \u00e4\n- Enabled: true\n", "line 2: ", "Username is missing"),
            ("u.yaml", "- Name: \u00e4\n  IncludedCategories: [@read]\n", "line 2: ", "quotes"),
            ("u.yaml", "- Name: '\u00e4'\n\tEnabled: true\n", "line 2: ", "not with tabs"),
            ("u.yaml", "- Name: a\n- Name: b\n  Rules: shop:*\n", "line 2: ", "'shop:*'")]:
        flags = memory_only(binary, ["--aclfile", write(folder, name, text)])
        expect_refusal(binary, folder, flags, *causes)


def case_warnings_about_users(binary, folder):
    path = write(folder, "users.json", USER_FILES["users.json"].replace("}", "},"))
    with ServerProcess(binary, memory_only(binary, ["--aclfile", path])) as server, \
            server.connect() as client:
        expect_shop_user(server, "a comma after the last user")
        expect(server.output(), "line 4: invalid JSON: JSON allows no comma before ']'. The file "
               "was read as YAML" in server.output())
        write(folder, "users.json", '[\n{"Username": "r", "IncludedReadKeys": ["shop:*"]}]')
        reply = str(client.command("ACL", "LOAD"))
        expect(reply, "line 2: user 'r'" in reply and "Add 'IncludedWriteKeys: []'" in reply)
        write(folder, "users.json", '[\n{"Username": "r", "IncludedCategories": ["read"]}]')
        client.must("ACL", "LOAD")
        expect(server.output(), "line 2: user 'r' gets no command" in server.output())


def case_lua_module_saved_in_many_ways(binary, folder):
    flags = memory_only(binary, ["--enable-module-command", "yes", "--module-directory", folder])
    with ServerProcess(binary, flags) as server, server.connect() as client:
        for way, save in SAVED_AS.items():
            client.must("MODULE", "LOAD", write(folder, "SHOP.LUA", save(MODULE)))
            expect(way, client.must("shop.hi") == "gr\u00fcn\ntea".encode())
            client.must("MODULE", "UNLOAD", "shop")
    path = write(folder, "shop.lua", MODULE.partition("\n")[2])
    expect_refusal(binary, folder, memory_only(binary, ["--loadmodule", path]), "line 1: ",
                   "#!lua name=")


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, cases_in(globals())))
