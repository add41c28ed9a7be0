"""The scenarios of paging_test.py, and the keys on which they run.

A scenario is a generator of batches, and every page is evicted before each batch. A batch has one
step for each of several keys. Its steps share no key, so each of them finds all of its pages cold.
"""

import collections
import itertools

import family_grammars
from command_grammar import Vocabulary
from harness.checks import PATIENCE_S, eventually
from harness.resp import encode, parse
from paging_grammar import (ANY_TYPE, DEEP_ITEMS, KINDS, MANY, MEDIUM_ITEMS, SMALL_ITEMS, WHOLE,
                            Arguments, StringArguments, field)

PAST_MS = 1_000_000_000_000
KEYS_PER_SLOW_STEP = 48
# The keys of a kind get their numbers of items from these ranges in turn.
SIZES = [MEDIUM_ITEMS, *[SMALL_ITEMS] * 30, DEEP_ITEMS, *[SMALL_ITEMS] * 32]

RUN_COMMANDS = """local replies, at = {}, 1
while at <= #ARGV do
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end
return replies"""
# These commands wait for the key "awaited", which then appears as a copy of a cold collection.
BLOCKING = {
    "list": ("BLPOP awaited 0", "BRPOP awaited 0", "BLMOVE awaited other side side 0",
             "BLMPOP 0 1 awaited side COUNT many"),
    "zset": ("BZPOPMIN awaited 0", "BZPOPMAX awaited 0", "BZMPOP 0 1 awaited MIN COUNT many"),
    "stream": ("XREAD COUNT few BLOCK 0 STREAMS awaited id",)}
RANDOM_PICKS = {"set": "SRANDMEMBER", "hash": "HRANDFIELD", "zset": "ZRANDMEMBER"}

# Each step is a list of commands. If there is an `action`, it runs instead of them: it gets each
# server in turn and returns a list of replies, and the steps only describe it.
Batch = collections.namedtuple("Batch", "name steps cost action", defaults=(MANY, None))


