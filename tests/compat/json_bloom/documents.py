"""Random JSON texts, and random paths that Redis accepts.

The name of a member usually tells the kind of its value. A path can therefore aim at a number or
an array without knowing the document, so the commands do not depend on earlier replies.
"""

import json
import random

NAMES = {"number": ("n", "m"), "string": ("s", "é"), "boolean": ("t",), "null": ("z",),
         "array": ("a", "i", "f", "r"), "object": ("o", "p")}
KIND_OF = {name: kind for kind, names in NAMES.items() for name in names}
ODD_NAMES = ("", "0", "12", "a b", "it's", 'say "x"', "x.y", "x,y", "back\\slash", "new\nline", "$",
             "*", "[0]", "a-b", "名前", "😀", "long" * 70)
INTEGERS = ("0", "1", "2", "3", "7", "-1", "-5", "100", "255", "-129", "70000", "4294967296")
FRACTIONS = ("0.5", "1.5", "-2.25", "1.0", "3.0", "0.1", "3.14159", "-7.3", "1e2", "2.5E-3", "0.0")
EXTREMES = ("9223372036854775807", "-9223372036854775808", "9223372036854775808", "1e21", "-0",
            "18446744073709551615", "18446744073709559999", "9007199254740993", "-0.0", "1e308",
            "1e-7", "1e15", "1e16", "0.00001", "5e-324", "123456789.125", "0.30000000000000004")
STRINGS = ('""', '"a"', '"abc"', '"Abd"', '"hello world"', '"12"', '"true"', '"é"', r'"\u00e9"',
           r'"\ud83d\ude00"', r'"q\"b\\s\/"', r'"\b\f\n\r\t"', r'"\u0000\u001f\u007f"', '"日本"')
BAD_TEXTS = ("", " ", "{", "[1,", "[1,]", '{"a":}', '{"a":1,}', '{"a" 1}', "{a:1}", "nul", "tru",
             "abc", "'a'", '"open', "01", "1.", ".5", "+1", "-", "1e", "1e999", "NaN", "1 2",
             "[] x", "[1 2]", "{1:2}", r'"\x"', r'"\u12"', r'"\ud83d"', r'"\ude00"', '"a\nb"',
             "\n\n ]", "\ufeff1", "1\0", "// c\n1", "[" * 129 + "]" * 129)
PATTERNS = ('"^a"', '"b"', '"(?i)^ab"', '"[0-9]+$"', '"o w|é"', '"^.$"', '""')
LITERALS = (*INTEGERS[:8], "1.5", "1.0", "0.1", '"abc"', "'a'", '""', "true", "false", "null")
OPERATORS = ("==", "==", "!=", "<", "<=", ">", ">=")
LARGE_ITEMS = 300


