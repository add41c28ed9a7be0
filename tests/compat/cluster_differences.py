"""The closed list of replies in which a cluster node differs from a standalone server on purpose.

It adds to allowed_differences.py when differential_test.py runs with --node. Each entry is
described in docs/redis-differences.md.
"""

import collections
import re

import reply_rules

_ROLE_IN_HELLO = (b"$4\r\nrole\r\n$7\r\nreplica\r\n", b"$4\r\nrole\r\n$6\r\nmaster\r\n")
_APPENDONLY = (b"appendonly\r\n$2\r\nno", b"appendonly\r\n$3\r\nyes")
_FSYNC_POLICY = re.compile(rb"(appendfsync\r\n)\$\d+\r\n\w+")
_KEYSPACE_LINE = re.compile(rb"db\d+:keys=")


def on_any_node(role, words, reference, subject):
    """The name of the intended difference between two replies, or None."""
    if words[0] == b"ROLE" and subject.startswith(
            b"*3\r\n$6\r\nmaster" if role == "leader" else b"*5\r\n$5\r\nslave"):
        return "ROLE describes the cluster"
    if words[0] == b"WAIT" and reference == b":0\r\n" and subject in (b":1\r\n", b":2\r\n"):
        return "WAIT counts the other members"
    if words[:2] == [b"CONFIG", b"GET"]:
        forced = _FSYNC_POLICY.sub(rb"\1$6\r\nalways", reference).replace(*_APPENDONLY)
        if reply_rules.acceptable(words, forced, subject):
            return "appendonly is yes and appendfsync is always"
    if words[:2] == [b"CONFIG", b"SET"] and b"APPENDFSYNC" in words and \
            b"'appendfsync') - it cannot be changed on a node" in subject:
        return "appendfsync cannot be changed"
    return None


def on_a_follower(words, reference, subject):
    """The same for the commands that a follower answers itself."""
    if words[0] == b"HELLO" and reply_rules.acceptable(words, reference,
                                                       subject.replace(*_ROLE_IN_HELLO)):
        return "HELLO reports the role replica"
    if reference[:1] != subject[:1] or subject[:1] == b"-":
        return None
    if words[:2] in ([b"SLOWLOG", b"LEN"], [b"SLOWLOG", b"GET"]):
        return "SLOWLOG omits forwarded commands"
    if words[:2] in ([b"DEBUG", b"DIGEST"], [b"DEBUG", b"DIGEST-VALUE"]):
        return "DEBUG reads the follower's own data"
    if words[0] == b"INFO" and _KEYSPACE_LINE.search(reference + subject):
        return "INFO counts the follower's own keys"
    if words[:2] in ([b"CLIENT", b"LIST"], [b"CLIENT", b"INFO"]) and \
            reference.count(b"\n") == subject.count(b"\n"):
        return "CLIENT LIST omits the state that is on the leader"
    return None


class NodeRules:
    """Judges the replies of a leader or a follower, and counts the intended differences."""

    def __init__(self, role):
        self.role = role
        self.counts = collections.Counter()

    def acceptable(self, command, reference, subject):
        if reply_rules.acceptable(command, reference, subject):
            return True
        words = [word.upper() for word in command] or [b""]
        difference = on_any_node(self.role, words, reference, subject)
        if not difference and self.role == "follower":
            difference = on_a_follower(words, reference, subject)
        if difference:
            self.counts[difference] += 1
        return bool(difference)

    def adapt(self, steps):
        """Removes the commands after which the data or the number of replies would differ."""
        kept = []
        for step in steps:
            if self.role == "follower" and step.as_command == b"MONITOR-LINE":
                self.counts["MONITOR omits forwarded commands (not compared)"] += 1
                continue
            commands = [command for command in step.commands
                        if [word.upper() for word in command[:2]] != [b"DEBUG", b"POPULATE"]]
            if len(commands) < len(step.commands):
                self.counts["DEBUG POPULATE is refused (not sent)"] += \
                    len(step.commands) - len(commands)
                step.commands = commands
                if not commands:
                    continue
            kept.append(step)
        return kept
