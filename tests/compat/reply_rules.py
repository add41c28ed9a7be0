"""The checks that stand in for byte equality where allowed_differences.py says so.

Each takes (command, reference reply, subject reply) and says whether the difference is the allowed
one. Errors are never excused, but for one fault of redis-server's: an error reply must be equal.
"""

import math
import re

import dump_payload
from allowed_differences import (CLIENT_FIELDS, LOG_LEVELS, OLD_LOG_LEVELS, OUR_NAMES, TOLERANCE_MS,
                                 rule_for)
from harness.resp import parse
from server_grammar import ALL_NAMES

LISTED = {name.lower() for name in ALL_NAMES}


def same_type(_, reference, subject):
    return reference[:1] == subject[:1] and \
        (reference[:3] in (b"$-1", b"*-1")) == (subject[:3] in (b"$-1", b"*-1"))


def same_set(_, reference, subject):
    return reference[:1] == subject[:1] and sorted(parse(reference)) == sorted(parse(subject))


def same_libraries(_, reference, subject):
    if reference[:1] == b"-" or subject[:1] == b"-":
        return reference == subject
    return sorted(map(repr, parse(reference))) == sorted(map(repr, parse(subject)))


def same_pairs(args, reference, subject):
    if b"*" in args:  # config_names_test.py compares the whole list
        return reference[:1] == subject[:1]
    first, second = parse(reference), parse(subject)
    if reference[:1] == b"*" and subject[:1] == b"*":
        first, second = (list(zip(flat[::2], flat[1::2])) for flat in (first, second))
    return reference[:1] == subject[:1] and sorted(first) == sorted(second)


def reference_count(_, reference, subject):
    return {reference, subject} <= {b":1\r\n", b":2\r\n", b":2147483647\r\n"}


def scan_page(_, reference, subject):
    values = []
    for raw in (reference, subject):
        value = parse(raw)
        if not (isinstance(value, list) and len(value) == 2 and isinstance(value[1], list)):
            return False
        if not value[0].isdigit() or not all(isinstance(key, bytes) for key in value[1]):
            return False
        values.append(value)
    return reference[:4] == subject[:4]


def items_page(args, reference, subject):
    """Both whole: the same items. Else one of them holds a large collection."""
    first, second = parse(reference), parse(subject)
    if args[2] != b"0" or first[0] != b"0" or second[0] != b"0":
        return scan_page(args, reference, subject)
    return sorted(first[1]) == sorted(second[1])


def sorted_elements(args, reference, subject):
    """With BY a constant a set is shown in an order of its own; so are elements of equal weight by
    ALPHA, where Redis looks no further than the first NUL."""
    words = [word.upper() for word in args[2:]]
    first, second = parse(reference), parse(subject)
    if not isinstance(first, list) or not isinstance(second, list) or len(first) != len(second):
        return False
    if b"ALPHA" not in words and b"BY" not in words:
        return False
    return b"LIMIT" in words or sorted(first, key=repr) == sorted(second, key=repr)


def _number(text):
    """A score in one form, whatever its text was; what is none as it is."""
    if isinstance(text, list):
        return [_number(item) for item in text]
    try:
        return repr(float(text))
    except (TypeError, ValueError):
        return text


def same_numbers(_, reference, subject):
    return reference[:1] == subject[:1] and _number(parse(reference)) == _number(parse(subject))


def scored_page(args, reference, subject):
    first, second = parse(reference), parse(subject)
    if args[2] != b"0" or first[0] != b"0" or second[0] != b"0":
        return scan_page(args, reference, subject)
    pairs = [sorted((name, _number(score)) for name, score in zip(items[::2], items[1::2]))
             for items in (first[1], second[1])]
    return pairs[0] == pairs[1]


def listed_commands(_, reference, subject):
    if reference[:1] != subject[:1]:
        return False
    ours = set(parse(subject))
    return set(parse(reference)) & LISTED == ours & LISTED


