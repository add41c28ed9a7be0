"""Opens a store in this process through the C library, and talks to it like resp.Client."""

import ctypes
import os

from harness.checks import PATIENCE_S, expect
from harness.resp import Client, ReplyError, to_bytes

POINTER, SIZE = ctypes.c_void_p, ctypes.c_size_t
REPLY_ERROR, STREAM_CLOSED = 3, -1


def load_library(server):
    """Returns the shared library of the server's build."""
    library = ctypes.CDLL(os.path.join(os.path.dirname(os.path.dirname(server)), "engine",
                                       "libholdfast.so"))
    library.hf_open.restype = library.hf_session_new.restype = POINTER
    library.hf_execute.restype = POINTER
    library.hf_reply_text.restype = ctypes.c_char_p
    return library


def texts(words):
    return (ctypes.c_char_p * len(words))(*map(to_bytes, words))


class Feed:
    """Offers hf_session_feed and hf_session_read with the methods of a socket."""

    def __init__(self, library, session):
        self.library, self.session, self.received = library, session, b""
        library.hf_session_set_protocol(session, 2)

    def _call(self, function, *arguments):
        replies, size = POINTER(), SIZE()
        status = function(self.session, *arguments, ctypes.byref(replies), ctypes.byref(size))
        expect("the session stays open", status != STREAM_CLOSED)
        self.received += ctypes.string_at(replies, size.value)

    def sendall(self, requests):
        self._call(self.library.hf_session_feed, requests, SIZE(len(requests)))

    def recv(self, _):
        if not self.received:
            self._call(self.library.hf_session_read, ctypes.c_int64(PATIENCE_S * 1000))
        received, self.received = self.received, b""
        return received

    def close(self):
        self.library.hf_session_free(self.session)


class EmbeddedClient(Client):
    """It owns the store. `settings` are names and values in turn."""

    def __init__(self, library, directory, *settings):
        error = ctypes.c_char_p()
        self.store = POINTER(library.hf_open(directory.encode(), texts(settings),
                                             SIZE(len(settings) // 2), ctypes.byref(error)))
        expect("the store opens: %s" % error.value, self.store)
        self.library, self.session = library, POINTER(library.hf_session_new(self.store))
        self.socket = Feed(library, POINTER(library.hf_session_new(self.store)))
        self.timeout_s, self.buffer, self.position = PATIENCE_S, bytearray(), 0

    def error_of(self, *words):
        """Runs a command through hf_execute, and returns its error or None."""
        library, lengths = self.library, (len(to_bytes(word)) for word in words)
        reply = POINTER(library.hf_execute(self.session, texts(words),
                                           (SIZE * len(words))(*lengths), SIZE(len(words))))
        error = None
        if library.hf_reply_type_of(reply) == REPLY_ERROR:
            error = ReplyError(library.hf_reply_text(reply, ctypes.byref(SIZE())).decode())
        library.hf_reply_free(reply)
        return error

    def close(self):
        super().close()
        self.library.hf_session_free(self.session)
        expect("the store closes", self.library.hf_close(self.store, None) == 0)