class Keys:
    """The keys of one kind. `batches` yields the batches that run on them, without end."""

    def __init__(self, campaign, name, count):
        self.campaign, self.rng = campaign, campaign.rng
        self.name, self.kind = name, KINDS[name]
        self.names = ["%s:%d" % (name, number) for number in range(count)]
        self.items = dict(zip(self.names, itertools.cycle(SIZES)))
        self.new_ids = itertools.count(DEEP_ITEMS.stop)
        self.payloads = collections.defaultdict(list)  # It has replies of DUMP for each size.
        self.unused_templates = []
        for key in self.names:
            self.fill(key)
        self.batches = self._run_scenarios()

    def _run_scenarios(self):
        while True:
            scenario, = self.rng.choices(list(SCENARIOS), list(SCENARIOS.values()))
            yield from scenario(self)

    def fill(self, key):
        """Most values are restored from earlier ones, which is much faster than adding items."""
        items = self.items[key]
        payloads = self.payloads[items]
        if self.rng.random() < len(payloads) / (3 if items is SMALL_ITEMS else 1):
            self.campaign.prepare([["RESTORE", key, 0, self.rng.choice(payloads), "REPLACE"]])
            return
        commands = self.kind.fill(key, self.rng.choice(items))
        if self.name == "timed-stream":
            commands = [self.campaign.stamp([command])[0] if command[0] != "XADD" else command
                        for command in commands]
        self.campaign.prepare([["DEL", key], *commands])
        if self.name != "string":
            payloads.append(self.campaign.ask("DUMP", key))

    def _sizes(self, keys):
        commands = [[self.kind.size_command, key] for key in keys]
        if self.name == "expiring-hash":  # No field is due at this time, so none is removed.
            commands = [["DEBUG", "APPLY", PAST_MS, 0, *command] for command in commands]
        return map(parse, self.campaign.reference.client.pipeline(commands))

    def _usable_size(self, key, size):
        """A value that has become much smaller or larger is compared and then replaced."""
        items = self.items[key]
        if 0.6 * items.start <= size / self.kind.scale <= 2 * items.stop:
            return size
        self.campaign.prepare(self.campaign.stamp([["DEBUG", "DIGEST-VALUE", key]]))
        self.fill(key)
        return next(self._sizes([key]))

    def arguments(self, pairs=True, slow=False):
        """Returns the arguments for each step of a batch, which gets one or two keys of its own."""
        width = 2 if pairs else 1
        steps = -(-len(self.names) // KEYS_PER_SLOW_STEP) if slow else len(self.names) // width
        keys = self.rng.sample(self.names, steps * width)
        sizes = list(map(self._usable_size, keys, self._sizes(keys)))
        make = StringArguments if self.name == "string" else Arguments
        return [make(self.rng, keys[at:at + width], sizes[at], self.campaign.ask, self.new_ids)
                for at in range(0, len(keys), width)]

    def are_alike(self, arguments):
        """Returns whether the two keys have values of about the same size."""
        return self.items[arguments.key()] is self.items[arguments.other()]

    def next_template(self):
        """Every template is used once before any is repeated, so a short run has most of them."""
        if not self.unused_templates:
            self.unused_templates = self.kind.templates + self.rng.sample(ANY_TYPE, 2)
            self.rng.shuffle(self.unused_templates)
        return self.unused_templates.pop()


def each(name, all_arguments, *words):
    """Returns a batch of one command, in which %s in a word stands for the key of the step."""
    return Batch(name, [[[name, *(str(word).replace("%s", arguments.key()) for word in words)]]
                        for arguments in all_arguments])


def single_command(keys):
    template = keys.next_template()
    pairs = any(word.startswith("other") for word in template.words)
    steps = [[arguments.expand(template.words)]
             for arguments in keys.arguments(pairs, slow=template.cost == WHOLE)]
    if template.stamped or keys.rng.random() < 0.1:
        steps = list(map(keys.campaign.stamp, steps))
    yield Batch(template.words[0], steps, template.cost)


def _several_commands(keys, name, wrap, may_block=True):
    """Each step has commands that mostly use the same key. `wrap` gets them and their keys."""
    rng, steps = keys.rng, []
    templates = [template for template in keys.kind.templates
                 if may_block or not template.words[0].startswith(("BL", "BR", "BZ"))]
    weights = [1 / KEYS_PER_SLOW_STEP if template.cost == WHOLE else 1 for template in templates]
    for arguments in keys.arguments():
        chosen = rng.choices(templates, weights, k=rng.randint(2, 5))
        commands = [arguments.expand(template.words) for template in chosen]
        # After a COPY, the later commands use a value that has just arrived.
        if rng.random() < 0.2 and keys.are_alike(arguments):
            commands.insert(rng.randrange(2), ["COPY", *reversed(arguments.keys), "REPLACE"])
        commands = wrap(commands, arguments.keys)
        stamped = any(template.stamped for template in chosen)
        steps.append(keys.campaign.stamp(commands) if stamped else commands)
    yield Batch("%s on %s" % (name, keys.name), steps)


def transaction(keys):
    return _several_commands(keys, "EXEC", lambda commands, _: [["MULTI"], *commands, ["EXEC"]])


def script(keys):
    def call(commands, names):
        declared = names[:keys.rng.randrange(3)]  # A script need not declare its keys.
        return [["EVAL", RUN_COMMANDS, len(declared), *declared,
                 *(word for command in commands for word in (len(command), *command))]]
    return _several_commands(keys, "EVAL", call)


def pipeline(keys):
    """An earlier command may empty the key, so a blocking command could wait forever."""
    return _several_commands(keys, "pipeline", lambda commands, _: commands, may_block=False)


def other_grammar(keys):
    """The grammars of the differential test add rare options and invalid arguments."""
    if not keys.kind.family:
        return
    family = family_grammars.FAMILIES[keys.kind.family]
    copies = [b"%s:%s" % (keys.name.encode(), suffix) for suffix in (b"a", b"b")]
    vocabulary = Vocabulary(keys.rng)
    vocabulary.key = lambda: keys.rng.choice(copies)
    originals = keys.arguments(slow=True)[0].keys
    yield Batch("COPY", [[["COPY", *pair]] for pair in zip(originals, copies)])
    for name in keys.rng.choices(sorted(family), k=6):
        command = [name.encode(), *family[name][1](vocabulary)]
        if not family_grammars.unsafe(command):
            yield Batch(name, [keys.campaign.stamp([command])], WHOLE)
    yield Batch("DEBUG DIGEST-VALUE",
                [keys.campaign.stamp([["DEBUG", "DIGEST-VALUE", *copies], ["DEL", *copies]])])


def renaming(keys):
    """Two keys exchange their values."""
    pairs = [arguments for arguments in keys.arguments() if keys.are_alike(arguments)]
    yield each("RENAME", pairs, "%s", "%s:aside")
    yield Batch("RENAMENX", [[["RENAMENX", pair.other(), pair.key()]] for pair in pairs])
    yield Batch("RENAME", [[["RENAME", pair.key() + ":aside", pair.other()]] for pair in pairs])


def moving(keys):
    """A command runs on a key that was moved to another database, which is then swapped in."""
    moved, swap, steps = keys.arguments(slow=True), ["SWAPDB", 0, 1], []
    for arguments in moved:
        template = keys.rng.choice(keys.kind.templates)
        command = [arguments.expand(template.words)]
        steps.append([swap, *(keys.campaign.stamp(command) if template.stamped else command), swap])
    yield each("MOVE", moved, "%s", 1)
    yield Batch("SWAPDB", steps)
    yield Batch("MOVE", [[["SELECT", 1], ["MOVE", arguments.key(), 0],
                          ["DEL", arguments.other(), arguments.result()], ["SELECT", 0]]
                         for arguments in moved])


def expiring(keys):
    """Keys or some fields get a time to live that has ended for every later command."""
    stamp = keys.campaign.stamp
    if keys.name == "expiring-hash":
        steps = []
        for arguments in keys.arguments():
            fields = [field(arguments.index()) for _ in range(arguments.many())]
            steps.append([["DEBUG", "APPLY", PAST_MS, 0, "HPEXPIRE", arguments.key(), 1000,
                           "FIELDS", len(fields), *fields]])
        yield Batch("HPEXPIRE", steps)
        return
    originals = keys.arguments()
    copies = [arguments.key() + ":dying" for arguments in originals]
    yield each("COPY", originals, "%s", "%s:dying")
    yield Batch("PEXPIRE", [stamp([["PEXPIRE", key, 1]]) for key in copies])
    keys.campaign.now_ms += 2
    yield Batch("DEL", [stamp([[keys.kind.size_command, key], ["DEL", key]]) for key in copies])


def dump_and_restore(keys):
    """The payloads may differ, because they show how the items are divided into pages."""
    source, target = keys.arguments(slow=True)[0].keys

    def action(peer):
        payload = peer.client.must("DUMP", source)
        return [peer.client.raw_command("RESTORE", target, 0, payload, "REPLACE")]
    yield Batch("DUMP and RESTORE", [[source, target]], WHOLE, action)


def sorting_by_other_keys(keys):
    if "hash" not in keys.name and keys.name != "string":
        return
    arguments, numbers = keys.arguments(slow=True)[0], keys.name + ":numbers"
    by, get = (keys.name + ":*" + ("->" + arguments.field().decode() if "hash" in keys.name else "")
               for _ in range(2))
    chosen = keys.rng.choices(range(len(keys.names)), k=5)
    yield Batch("RPUSH", [[["DEL", numbers], ["RPUSH", numbers, *chosen]]])
    yield Batch("SORT BY other keys", [[["SORT", numbers, "BY", by, "GET", get, "ALPHA"]]])


def random_picks(keys):
    """Without a stamp each server picks other members, so only their number is compared."""
    if keys.name not in RANDOM_PICKS:
        return
    picks = [(arguments.key(), arguments.few()) for arguments in keys.arguments()]

    def pick(peer):
        return [b"%d" % len(peer.client.must(RANDOM_PICKS[keys.name], *words)) for words in picks]

    def pop_and_add(peer):
        return [peer.client.raw_command("SADD", key, *peer.client.must("SPOP", key, count))
                for key, count in picks]

    yield Batch(RANDOM_PICKS[keys.name], picks, MANY, pick)
    if keys.name == "set":
        yield Batch("SPOP", picks, MANY, pop_and_add)


def _served(blocking, waking, evicts=False):
    """`evicts` says that the blocking command loads the key before it waits."""
    def action(peer):
        peer.waiter.send(encode(*blocking))
        eventually("the client waits", lambda: peer.info("clients", "total_blocking_keys") == [1],
                   PATIENCE_S)
        if evicts:
            peer.spill()
        return [peer.client.raw_command(*waking), peer.waiter.read_reply()]
    return Batch("served " + blocking[0], [[blocking, waking]], MANY, action)


def blocking_command(keys):
    if keys.name not in BLOCKING:
        return
    arguments = keys.arguments(slow=True)[0]
    key, awaited = arguments.key(), keys.name + ":awaited"
    blocking = [awaited if word == "awaited" else word
                for word in arguments.expand(keys.rng.choice(BLOCKING[keys.name]).split())]
    if keys.name == "stream":  # The stream must have an entry behind the ID.
        blocking[-1] = keys.rng.choice(("0", arguments.early_id()))
    yield _served(blocking, [keys.rng.choice(("COPY", "RENAME")), key, awaited])
    yield each("RENAME", [arguments], awaited, key)
    if keys.name == "stream":
        yield each("XGROUP", [arguments], "CREATE", key, "waiting", "$")
        yield _served(["XREADGROUP", "GROUP", "waiting", "c", "BLOCK", 0, "STREAMS", key, ">"],
                      ["XADD", key, arguments.new_id(), "f", arguments.member()], evicts=True)
        yield each("XGROUP", [arguments], "DESTROY", key, "waiting")


SCENARIOS = {single_command: 150, transaction: 8, script: 8, pipeline: 8, other_grammar: 3,
             renaming: 2, moving: 1, expiring: 3, dump_and_restore: 2, sorting_by_other_keys: 3,
             random_picks: 4, blocking_command: 6}
