"""The model of the acknowledged writes: for each key, every state that it may be in.

A key is (database, name). A state is None for an absent key, or (value, expiry). Values are never
changed in place, so an image of the model can share them. A key usually has one possible state. It
has several after a write whose reply did not arrive, or if the server may have dropped it. Each
reply removes the states that would have given another reply; if none is left, that is a finding.
"""

import itertools

from swarm.finding import Finding, short

# Which keys the server may delete on its own.
DROPS_NONE, DROPS_EXPIRING, DROPS_ALL = range(3)

# An expiry is one of these, or a Unix time in milliseconds that no run reaches.
NEVER, SOON, LATER = 0, 1, 2
SOON_MS = 40  # A key that expires SOON lives at most this long.

# Each unanswered write can double the states of a key. Above this number the model gives up on the
# key until it is deleted, and counts the replies that it could not check.
MOST_STATES = 64
UNKNOWN = ("unknown", NEVER)
ABSENT = (None,)


class Matching:
    """An expected reply that equals every reply for which `test` is true."""

    def __init__(self, description, test):
        self.description, self.test = description, test

    def __eq__(self, reply):
        return self.test(reply)

    def __repr__(self):
        return self.description


ANY = Matching("any reply", lambda _: True)


class Operation:
    """One command and its meaning.

    `effect` takes a state for each of `keys` and returns (reply, new state, ...). `decode` brings
    the server's reply into the form that `effect` uses. Only a command that `grows` the data may be
    refused for lack of memory or disk. After one that `clears`, the keys are absent in any case.
    """

    __slots__ = ("args", "keys", "effect", "grows", "decode", "clears")

    def __init__(self, args, keys, effect, grows=False, decode=None, clears=False):
        self.args, self.keys, self.effect = args, keys, effect
        self.grows, self.decode, self.clears = grows, decode, clears


class Model:
    """The possible states of all keys."""

    def __init__(self):
        self.states = {}
        self.drops = DROPS_NONE
        self.images = []  # These record every state that a key passes through.
        self.checked = self.unchecked = 0

    def possible(self, key):
        """The states of a key now, including its absence if it may have been dropped or expired."""
        states = self.states.get(key, ABSENT)
        if None not in states:
            for _, expiry in states:
                if expiry == SOON or self.drops >= (DROPS_EXPIRING if expiry else DROPS_ALL):
                    return (*states, None)
        return states

    def store(self, key, states):
        self.states[key] = states
        for image in self.images:
            image.add(key, states)

    def acknowledge(self, operation, reply):
        """Applies an operation that the server has answered with `reply`."""
        outcomes = self._outcomes(operation)
        if outcomes is None:
            self.unchecked += 1
            for key in operation.keys:
                self.store(key, ABSENT if operation.clears else (UNKNOWN,))
            return
        self.checked += 1
        if operation.decode:
            reply = operation.decode(reply)
        fitting = [outcome for outcome in outcomes if outcome[0] == reply]
        if not fitting:
            raise Finding("contents", "%s on %s was answered %s; the model allows %s" % (
                short(operation.args), short(operation.keys), short(reply),
                " or ".join(short(outcome[0]) for outcome in outcomes[:4])))
        for place, key in enumerate(operation.keys, 1):
            self.store(key, _distinct([outcome[place] for outcome in fitting]))

    def attempt(self, operation):
        """Applies an operation that was sent but not answered, so it may or may not have run."""
        outcomes = self._outcomes(operation)
        for place, key in enumerate(operation.keys, 1):
            after = [outcome[place] for outcome in outcomes] if outcomes else [UNKNOWN]
            states = _distinct([*self.possible(key), *after])
            self.store(key, states if len(states) <= MOST_STATES else (UNKNOWN,))

    def _outcomes(self, operation):
        before = [self.possible(key) for key in operation.keys]
        for states in before:
            if UNKNOWN in states:
                return None
        return [operation.effect(*states) for states in itertools.product(*before)]

    def flush(self, databases, racing=()):
        """Empties databases. The keys in `racing` may have been written after the flush."""
        for key, states in list(self.states.items()):
            if key[0] in databases:
                self.store(key, _distinct([*states, None]) if key in racing else ABSENT)

    def swap(self, first, second):
        for name in {name for _, name in self.states}:
            one, other = self.possible((first, name)), self.possible((second, name))
            self.store((first, name), other)
            self.store((second, name), one)

    def expire(self):
        """Removes the keys that expire SOON. The caller has waited for SOON_MS."""
        for key, states in list(self.states.items()):
            if any(state and state[1] == SOON for state in states):
                self.store(key, _distinct([None if state and state[1] == SOON else state
                                           for state in states]))

    def copy(self):
        """A model of its own, in which the drops that were possible so far are spelled out."""
        copied = Model()
        copied.states = {key: self.possible(key) for key in self.states}
        return copied


class Image:
    """What a snapshot may hold whose cut lies anywhere in the times during which it recorded."""

    def __init__(self, model):
        self.model = model
        self.states = {key: list(model.possible(key)) for key in model.states}

    def add(self, key, states):
        known = self.states.setdefault(key, [None])
        for state in states:
            if state is not known[-1]:
                known.append(state)

    def record(self):
        if self not in self.model.images:
            for key in {*self.states, *self.model.states}:
                self.add(key, self.model.possible(key))
            self.model.images.append(self)
        return self

    def stop(self):
        if self in self.model.images:
            self.model.images.remove(self)

    def restored(self):
        """The model of a server that has started from this snapshot."""
        saved = Model()
        saved.states = {key: _distinct(states) for key, states in self.states.items()}
        saved.drops = self.model.drops
        for key in self.model.states:
            saved.states.setdefault(key, ABSENT)
        return saved.copy()


def _distinct(states):
    if len(states) == 1:
        return tuple(states)
    found = []
    for state in states:
        if state not in found:
            found.append(state)
    return tuple(found)
