"""Random valid and invalid commands on JSON documents and Bloom filters.

A section is a list of commands that begins with an empty database. The commands ask for no size in
bytes, because those differ between the servers.
"""

import math
import struct
from typing import NamedTuple

from harness.resp import to_bytes
from json_bloom.documents import BAD_TEXTS, FRACTIONS, INTEGERS, LARGE_ITEMS, Dice, Paths, Texts

SECTION_COMMANDS = 250
DOCUMENTS, FILTERS = ("doc0", "doc1", "doc2"), ("bf0", "bf1", "bf2")
BAD_INTEGERS = ("", "x", "1.5", "+1", " 1", "01", "9223372036854775808")
INTEGER_LIMITS = ("9223372036854775807", "-9223372036854775807", "100000", "-100000")
BAD_RATES = ("0", "1", "-0.1", "2", "x", "", "nan", "inf")
BAD_CAPACITIES = ("0", "-1", "1073741825", "1.5", "x", "")
BAD_EXPANSIONS = ("-1", "32769", "x", "")


class Section(NamedTuple):
    name: str
    protocol: int
    commands: list[list[bytes]]


def draw_section(seed, number):
    """Of ten sections, two have Bloom filters and one has large documents."""
    dice, kind = Dice("%d/%d" % (seed, number)), number // 2 % 10
    grammar = BloomGrammar(dice) if kind in (1, 6) else JsonGrammar(dice, large=kind == 2)
    commands = [["SET", "text", "plain"], *grammar.first_commands()]
    last = grammar.last_commands()
    while len(commands) + len(last) < SECTION_COMMANDS:
        commands += grammar.draw()
    commands = commands[:SECTION_COMMANDS - len(last)] + last
    return Section("section %d" % number, 2 + number % 2,
                   [list(map(to_bytes, command)) for command in commands])


class Grammar:
    """What both types share. A subclass has `keys`, and `table` with a function for each name."""

    keys = ()

    def __init__(self, dice):
        self.dice = dice

    def key(self):
        return self.dice.pick(("text", "absent", "other") if self.dice.chance(0.04) else self.keys)

    def rarely(self, bad, usual):
        return self.dice.pick(bad) if self.dice.chance(0.04) else usual

    def optional(self, *words, share=0.5):
        return list(words) if self.dice.chance(share) else []

    def some_of(self, *words):
        return list(words[:self.dice.between(0, len(words))])

    def generic(self):
        key = self.key()
        return self.dice.pick((
            ["TYPE", key], ["EXISTS", key], ["DEL", key], ["DEL", "absent"], ["GET", key],
            ["LLEN", key], ["RENAME", *self.dice.several(lambda: self.dice.pick(self.keys), 2, 2)],
            ["PERSIST", key],
            ["PEXPIREAT", key, 4_000_000_000_000], ["PEXPIRETIME", key], ["PEXPIRETIME", key]))

    def spelled(self, command):
        """The command, sometimes in lower case, or cut after a word."""
        if self.dice.chance(0.1):
            command[0] = command[0].lower()
        return command[:self.dice.between(1, len(command))] if self.dice.chance(0.02) else command


