#!/usr/bin/env python3
"""Random users and random commands that they ask for: verdicts and texts equal redis-server's.

    python3 tests/compat/acl_test.py [--rules N] [--checks N] [--seed N] [--reference PATH]

Users get random rules by ACL SETUSER, valid and not, in both servers; then ACL DRYRUN tells of
random commands whether they may run them. Replies are the same byte for byte, but for the words
that Redis 7.2 put in the place of 7.0's. 7.2 also writes down the rules of commands otherwise: ACL
LIST is compared with a server of that version or later (--reference, $HOLDFAST_VALKEY_SERVER), if
there is one. Then SETUSER takes rights away while clients use them: nobody keeps one after its
answer. At last a user with a right to few keys sends random commands: no other key is read or
changed.

This command runs a longer campaign:

  acl_test.py --rules 100000 --checks 100000
"""

import contextlib
import random
import re
import sys
import threading
import time

import family_grammars
import server_grammar
from command_grammar import KEYS, Vocabulary, mutate
from harness import references
from harness.cases import option, run_campaign
from harness.resp import ReplyError, parse
from harness.server_process import REDIS_SERVER, ServerProcess

FAMILIES = {**server_grammar.FAMILIES, **family_grammars.FAMILIES}
CATEGORIES = [b"keyspace", b"read", b"write", b"set", b"sortedset", b"list", b"hash", b"string",
              b"bitmap", b"hyperloglog", b"geo", b"admin", b"fast", b"slow", b"dangerous",
              b"connection", b"transaction", b"all", b"nosuch", b""]
# Redis has more of these commands, or asks for them otherwise since 7.2.
NOT_COMPARED = {b"COMMAND", b"DEBUG", b"ACL", b"LATENCY", b"MEMORY", b"BACKUP", b"ZRANK",
                b"ZREVRANK", b"COMPACT"}
PLAIN_RULES = [b"on", b"off", b"nopass", b"resetpass", b"reset", b"resetkeys", b"resetchannels",
               b"allkeys", b"allchannels", b"allcommands", b"nocommands", b"clearselectors", b"~*",
               b"&*", b"sanitize-payload", b"skip-sanitize-payload", b"", b"ON", b"nonsense", b"+",
               b"-", b"~", b"(", b")", b"()", b"&"]
SUBJECT_FLAGS = ["--save", "", "--appendonly", "no", "--enable-debug-command", "yes",
                 "--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", "0",
                 "--lfu-decay-time", "0"]
USERS = 12
RULES_OF_A_SECTION = 300
CHECKS_OF_A_SECTION = 300


class Rules:
    """Draws rules; `names` are commands that both servers have."""

    def __init__(self, v, names):
        self.v = v
        self.names = names

    def pattern(self):
        v = self.v
        return v.pick([v.pick(KEYS).replace(b" ", b"_"), v.pattern(), b"a*", b"*", b"[a-c]"])

    def keys(self):
        return self.v.pick([b"~", b"%R~", b"%W~", b"%RW~", b"%r~", b"%wr~", b"%X~", b"%RR~"]) + \
            self.pattern()

    def command(self):
        v = self.v
        name = v.case(v.pick(self.names))
        if v.chance(0.06):
            part = v.pick([b"0", b"get", b"x", b"", b"a|b"])
            # A rule may name any subcommand of CLUSTER (docs/redis-differences.md).
            if not name.lower().startswith(b"cluster"):
                name += b"|" + part
        return v.pick([b"+", b"-"]) + name

    def password(self):
        v = self.v
        return v.pick([b">pw", b">pw2", b"<pw", b"<none", b"#" + b"a" * 64, b"!" + b"a" * 64,
                       b"#" + b"A" * 64, b"#short", b">"])

    def selector(self):
        parts = [self.v.pick([self.keys, self.command, self.category])() for _ in range(
            self.v.rng.randint(0, 4))]
        return b"(" + b" ".join(part for part in parts if not set(part) & set(b" \"'\0\r\n")) + b")"

    def category(self):
        v = self.v
        return v.pick([b"+@", b"-@"]) + v.case(v.pick(CATEGORIES))

    def rule(self):
        v = self.v
        kind = v.rng.random()
        if kind < 0.3:
            return self.command()
        if kind < 0.5:
            return self.category()
        if kind < 0.75:
            return self.keys()
        if kind < 0.8:
            return b"&" + self.pattern()
        if kind < 0.86:
            return self.password()
        return self.selector() if kind < 0.93 else v.pick(PLAIN_RULES)


