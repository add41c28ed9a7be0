"""The ways to send operations: one by one, as MGET or MSET, in a transaction, or in a script."""

import hashlib

from harness.resp import ReplyError
from swarm.datatypes import OK
from swarm.finding import Finding, short

# The script runs the commands in its arguments. Each command is preceded by its number of words.
RUN_COMMANDS = b"""local replies, at = {}, 1
while at <= #ARGV do
  local words = tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + words))
  at = at + words + 1
end
return replies"""
DIGEST = hashlib.sha1(RUN_COMMANDS).hexdigest().encode()
LIBRARY = (b"#!lua name=swarm\nredis.register_function('run', function(KEYS, ARGV)\n"
           + RUN_COMMANDS + b"\nend)")


# Among the allowed refusals, this says that the server may have given up waiting for memory. It may
# then answer OOM to commands that add no data, too, except to those that only delete.
GAVE_UP_WAITING = "gave up waiting"
# Among the allowed refusals, this says that a file is damaged. Any command may then fail with that
# error, and has changed nothing in that case.
DAMAGED = "IOERR"
# A Bloom filter that could not be filled within a limit is refused when it is created.
TOO_LARGE = {"ERR the filter would be larger than maxmemory": "OOM",
             "ERR the filter would be larger than max-disk": "MAXDISK"}
# The model calls both errors "ERR no such key". The second is that of the JSON commands.
ABSENT_KEY = ("ERR no such key", "ERR could not perform this operation on a key that doesn't exist")


def gave_up(reply, refusals):
    return GAVE_UP_WAITING in refusals and is_refusal(reply, {"OOM"} & refusals)


def is_refusal(reply, codes):
    return isinstance(reply, ReplyError) and TOO_LARGE.get(reply, reply.split(" ", 1)[0]) in codes


class Request:
    """Commands that are sent together. Each gets one reply, and the model ignores all of them."""

    operations = ()
    bytes = 0  # The size of the keys that the server needs at one time for this request.
    paged_bytes = 0  # The same for a server that keeps only some pages of a collection in memory.

    def __init__(self, *commands):
        self.commands = commands

    def results(self, replies, _refusals):
        """One reply for each operation, or none if the whole request was refused."""
        for reply in replies:
            if isinstance(reply, ReplyError):
                raise self.unexpected(reply)
        return ()

    def unexpected(self, reply):
        return Finding("reply", "%s was answered %s" % (short(self.commands), short(reply)))

    def _array(self, reply):
        if not isinstance(reply, list) or len(reply) != len(self.operations):
            raise self.unexpected(reply)
        return reply

    def settle(self, model, replies, refusals):
        """Tells the model what the replies say. Returns the number of refused operations."""
        if DAMAGED in refusals and is_refusal(replies[-1], {DAMAGED}):
            return len(self.operations)
        results = self.results(replies, refusals)
        refused = len(self.operations) - len(results)
        for operation, reply in zip(self.operations, results):
            if isinstance(reply, ReplyError):
                if (is_refusal(reply, refusals if operation.grows else {DAMAGED} & set(refusals))
                        or (not operation.clears and gave_up(reply, refusals))):
                    refused += 1
                    continue
                if not reply.startswith(ABSENT_KEY):
                    raise Finding("reply", "%s in %s was answered %s" % (
                        short(operation.args), type(self).__name__, short(reply)))
                reply = "ERR no such key"
            model.acknowledge(operation, reply)
        return refused


class Single(Request):
    def __init__(self, operation):
        self.commands, self.operations = (operation.args,), (operation,)

    def results(self, replies, _refusals):
        return replies


class Mget(Request):
    def __init__(self, operations):
        super().__init__((b"MGET", *(operation.args[1] for operation in operations)))
        self.operations = operations

    def results(self, replies, _refusals):
        return self._array(replies[0])


class Mset(Request):
    def __init__(self, operations):
        super().__init__((b"MSET", *(word for each in operations for word in each.args[1:])))
        self.operations = operations

    def results(self, replies, _refusals):
        return replies * len(self.operations)


class Transaction(Request):
    def __init__(self, operations):
        super().__init__((b"MULTI",), *(operation.args for operation in operations), (b"EXEC",))
        self.operations = operations

    def results(self, replies, refusals):
        # As in Redis, a full server refuses to queue any command, even a read.
        refused = [reply for reply in replies[1:-1] if reply != b"QUEUED"]
        for reply in refused:
            if not is_refusal(reply, refusals):
                raise self.unexpected(reply)
        if replies[0] != OK:
            raise self.unexpected(replies[0])
        if is_refusal(replies[-1], {"EXECABORT"}) and (
                refused or any(code in replies[-1] for code in refusals)):
            return ()
        if refused:
            raise self.unexpected(replies[-1])
        return self._array(replies[-1])


class Script(Request):
    """EVAL. A `comment` makes the text differ from all others, which fills the script cache."""

    def __init__(self, operations, comment=b""):
        self.operations = operations
        self.commands = ((b"EVAL", RUN_COMMANDS + comment, *self._arguments()),)

    def _arguments(self):
        names = [operation.keys[0][1] for operation in self.operations]
        names = names[::2]  # A script may also use keys that it has not declared.
        words = [word for each in self.operations for word in (b"%d" % len(each.args), *each.args)]
        return (b"%d" % len(names), *names, *words)

    def results(self, replies, refusals):
        grows = any(each.grows for each in self.operations)
        if (grows and is_refusal(replies[-1], refusals)) or gave_up(replies[-1], refusals):
            return ()
        return self._array(replies[-1])


class LoadedScript(Script):
    def __init__(self, operations):
        self.operations = operations
        self.commands = ((b"SCRIPT", b"LOAD", RUN_COMMANDS),
                         (b"EVALSHA", DIGEST, *self._arguments()))


class Function(Script):
    def __init__(self, operations):
        self.operations = operations
        self.commands = ((b"FUNCTION", b"LOAD", b"REPLACE", LIBRARY),
                         (b"FCALL", b"run", *self._arguments()))

    def results(self, replies, refusals):
        # A function without flags is refused as a whole, whatever it would do.
        not_loaded = is_refusal(replies[0], refusals) and replies[1] == "ERR Function not found"
        if not_loaded or is_refusal(replies[1], refusals):
            return ()
        return self._array(replies[1])