class JsonGrammar(Grammar):
    keys = DOCUMENTS

    def __init__(self, dice, large):
        super().__init__(dice)
        self.large, self.texts = large, Texts(dice)
        self.keys = DOCUMENTS[:2] if large else DOCUMENTS
        self.paths = Paths(self.texts, LARGE_ITEMS if large else 4)
        path, index = self.paths.path, self.index
        self.writes = [("SET", self.set)] * 5 + [
            ("MERGE", lambda: [path("object"), self.text("object")]),
            ("MERGE", lambda: [path(), self.text()]),
            ("MSET", self.mset),
            ("DEL", lambda: self.optional(path(), share=0.97)),
            ("FORGET", lambda: [path()]),
            ("CLEAR", lambda: self.optional(path(), share=0.97)),
            ("NUMINCRBY", lambda: [path("number"), self.text("number")]),
            ("NUMINCRBY", lambda: [path("number"), dice.pick(INTEGERS)]),
            ("NUMMULTBY", lambda: [path("number"), self.text("number")]),
            ("NUMPOWBY", lambda: [path("number"), dice.pick(("0", "1", "2", "3", "-1", "0.5"))]),
            ("TOGGLE", lambda: [path("boolean")]),
            ("STRAPPEND", lambda: [*self.optional(path("string"), share=0.95),
                                   self.text("string")]),
            ("ARRAPPEND", lambda: [path("array"), *dice.several(self.text, 1, 3)]),
            ("ARRINSERT", lambda: [path("array"), index(), *dice.several(self.text, 1, 3)]),
            ("ARRPOP", lambda: [*self.reply_format(), *self.optional(
                path("array"), *self.optional(index()), share=0.9)]),
            ("ARRTRIM", lambda: [path("array"), index(), index()])]
        self.reads = [("GET", self.get)] * 6 + [
            ("MGET", lambda: [*dice.several(self.key, 0, 2), path()]),
            ("TYPE", lambda: self.optional(path(), share=0.9)),
            ("RESP", lambda: self.optional(path(), share=0.9)),
            ("STRLEN", lambda: self.optional(path("string"), share=0.9)),
            ("ARRLEN", lambda: self.optional(path("array"), share=0.9)),
            ("OBJLEN", lambda: self.optional(path("object"), share=0.9)),
            ("OBJKEYS", lambda: self.optional(path("object"), share=0.9)),
            ("ARRINDEX", lambda: [path("array"), self.text(), *self.some_of(index(), index())]),
            ("ARRINDEX", lambda: [path("array"), dice.pick(INTEGERS + FRACTIONS)])]

    def first_commands(self):
        return [["BF.ADD", "other", "x"], *map(self.new_document, self.keys)]

    def last_commands(self):
        return [["JSON.GET", key] for key in self.keys]

    def new_document(self, key):
        text = self.texts.large_document() if self.large else self.texts.document()
        return ["JSON.SET", key, self.dice.pick("$$."), text]

    def draw(self):
        dice, roll, key = self.dice, self.dice.fraction(), self.key()
        if roll < (0.02 if self.large else 0.08):
            return [self.new_document(key)]
        if roll < 0.12 and dice.chance(0.3):
            copy = ["COPY", dice.pick(self.keys), dice.pick(self.keys), "REPLACE"]
            return [dice.pick((copy, self.generic(), self.generic(), self.generic(),
                               ["JSON.DEBUG", dice.pick(("HELP", "nothing"))]))]
        if roll > 0.995:
            return self.vector()
        is_write = roll < 0.6
        name, arguments = dice.pick(self.writes if is_write else self.reads)
        command = self.spelled(["JSON." + name, key, *arguments()])
        if self.large and is_write and command[2:3] in ([], ["$"], ["."]):
            return [command, self.new_document(key)]  # It may have removed the large document.
        if dice.chance(0.01):
            command.append(dice.pick(("1", "x")))
        # Reading the document back finds a wrong change at the command that made it.
        is_read_back = is_write and dice.chance(0.03 if self.large else 0.3)
        return [command, ["JSON.GET", key]] if is_read_back else [command]

    def index(self):
        return self.rarely(BAD_INTEGERS + INTEGER_LIMITS, self.paths.index())

    def text(self, kind=None):
        if self.dice.chance(0.04):
            return self.dice.pick(BAD_TEXTS + (b'"\xff"', b'"\xc0\x80"'))
        return self.texts.value(kind=kind if self.dice.chance(0.95) else None)

    def set(self):
        dice = self.dice
        kind = dice.pick(("number", "string", "boolean", "array", "object"))
        options = dice.pick((["NX"], ["XX"], ["nx"], ["xx"], ["FORMAT", "JSON"])) \
            if dice.chance(0.3) else []
        return [self.paths.path(kind), self.text(kind), *self.rarely(
            (["NX", "XX"], ["NX", "NX"], ["FORMAT", "x"], ["FORMAT"], ["FPHA"], ["FPHA", "FP8"]),
            options)]

    def vector(self):
        """Stores fractions with a lower precision, and reads them before and after one change."""
        dice, number = self.dice, lambda: self.dice.pick(FRACTIONS + ("1000.3", "70000.5", "7"))
        text = '{"v":[%s],"x":0.1}' % ",".join(dice.several(number, 2, 5))
        change = dice.pick((("ARRAPPEND", "$.v", number()), ("ARRPOP", "$.v"), ("RESP",),
                            ("ARRINDEX", "$.v", number()), ("DEL", "$.v[0]"), ("TYPE", "$.v[*]")))
        return [["JSON.SET", "vector", "$", text, "FPHA",
                 dice.pick(("FP16", "BF16", "FP32", "fp64"))], ["JSON.GET", "vector"],
                ["JSON." + change[0], "vector", *change[1:]], ["JSON.GET", "vector", "$.v[*]"]]

    def mset(self):
        more = self.dice.several(lambda: [self.key(), self.paths.path(), self.text()], 0, 2)
        return [self.paths.path(), self.text(), *(word for triple in more for word in triple)]

    def reply_format(self):
        name = self.dice.pick(("STRING", "STRINGS", "EXPAND", "EXPAND", "EXPAND1", "expand"))
        return self.optional("FORMAT", name, share=0.1)

    def get(self):
        dice = self.dice
        options = [word for name in ("INDENT", "NEWLINE", "space") if dice.chance(0.08)
                   for word in (name, dice.pick((" ", "\t", "\n", "  ", "")))]
        options += self.optional("NOESCAPE", share=0.02) + self.reply_format()
        paths = [self.paths.path() for _ in range(dice.pick((0, 1, 1, 1, 1, 1, 1, 1, 1, 2, 3)))]
        return paths + options if dice.chance(0.1) else options + paths