def both_know(clients):
    """The commands and subcommands that both servers have, but for those that differ on purpose."""
    known = []
    for client in clients:
        rows = client.must("COMMAND")
        names = {bytes(row[0]) for row in rows}
        known.append(names | {bytes(sub[0]) for row in rows for sub in row[9]})
    return sorted(name for name in known[0] & known[1]
                  if name.split(b"|")[0].upper() not in NOT_COMPARED)


def in_newer_words(reply, user):
    """7.0's DRYRUN does not say who, and shows keys up to their first NUL."""
    text = re.sub(rb"^\$\d+\r\n", b"", reply)
    text = re.sub(rb"\0.*' key", b"' key", text, flags=re.S)
    return text.replace(b"This user has no", b"User %s has no" % user, 1)


def senseless(client, command, reference, subject):
    """Of arguments that make no sense Redis takes other keys, or none, for keys: the command will
    fail. Ours checks those that it would use. So it is with numbers of keys like 1e9, 2**32, +1."""
    if not any(b"no permissions to access" in reply for reply in (reference, subject)):
        return False
    return any(re.match(rb"\+\d|-?\d+([.eE]|\d{9})", argument) for argument in command) or \
        isinstance(client.command("COMMAND", "GETKEYS", *command), ReplyError)


def command_line(v):
    family = v.pick(sorted(FAMILIES))
    table = FAMILIES[family]
    name = v.rng.choices(list(table), [weight for weight, _ in table.values()])[0]
    args = [v.case(name)] + table[name][1](v)
    return mutate(v, args) if v.chance(0.05) else args