def command_info(args, reference, subject):
    if len(args) == 2:  # every command: command_table_test.py compares them
        return reference[:1] == subject[:1]
    first, second = parse(reference), parse(subject)
    return reference[:4] == subject[:4] and len(first) == len(second) and all(
        same_command(a, b) for a, b in zip(first, second))


# Scripts may call these since 7.2: there they find nothing instead of waiting.
SCRIPTS_MAY_SINCE_72 = frozenset((b"blpop", b"brpop", b"brpoplpush", b"blmove", b"bzpopmin",
                                  b"bzpopmax", b"wait"))


def without_notes(row):
    """A row of COMMAND INFO without the texts of its key specs, and as 7.2 has it."""
    if row is None:
        return None
    if row[0] in SCRIPTS_MAY_SINCE_72:
        row = row[:2] + [[flag for flag in row[2] if flag != "noscript"]] + row[3:]
    if row[0] in (b"zrank", b"zrevrank"):
        row = [row[0], -3] + row[2:]
    specs = [spec[2:] if spec[0] == b"notes" else
             [pair for pair in spec if pair[0] != b"notes"] for spec in row[8]]
    return row[:8] + [specs] + [[without_notes(sub) for sub in row[9]]]


def same_command(first, second):
    """Two rows of COMMAND INFO are equal in all but texts and the order and number of
    subcommands."""
    first, second = without_notes(first), without_notes(second)
    if first is None or second is None or first[:9] != second[:9] or len(first) != len(second):
        return first == second
    ours = {row[0]: row for row in second[9]}
    return all(row == ours.get(row[0], row) for row in first[9])


def found_keys(args, reference, subject):
    if args[2].upper() in (b"ZRANK", b"ZREVRANK") and len(args) == 6:  # it takes WITHSCORE in 7.2
        return reference.startswith(b"-ERR Invalid number of arg") and subject[:1] == b"*"
    if not args[2].upper().startswith(b"GEORADIUS"):
        return False
    first, second = parse(reference), parse(subject)
    return isinstance(first, list) and all(key in second for key in first)


def command_docs(args, reference, subject):
    if len(args) == 2:  # every command: command_table_test.py compares them
        return reference[:1] == subject[:1]
    first, second = parse(reference), parse(subject)
    if reference[:1] == b"*":
        first, second = (list(zip(flat[::2], flat[1::2])) for flat in (first, second))
    return [name for name, _ in first] == [name for name, _ in second]


def _near(reference, subject, tolerance):
    if reference[:1] != b":" or subject[:1] != b":":
        return False
    first, second = parse(reference), parse(subject)
    if first < 0 or second < 0:
        return first == second
    return abs(first - second) <= tolerance