def filter_header(capacity, error_rate, expansion):
    """What BF.LOADCHUNK takes for an empty filter of one layer, and the size of that layer."""
    bits_per_item = round(-math.log(error_rate) / math.log(2) ** 2, 9)
    size = (int(capacity * bits_per_item) + 63) // 64 * 8
    hashes = math.ceil(math.log(2) * bits_per_item)
    return struct.pack("<QIII", 0, 1, 5, expansion) + struct.pack(
        "<QQQddIQB", size, 8 * size, 0, error_rate, bits_per_item, hashes, capacity, 0), size


class BloomGrammar(Grammar):
    keys = FILTERS

    def __init__(self, dice):
        super().__init__(dice)
        self.table = [
            ("ADD", lambda: [self.item()]), ("ADD", lambda: [self.item()]),
            ("MADD", self.items), ("MADD", self.items), ("INSERT", self.insert),
            ("EXISTS", lambda: [self.item()]), ("MEXISTS", self.items), ("RESERVE", self.reserve),
            ("CARD", list), ("DEBUG", list),
            ("INFO", lambda: [dice.pick(("CAPACITY", "filters", "ITEMS", "EXPANSION", "x"))]),
            ("SCANDUMP", lambda: [self.rarely(("x", "-1", "99999999"), 0)])]

    def first_commands(self):
        return [["JSON.SET", "other", "$", "1"]]

    def last_commands(self):
        return [["BF.DEBUG", key] for key in self.keys]

    def draw(self):
        dice, roll, key = self.dice, self.dice.fraction(), self.key()
        if roll < 0.03:
            return [["DEL", key], ["BF.RESERVE", key, *self.reserve()]]
        if roll < 0.06:
            return [["DEL", key], ["BF.INSERT", key, *self.insert()]]
        if roll < 0.08:
            return self.load(key)
        if roll < 0.12:
            return [self.generic()]
        name, arguments = dice.pick(self.table)
        command = self.spelled(["BF." + name, key, *arguments()])
        if name == "INFO" and len(command) == 2:  # The whole report has the size in bytes.
            command += ["ITEMS", "x"]
        return [command]

    def item(self):
        return self.rarely((b"", b"\0\xff\r\n", "long" * 100),
                           "item:%d" % self.dice.between(0, 400))

    def items(self):
        return self.dice.several(self.item, 1, self.dice.pick((3, 30)))

    def rate(self):
        return self.rarely(BAD_RATES, self.dice.pick(
            ("0.01", "0.001", "0.1", "0.25", "0.9", "1e-9", "0.0%d" % self.dice.between(1, 99))))

    def capacity(self):
        return self.rarely(BAD_CAPACITIES, self.dice.between(
            1, self.dice.pick((3, 20, 20, 100, 4000, 100_000))))

    def expansion(self):
        return self.rarely(BAD_EXPANSIONS, self.dice.pick((0, 1, 2, 2, 3, 10)))

    def reserve(self):
        return [self.rate(), self.capacity(), *self.optional("EXPANSION", self.expansion()),
                *self.optional("nonscaling", share=0.15)]

    def insert(self):
        return [*self.optional("CAPACITY", self.capacity()), *self.optional("ERROR", self.rate()),
                *self.optional("expansion", self.expansion(), share=0.3),
                *self.optional("NOCREATE", share=0.1), *self.optional("NONSCALING", share=0.1),
                self.rarely(("what",), "ITEMS"), *self.items()]

    def load(self, key):
        """Loads a filter with random bits, so that checks depend on every hash, and reads them."""
        dice = self.dice
        header, size = filter_header(dice.pick((10, 1000, 5000)), dice.pick((0.2, 0.1, 0.01)), 2)
        bits = bytes.fromhex(dice.noise(2 * size))
        return [["DEL", key],
                ["BF.LOADCHUNK", key, 1, self.rarely((header[:-1], header + b"x", b""), header)],
                ["BF.LOADCHUNK", key, self.rarely(("x", 0, size + 2, 5), size + 1), bits],
                ["BF.MADD", key, *self.items()], ["BF.SCANDUMP", key, 1]]