class Dice:
    """Uses only `random()`, whose sequence is the same in every version of Python."""

    def __init__(self, seed):
        self.fraction = random.Random(seed).random

    def chance(self, share):
        return self.fraction() < share

    def between(self, least, most):
        return least + int(self.fraction() * (most - least + 1))

    def pick(self, choices):
        return choices[int(self.fraction() * len(choices))]

    def several(self, draw, least, most):
        return [draw() for _ in range(self.between(least, most))]

    def noise(self, size):
        return "".join("%012x" % int(self.fraction() * 2**48) for _ in range(size // 12 + 1))[:size]


class Texts:
    """Draws JSON texts."""

    def __init__(self, dice):
        self.dice = dice

    def number(self):
        return self.dice.pick(self.dice.pick((INTEGERS,) * 6 + (FRACTIONS,) * 3 + (EXTREMES,)))

    def value(self, depth=2, kind=None):
        dice = self.dice
        kind = kind or dice.pick(("number", "number", "string", "string", "boolean", "null",
                                  "array", "object"))
        if kind == "number":
            return self.number()
        if kind == "string":
            return '"%s"' % dice.noise(dice.between(60, 3000)) if dice.chance(0.01) \
                else dice.pick(STRINGS)
        if kind == "array":
            return self._array(lambda: self.value(depth - 1), depth)
        if kind == "object":
            names = dice.several(self.name, 0, 3 + 3 * depth) if depth > 0 else ()
            return self._object(names, depth)
        return "null" if kind == "null" else dice.pick(("true", "false"))

    def name(self):
        return self.dice.pick(ODD_NAMES if self.dice.chance(0.08) else tuple(KIND_OF))

    def document(self):
        if self.dice.chance(0.07):
            return self.value()
        names = [name for name in KIND_OF if self.dice.chance(0.9)]
        return self._object(names + self.dice.several(self.name, 0, 2), 3)

    def large_document(self):
        """It has about 100 KB, so it is stored in pieces."""
        dice = self.dice
        rows = ('{"n":%d,"s":"%s","t":true,"a":[%d,"x"],"o":%s}'
                % (row, dice.noise(200), row % 7, self.value(1, "object"))
                for row in range(LARGE_ITEMS))
        members = ('"k%d":%s' % (number, self.value(1)) for number in range(LARGE_ITEMS))
        return '{"n":1,"r":[%s],"s":"%s","i":[%s],"o":{%s,"n":2,"s":"x","a":[]},%s}' % (
            ",".join(rows), dice.noise(dice.pick((10, 5000, 70000))),
            ",".join(map(str, range(4 * LARGE_ITEMS))), ",".join(members),
            ",".join(self._member(name, 2) for name in "mtzafp"))

    def _array(self, draw, depth):
        separator = self.dice.pick((",",) * 9 + (" ,\n\t",))
        return "[%s]" % separator.join(self.dice.several(draw, 0, 5) if depth > 0 else ())

    def _object(self, names, depth):
        return "{%s}" % ",".join(self._member(name, depth - 1) for name in names)

    def _member(self, name, depth):
        dice = self.dice
        kind = KIND_OF.get(name) if dice.chance(0.9) else None
        element = {"i": lambda: dice.pick(INTEGERS), "f": lambda: dice.pick(FRACTIONS),
                   "r": lambda: self._object("nst" + dice.pick("mazo"), depth)}.get(name)
        value = self._array(element, depth) if kind and element else self.value(depth, kind)
        return "%s:%s" % (json.dumps(name, ensure_ascii=dice.chance(0.2)), value)


class Paths:
    """Draws paths. `most_index` bounds the indexes, and `texts` supplies the names."""

    def __init__(self, texts, most_index):
        self.texts, self.dice, self.most_index = texts, texts.dice, most_index

    def index(self):
        if self.dice.chance(0.5):
            return self.dice.pick((0, 0, 1, -1))
        return self.dice.between(-self.most_index, self.most_index)

    def path(self, kind=None):
        """A path that probably selects values of this kind. One in four has the legacy form."""
        dice = self.dice
        steps = "" if dice.chance(0.04) else \
            "".join(self._container() for _ in range(dice.pick((0, 0, 0, 0, 0, 1, 1, 1, 2)))) \
            + self._last_steps(kind if kind and dice.chance(0.9) else dice.pick(tuple(NAMES)))
        if dice.chance(0.75):
            return "$" + steps
        # Without its dot, a path that begins with a dollar sign would not be a legacy path.
        return steps[1:] if steps[1:2].isalpha() and dice.chance(0.4) else steps or "."

    def _container(self):
        roll = self.dice.fraction()
        if roll < 0.45:
            return self._name(self.dice.pick(NAMES["object"]))
        if roll < 0.9:
            return self._name("r") + self._elements()
        return self.dice.pick((".*", "[*]", "['o','p']", "..o", "..r[*]"))

    def _last_steps(self, kind):
        dice = self.dice
        name, roll = dice.pick(NAMES[kind]), dice.fraction()
        if roll < 0.55:
            return self._name(name)
        if roll < 0.65:
            return ".." + (name if name.isascii() and dice.chance(0.7) else self._names(name))
        if roll < 0.72:
            return self._names(*dice.several(self.texts.name, 1, 2), name)
        if roll < 0.76:
            return self._name("k%d" % abs(self.index()) if dice.chance(0.5) else self.texts.name())
        if roll < 0.8:
            return dice.pick((".*", ".*", "[*]", "..*", "..[0]", "[?(%s)]" % self._condition()))
        array = dice.pick("aif") if kind == "number" else "r" if kind == "object" else "a"
        return self._name(array) + self._elements()

    def _name(self, name):
        if name.isascii() and name.replace("-", "").isalnum() and self.dice.chance(0.85):
            return "." + name
        return self.dice.pick(("", "", "", ".")) + self._names(name)

    def _names(self, *names):
        quote = self.dice.pick("'\"")
        return "[%s]" % self.dice.pick((",", ", ")).join(
            quote + name.replace("\\", "\\\\").replace(quote, "\\" + quote) + quote
            for name in names)

    def _elements(self):
        dice, roll = self.dice, self.dice.fraction()
        if roll < 0.45:
            return "[%d]" % self.index()
        if roll < 0.55:
            return dice.pick(("[*]", ".*"))
        if roll < 0.65:
            return "[%s]" % ",".join(map(str, dice.several(self.index, 2, 3)))
        if roll < 0.8:
            ends = (self.index() if dice.chance(0.7) else "" for _ in range(2))
            return "[%s:%s%s]" % (*ends, dice.pick(("", "", ":", ":1", ":2", ":3")))
        return dice.pick(("[?(%s)]", "[?(%s)]", "[?%s]")) % self._condition()

    def _condition(self, depth=2):
        dice, roll = self.dice, self.dice.fraction()
        if roll < 0.25 and depth:
            parts = (dice.pick(("%s", "(%s)")) % self._condition(depth - 1) for _ in range(2))
            return dice.pick((" && ", " || ", "&&")).join(parts)
        if roll < 0.35:
            return self._query()
        if roll < 0.45:
            return "%s =~ %s" % (dice.pick(("@.s", "@.s", "@", "@.n")), dice.pick(PATTERNS))
        operator = dice.pick(OPERATORS)
        if dice.chance(0.2):
            # Redis finds an element of a packed array unequal to the same number in another place.
            sides = dice.several(lambda: self._query(operator not in ("==", "!=")), 2, 2)
        else:
            sides = [self._query(), dice.pick(LITERALS)][::-1 if dice.chance(0.1) else 1]
        return dice.pick(("%s %s %s", "%s%s%s")) % (sides[0], operator, sides[1])

    def _query(self, with_elements=True):
        members = ("@.n", "@.n", "@.n", "@.s", "@.t", "@.z", "@['m']", "@.o", "@..n", "$.n")
        return self.dice.pick(members + ("@", "@", "@.a[0]", "@.a[*]", "$.i[0]") * with_elements)