class Campaign:
    def __init__(self, reference, subject, newer):
        self.clients = [server.connect() for server in (reference, subject)]
        self.newer = newer.connect() if newer else None
        self.names = both_know(self.clients)
        self.rules = self.checks = self.denied = self.senseless = 0

    def complain(self, what, command, replies):
        print("%s differ: %r\n    redis: %r\n    ours:  %r" % (what, command, *replies))
        return False

    def set_users(self, rules):
        v = rules.v
        for number in range(USERS):
            for client in self.clients + [self.newer] * bool(self.newer):
                client.command("ACL", "DELUSER", "u%d" % number)
        commands = []
        for _ in range(RULES_OF_A_SECTION // 5):
            drawn = [rules.rule() for _ in range(v.rng.randint(1, 9))]
            self.rules += len(drawn)
            commands.append([b"ACL", b"SETUSER", b"u%d" % v.rng.randrange(USERS)] + drawn)
        # One wrong rule spoils the rest of its command: most come alone, too.
        commands += [command[:3] + [rule] for command in commands for rule in command[3:]]
        self.rules += len(commands) - RULES_OF_A_SECTION // 5
        replies = [client.pipeline(commands) for client in self.clients]
        if self.newer:
            self.newer.pipeline(commands)
        for command, *pair in zip(commands, *replies):
            if pair[0] != pair[1]:
                return self.complain("replies to SETUSER", command, pair)
        return self.compare_users()

    def compare_users(self):
        for number in range(USERS):
            name = "u%d" % number
            shown = [client.command("ACL", "GETUSER", name) for client in self.clients]
            if shown[0] is None and shown[1] is None:
                continue
            for reply in shown:  # how 7.0 writes the rules of commands down is its own
                reply[reply.index(b"commands") + 1] = b""
                for selector in reply[reply.index(b"selectors") + 1]:
                    selector[selector.index(b"commands") + 1] = b""
                reply[1] = sorted(set(reply[1]) - {b"sanitize-payload"})  # the usual is not shown
            if shown[0] != shown[1]:
                return self.complain("users", name, shown)
        if self.newer:
            # Valkey 9.1 also lists database permissions (alldbs), which Redis 7.2 does not have.
            lists = [[re.sub(rb" (skip-)?sanitize-payload|(?<=[ (])alldbs ", b"", line)
                      for line in client.must("ACL", "LIST")]
                     for client in (self.newer, self.clients[1])]
            for pair in zip(*lists):
                if pair[0] != pair[1]:
                    return self.complain("texts", "ACL LIST", pair)
        return True

    def ask(self, v):
        asked = []
        while len(asked) < CHECKS_OF_A_SECTION:
            line = command_line(v)
            if line[0].upper() not in NOT_COMPARED and sum(map(len, line)) < 10000:
                asked.append((b"u%d" % v.rng.randrange(USERS), line))
        replies = [client.pipeline([[b"ACL", b"DRYRUN", user] + line for user, line in asked])
                   for client in self.clients]
        self.checks += len(asked)
        for (user, line), reference, subject in zip(asked, *replies):
            pair = [in_newer_words(reply, user) for reply in (reference, subject)]
            self.denied += b"has no permissions" in pair[1]
            if pair[0] == pair[1]:
                continue
            if not senseless(self.clients[0], line, *pair):
                return self.complain("verdicts on %s" % user.decode(), line, pair)
            self.senseless += 1
        return True

    def run(self, seed, rules, checks):
        section = 0
        while self.rules < rules or self.checks < checks:
            v = Vocabulary(random.Random("%d/%d" % (seed, section)))
            if not self.set_users(Rules(v, self.names)) or not self.ask(v):
                print("--seed %d, section %d" % (seed, section))
                return False
            section += 1
        print("%d rules, %d checks (%d denied, %d of lines without sense differ): equal" % (
            self.rules, self.checks, self.denied, self.senseless))
        return self.denied > self.checks // 20


def keeps_no_old_rights(server, seconds):
    """Clients of one user ask and ask; each knows which change was answered before it sent."""
    admin = server.connect()
    admin.must("ACL", "SETUSER", "busy", "reset", "on", "nopass", "~*", "+ping", "+multi", "+exec")
    state = {"allowed": None, "number": 0, "stop": False}
    wrong, asked = [], [0] * 4

    def ask(index):
        client = server.connect()
        client.must("AUTH", "busy", "")
        while not state["stop"]:
            before = dict(state)
            reply = client.command("GET", "k") if index % 2 == 0 else parse(
                client.pipeline([["MULTI"], ["GET", "k"], ["EXEC"]])[1])
            asked[index] += 1
            if before["allowed"] is not None and state["number"] == before["number"] and \
                    isinstance(reply, ReplyError) == before["allowed"]:
                wrong.append((before, reply))

    threads = [threading.Thread(target=ask, args=(index,)) for index in range(len(asked))]
    for thread in threads:
        thread.start()
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        allow = state["number"] % 2 == 0
        state.update(allowed=None, number=state["number"] + 1)
        admin.must("ACL", "SETUSER", "busy", "+get" if allow else "-get")
        state.update(allowed=allow)
        time.sleep(0.001)
    state["stop"] = True
    for thread in threads:
        thread.join()
    print("%d changes beside %d commands: %d ran with old rights" % (
        state["number"], sum(asked), len(wrong)))
    return not wrong


# What a command does to all keys, or shows of them, is a matter of the right to run it.
NOT_OF_SINGLE_KEYS = ["-flushall", "-flushdb", "-swapdb", "-debug", "-config", "-shutdown", "-acl",
                      "-client|kill", "-client|pause", "-client|reply", "-auth", "-hello", "-reset",
                      "-replicaof", "-slaveof", "-monitor", "-bgsave", "-save", "-backup", "-wait",
                      "-waitaof", "-bgrewriteaof", "-compact"]
OWN_KEYS = [b"a", b"b", b"{t}1", b"fl"]
READABLE_KEYS = [b"c", b"n1"]
OTHER_KEYS = [b"d", b"{t}2", b"{}x", b"n2", b"big", b"k" * 300]


def state_of(admin, keys):
    """What becomes of a value, and how often it was used: here each access counts."""
    commands = [["DEBUG", "DIGEST-VALUE", key] for key in keys] + [["OBJECT", "FREQ", key]
                                                                   for key in keys]
    return dict(zip([(kind, key) for kind in ("value", "accesses") for key in keys],
                    admin.pipeline(commands)))


def stays_with_its_keys(server, commands, seed):
    """A user who may run nearly everything sends random commands: no key but its own is used."""
    admin = server.connect()
    v = Vocabulary(random.Random("%d/keys" % seed))
    makers = [lambda key: ["SET", key, "text"], lambda key: ["RPUSH", key, "1", "2", "3"],
              lambda key: ["SADD", key, "1", "2", "a"],
              lambda key: ["HSET", key, "f", "1", "g", "2"],
              lambda key: ["ZADD", key, "1", "1", "2", "b"]]
    admin.must("ACL", "SETUSER", "fenced", "reset", "on", "nopass", "+@all",
               *(b"~" + key for key in OWN_KEYS), *(b"%R~" + key for key in READABLE_KEYS))
    for rule in NOT_OF_SINGLE_KEYS:
        admin.command("ACL", "SETUSER", "fenced", rule)  # some of which there may be none
    sent = 0
    while sent < commands:
        admin.must("FLUSHALL")
        for key in OWN_KEYS + READABLE_KEYS + OTHER_KEYS:
            admin.must(*v.pick(makers)(key))
        with server.connect() as fenced:
            fenced.must("AUTH", "fenced", "")
            for _ in range(20):
                before = state_of(admin, OTHER_KEYS + READABLE_KEYS)
                lines = [line for line in (command_line(v) for _ in range(5))
                         if line[0].upper() not in (b"QUIT", b"AUTH", b"HELLO", b"RESET")]
                fenced.pipeline(lines)
                sent += len(lines)
                after = state_of(admin, OTHER_KEYS + READABLE_KEYS)
                touched = [what for what in before if before[what] != after[what] and not (
                    what[0] == "accesses" and what[1] in READABLE_KEYS)]
                if touched:
                    print("--seed %d: used without a right: %r by one of %r"
                          % (seed, touched, lines))
                    return False
    print("%d commands of a user with few keys: no other key was used" % sent)
    return True


OPTIONS = [
    option("--reference", default=references.valkey_server(),
           help="a server of Redis 7.2 or later, for the texts of ACL LIST"),
    option("--rules", type=int, default=20000),
    option("--checks", type=int, default=20000),
    option("--seconds", type=float, default=2, help="of changes under load"),
]


def run(options):
    newer = None
    if options.reference:
        newer = ServerProcess(options.reference, ["--save", ""])
    else:
        references.skip_valkey()
    with newer or contextlib.nullcontext(), \
            ServerProcess(REDIS_SERVER, ["--save", ""]) as reference, \
            ServerProcess(options.server, SUBJECT_FLAGS) as subject:
        campaign = Campaign(reference, subject, newer)
        passed = {
            "rules and checks": campaign.run(options.seed, options.rules, options.checks),
            "revoked permissions": keeps_no_old_rights(subject, options.seconds),
            "key permissions": stays_with_its_keys(subject, options.checks // 2, options.seed),
        }
    return ["the test of %s failed" % part for part in passed if not passed[part]]


if __name__ == "__main__":
    sys.exit(run_campaign(__doc__, run, options=OPTIONS, seed=True))