def near_seconds(_, reference, subject):
    return _near(reference, subject, TOLERANCE_MS // 1000)


def near_milliseconds(_, reference, subject):
    return _near(reference, subject, TOLERANCE_MS)


def _client_fields(line):
    fields = dict(field.partition(b"=")[::2] for field in line.split(b" "))
    return [fields.get(name) for name in CLIENT_FIELDS]


def client_lines(_, reference, subject):
    if reference[:1] != subject[:1]:
        return False
    first, second = parse(reference), parse(subject)
    if first is None or second is None:
        return first == second
    first, second = ([_client_fields(line) for line in text.split(b"\n") if line]
                     for text in (first, second))
    return sorted(first, key=repr) == sorted(second, key=repr)


def hello(_, reference, subject):
    if reference[:4] != subject[:4]:
        return False
    free = {b"server", b"version", b"id"}
    first, second = parse(reference), parse(subject)
    if first and not isinstance(first[0], list):
        first = list(zip(first[::2], first[1::2]))
        second = list(zip(second[::2], second[1::2]))
    return [(k, None if k in free else v) for k, v in first] == \
        [(k, None if k in free else v) for k, v in second]


def _keyspace(text):
    return re.findall(rb"(db\d+:keys=\d+,expires=\d+)", text)


def _shared_sections(text):
    """The headings of an INFO reply, without the sections that Redis does not have."""
    return [name for name in re.findall(rb"^# (\w+)", text, re.M)
            if name not in (b"Tiering", b"Advice")]


def info(_, reference, subject):
    if reference[:1] != subject[:1]:
        return False
    first, second = parse(reference), parse(subject)
    if _keyspace(first) != _keyspace(second):
        return False
    return _shared_sections(first) == _shared_sections(second)


def help_text(_, reference, subject):
    first, second = parse(reference), parse(subject)
    return reference[:1] == subject[:1] == b"*" and first[0] == second[0] and \
        first[-2:] == second[-2:] and all(raw[:1] == b"+" for raw in (
            reference.split(b"\r\n", 1)[1], subject.split(b"\r\n", 1)[1]))


def slowlog_entries(_, reference, subject):
    if reference[:1] != b"*" or subject[:1] != b"*":
        return False
    first, second = parse(reference), parse(subject)
    return [(len(e), e[3], e[5]) for e in first] == [(len(e), e[3], e[5]) for e in second]


_MONITOR = re.compile(rb"^\+\d+\.\d{6} \[(\d+) [^\]]*\] (.*)\r\n$", re.S)


def monitor_line(_, reference, subject):
    first, second = _MONITOR.match(reference), _MONITOR.match(subject)
    return bool(first and second) and first.groups() == second.groups()


# What 7.0 calls otherwise than 7.2. And a sorted set that SORT has read is large for Redis from then
# on; here readers change nothing.
ENCODINGS_SINCE = {b"quicklist": (b"listpack",), b"raw": (b"int", b"embstr"),
                   b"skiplist": (b"listpack",)}
SORTED_SETS = {b"\x05", b"\x11"}  # in DUMP's bytes, large and small


def _same_encoding(reference, subject):
    return reference == subject or subject in ENCODINGS_SINCE.get(reference, ())


def encoding(_, reference, subject):
    return reference[:1] == subject[:1] == b"$" and _same_encoding(parse(reference), parse(subject))


def debug_object(_, reference, subject):
    pattern = rb"^\+Value at:\S+ refcount:\d+ encoding:(\w+) serializedlength:\d+ lru:\d+ " \
              rb"lru_seconds_idle:\d+( ql_[^\r]*)?\r\n$"
    first, second = re.match(pattern, reference), re.match(pattern, subject)
    return bool(first and second) and _same_encoding(first.group(1), second.group(1))


def dump(_, reference, subject):
    if reference[:1] != b"$" or subject[:1] != b"$":
        return False
    first, second = parse(reference), parse(subject)
    if first is None or second is None:
        return False
    if first[:1] != second[:1] and {first[:1], second[:1]} == SORTED_SETS:
        return True
    if first[:1] == second[:1] and first[:1] in dump_payload.PACKED:
        # What is in a collection DEBUG DIGEST-VALUE compares. Its order is free in some forms.
        return first[:1] in dump_payload.UNORDERED or b"\xc3" in first[1:2] + second[1:2]
    try:
        return dump_payload.decode_string(first) == dump_payload.decode_string(second)
    except (ValueError, IndexError):
        return False


# Of XINFO: times, Redis's own tree, whom 7.0 has not created yet, and how far 7.0 takes a group to be
# once entries were deleted (streams_test.py compares that).
STREAM_FREE = {b"radix-tree-nodes", b"idle", b"inactive", b"seen-time", b"active-time", b"lag"}


def stream_facts(value, stored=False):
    """A reply of XINFO in one form for both protocols, without what is free; None: left out.
    `stored`: with times of deliveries and counts of entries read, which are kept as they are."""
    if not isinstance(value, list) or not value:
        return value
    is_map = isinstance(value[0], list) and len(value[0]) == 2
    if (value[0][0] if is_map else value[0]) not in (b"name", b"length"):
        facts = [stream_facts(item, stored) for item in value]
        return [fact for fact in facts if fact is not None]
    pairs = value if is_map else list(zip(value[::2], value[1::2]))
    facts = {name: item for name, item in pairs if name not in STREAM_FREE}
    if len(facts) < len(pairs) and b"length" not in facts and \
            0 in (facts[b"pending"], facts.get(b"pel-count")):
        return None  # a consumer who has nothing
    if not stored:
        facts.pop(b"entries-read", None)
    if isinstance(facts.get(b"pending"), list) and not stored:
        facts[b"pending"] = [entry[:-2] + entry[-1:] for entry in facts[b"pending"]]
    for name in (b"consumers", b"groups"):
        if name in facts:
            facts[name] = stream_facts(facts[name], stored) if isinstance(facts[name], list) else \
                name == b"consumers" or facts[name]
    return sorted(facts.items())


def stream_info(_, reference, subject):
    return reference[:1] == subject[:1] and \
        stream_facts(parse(reference)) == stream_facts(parse(subject))


def pending_entries(_, reference, subject):
    """Without how long they have been pending."""
    first, second = ([entry[:2] + entry[3:] if isinstance(entry, list) else entry for entry in reply]
                     for reply in (parse(reference), parse(subject)))
    return first == second


CHECKS = {
    "same_type": same_type, "same_set": same_set, "same_pairs": same_pairs, "scan_page": scan_page,
    "same_libraries": same_libraries,
    "listed_commands": listed_commands, "near_seconds": near_seconds,
    "near_milliseconds": near_milliseconds, "client_lines": client_lines, "hello": hello,
    "info": info, "command_info": command_info,
    "command_docs": command_docs, "help": help_text, "slowlog_entries": slowlog_entries,
    "monitor_line": monitor_line, "debug_object": debug_object, "dump": dump,
    "reference_count": reference_count, "items_page": items_page, "encoding": encoding,
    "stream_info": stream_info, "pending_entries": pending_entries, "same_numbers": same_numbers, "found_keys": found_keys, "scored_page": scored_page, "sorted_elements": sorted_elements,
}


def old_overflow(args, reference, subject):
    """SORT in Redis takes an overflow that an earlier one met for one of its own (errno)."""
    if args[0].upper() not in (b"SORT", b"SORT_RO") or not reference.startswith(b"-ERR One or more"):
        return False
    plain = not {b"BY", b"GET"} & {word.upper() for word in args}
    return plain and subject[:1] == b"*" and all(
        math.isfinite(float(element or b"0")) for element in parse(subject))


def newer_words(reference, subject):
    """7.2 names the command, and the id that it wants; and HELLO's protocol."""
    if reference.replace(b" HELLO AUTH ", b" HELLO <proto> AUTH ") == subject:
        return True
    words = b"-ERR Unbalanced %s list of streams: for each stream key an ID or "
    return reference.startswith(words % b"XREAD") and \
        subject.startswith((words % b"'xread'", words % b"'xreadgroup'"))


def acceptable(args, reference, subject):
    """True if the replies are equal, or differ only as the closed list allows."""
    if reference == subject or reference == subject.replace(OUR_NAMES, b""):
        return True
    if LOG_LEVELS in subject and reference == subject.replace(LOG_LEVELS, OLD_LOG_LEVELS):
        return True
    if reference[:1] in (b"-", b"!") or subject[:1] in (b"-", b"!"):
        return old_overflow(args, reference, subject) or newer_words(reference, subject)
    rule = rule_for(args)
    if rule is None:
        return False
    try:
        return CHECKS[rule.compare](args, reference, subject)
    except (ValueError, TypeError, IndexError, AttributeError):
        return False  # the subject's reply has another shape
