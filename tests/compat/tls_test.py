#!/usr/bin/env python3
"""TLS as clients and operators know it from redis-server, and what ours adds: several certificates
chosen by name, several authorities, users by certificate, files replaced at run time.

    python3 tests/compat/tls_test.py [--server PATH] [--only CASE] [--seed N] [--handshakes N]

The cases also cover records that are split at any byte, and handshakes that stop halfway.

This command runs a longer campaign:

  tls_test.py --handshakes 10000
"""

import os
import random
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time

from harness.cases import option, run_suite
from harness.certificates import Authority, client_context, openssl
from harness.checks import PATIENCE_S, eventually, expect
from harness.resp import Client, ConnectionLost, encode
from harness.server_process import ServerFailed, ServerProcess, free_port, memory_only
from proxy import Proxy

REFUSED = (ssl.SSLError, ConnectionLost, ConnectionResetError, BrokenPipeError)
OLD, NEW = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3


class Setup:
    """An authority, a certificate for the server, one for clients, and the server's flags."""

    def __init__(self, binary, folder):
        self.binary = binary
        self.folder = folder
        self.authority = Authority(folder)
        self.files = self.authority.sign("server")
        self.client_files = self.authority.sign("client")
        self.port = free_port()

    def flags(self, *more):
        return memory_only(self.binary, [
            "--tls-port", self.port, "--tls-cert-file", self.files[0], "--tls-key-file",
            self.files[1], "--tls-ca-cert-file", self.authority.certificate, *more])

    def server(self, *more):
        return ServerProcess(self.binary, self.flags(*more), start=True)

    def context(self, files="own", version=None):
        files = self.client_files if files == "own" else files
        return client_context(self.authority.certificate, *(files or ()), version=version)

    def connect(self, files="own", version=None):
        return Client(self.port, tls=self.context(files, version))

    def is_refused(self, files):
        try:
            with self.connect(files) as client:
                client.command("PING")
        except REFUSED:
            return True
        return False

    @staticmethod
    def is_closed(port):
        try:
            socket.create_connection(("127.0.0.1", port), timeout=20).close()
        except ConnectionRefusedError:
            return True
        return False


def refusal(setup, *flags):
    try:
        setup.server(*flags).stop()
    except ServerFailed as failed:
        return str(failed)
    return "it started"


def shown_name(port, name, folder):
    """The common name of the certificate that a client gets who asks for `name`."""
    context = client_context()
    with socket.create_connection(("127.0.0.1", port), timeout=20) as plain, \
            context.wrap_socket(plain, server_hostname=name) as wrapped:
        path = os.path.join(folder, "shown.der")
        with open(path, "wb") as file:
            file.write(wrapped.getpeercert(binary_form=True))
    text = subprocess.run(["openssl", "x509", "-inform", "DER", "-in", path, "-noout", "-subject"],
                          capture_output=True, check=True).stdout.decode()
    return text.replace(" = ", "=").partition("CN=")[2].strip()  # OpenSSL 3.2 has no spaces.


def case_clients(setup, _):
    """Both versions; who shows no certificate, a foreign or an expired one gets nowhere."""
    foreign = Authority(setup.folder, "foreign").sign("stranger")
    expired = setup.authority.sign("expired", days=0)
    with setup.server() as server:
        for version in (OLD, NEW):
            with setup.connect(version=version) as client:
                expect(str(version), client.must("PING") == "PONG")
                expect("version", client.socket.version() == version.name.replace("_", "."))
        for name, files in (("none", None), ("foreign", foreign), ("expired", expired)):
            expect("%s: not refused" % name, setup.is_refused(files))
        with server.connect() as admin:
            admin.must("CONFIG", "SET", "tls-protocols", "TLSv1.2", "tls-auth-clients", "optional")
        expect("optional, foreign", setup.is_refused(foreign))
        with setup.connect(None) as client:
            expect("only 1.2", client.must("PING") == "PONG" and
                   client.socket.version() == "TLSv1.2")


def case_authorities(setup, _):
    """Several at once, as files and as a folder on which nobody ran c_rehash."""
    second, third = (Authority(setup.folder, name) for name in ("second", "third"))
    folder = os.path.join(setup.folder, "authorities")
    os.mkdir(folder)
    shutil.copy(third.certificate, folder)
    with open(os.path.join(folder, "README"), "w", encoding="ascii") as notes:
        notes.write("no certificate\n")
    with setup.server("--tls-extra-ca-certs", "%s %s" % (second.certificate, folder)):
        for authority in (setup.authority, second, third):
            with setup.connect(authority.sign("one")) as client:
                expect(authority.certificate, client.must("PING") == "PONG")


def case_hashed_folder(setup, _):
    """In a folder with hash names only these count, and the log names the other files."""
    kept, retired, misnamed = (Authority(setup.folder, name)
                               for name in ("kept", "retired", "misnamed"))
    folder = os.path.join(setup.folder, "authorities")
    os.mkdir(folder)
    shutil.copy(kept.certificate, folder)
    openssl("rehash", folder)
    shutil.copy(retired.certificate, folder)
    shutil.copy(misnamed.certificate, os.path.join(folder, "0123abcd.0"))
    clients = [authority.sign("of-%d" % number)
               for number, authority in enumerate((kept, retired, misnamed))]
    for parameter in ("tls-extra-ca-certs", "tls-ca-cert-dir"):
        with setup.server("--" + parameter, folder) as server:
            refused = [setup.is_refused(files) for files in clients]
            expect("%s: refused: %s" % (parameter, refused), refused == [False, True, True])
            named = [name + " is ignored" in server.output()
                     for name in ("kept.crt", "retired.crt", "0123abcd.0")]
            expect("named in the log: %s" % named, named == [False, True, True])
    with setup.server("--tls-ca-cert-dir", folder) as server, server.connect() as admin:
        os.rename(os.path.join(folder, "kept.crt"), os.path.join(folder, "kept.disabled"))
        admin.must("CONFIG", "SET", "tls-ca-cert-dir", folder)
        expect("the link leads nowhere", all(setup.is_refused(files) for files in clients))


def case_last_hash_name(setup, _):
    """A reload keeps requiring hash names, and a start without any ignores a renamed file."""
    authority = Authority(setup.folder, "last")
    client = authority.sign("of-last")
    folder = os.path.join(setup.folder, "one-authority")
    os.mkdir(folder)
    shutil.copy(authority.certificate, folder)
    openssl("rehash", folder)
    with setup.server("--tls-ca-cert-dir", folder) as server, server.connect() as admin:
        expect("trusted", not setup.is_refused(client) and "last.crt" not in server.output())
        for name in set(os.listdir(folder)) - {"last.crt"}:
            os.remove(os.path.join(folder, name))
        for spelling in (folder, folder + "/"):
            admin.must("CONFIG", "SET", "tls-ca-cert-dir", spelling)
            expect("retired", setup.is_refused(client) and "last.crt is ignored" in server.output())
    os.rename(os.path.join(folder, "last.crt"), os.path.join(folder, "last.disabled"))
    with setup.server("--tls-ca-cert-dir", folder) as server:
        expect("renamed",
               setup.is_refused(client) and "last.disabled is ignored" in server.output())


def case_endings_in_a_folder(setup, _):
    """Without hash names only *.crt and *.pem count, even if a reload then has no CA."""
    authority = Authority(setup.folder, "only")
    client = authority.sign("of-only")
    folder = os.path.join(setup.folder, "endings")
    os.mkdir(folder)
    path = shutil.copy(authority.certificate, os.path.join(folder, "only.cer"))
    flags = ("--tls-ca-cert-file", "", "--tls-ca-cert-dir", folder)
    said = refusal(setup, *flags)
    expect(said, "only *.crt and *.pem count" in said and path in said)
    path = shutil.move(path, os.path.join(folder, "only.pem"))
    with setup.server(*flags) as server, server.connect() as admin:
        for ending, is_trusted in ((".crt.disabled", False), (".crt", True), (".pem~", False)):
            path = shutil.move(path, os.path.join(folder, "only" + ending))
            admin.must("CONFIG", "SET", "tls-ca-cert-dir", folder)
            expect(ending, setup.is_refused(client) != is_trusted)


def case_list_of_folders(setup, _):
    """tls-ca-cert-dir is a list with colons, unless a directory has that name."""
    clients = []
    for number, name in enumerate(("one", "two", "with:colon")):
        authority = Authority(setup.folder, "listed-%d" % number)
        os.mkdir(os.path.join(setup.folder, name))
        shutil.copy(authority.certificate, os.path.join(setup.folder, name))
        clients.append(authority.sign("of-listed-%d" % number))
    listed = ":".join(os.path.join(setup.folder, name) for name in ("one", "missing", "two"))
    with setup.server("--tls-ca-cert-dir", listed) as server, server.connect() as admin:
        refused = [setup.is_refused(files) for files in clients]
        expect("refused with the list: %s" % refused, refused == [False, False, True])
        expect("a warning", "missing in tls-ca-cert-dir is ignored" in server.output())
        admin.must("CONFIG", "SET", "tls-ca-cert-dir", os.path.join(setup.folder, "with:colon"))
        refused = [setup.is_refused(files) for files in clients]
        expect("refused with one name: %s" % refused, refused == [True, True, False])


def case_without_effect(setup, _):
    """Users by certificate need certificates, and the log says when nothing uses TLS."""
    said = refusal(setup, "--tls-auth-clients", "no", "--tls-auth-clients-user", "CN")
    expect(said, "set tls-auth-clients to yes" in said)
    with setup.server("--tls-auth-clients", "yes", "--tls-auth-clients-user", "CN") as server, \
            server.connect() as admin:
        reply = str(admin.command("CONFIG", "SET", "tls-auth-clients", "no"))
        expect(reply, "set tls-auth-clients to yes" in server.output() and setup.is_refused(None))
        expect("a warning with a port", "no connection uses TLS" not in server.output())
        admin.must("CONFIG", "SET", "tls-port", 0)
        expect("no port", "no connection uses TLS" in server.output())


def case_names(setup, _):
    """Whoever asks for a name gets the certificate that has it; exact names go first. Who asks for
    none gets one of the first's, of whichever kind of key it knows."""
    pairs = list(setup.authority.sign("rsa", key=["rsa:2048"]))
    for name, names in (("any", "DNS:*.shop.test"), ("exact", "DNS:a.shop.test")):
        pairs += setup.authority.sign(name, names)
    with setup.server("--tls-auth-clients", "no", "--tls-extra-cert-files", " ".join(pairs)):
        for asked, expected in (("a.shop.test", "exact"), ("b.shop.test", "any"),
                                ("localhost", "server"), ("other.test", "server")):
            name = shown_name(setup.port, asked, setup.folder)
            expect("%s: %s" % (asked, name), name == expected)
        context = client_context(version=OLD)
        context.set_ciphers("aRSA")
        with socket.create_connection(("127.0.0.1", setup.port), timeout=20) as plain, \
                context.wrap_socket(plain) as wrapped:
            expect("a client that knows RSA alone", "RSA" in wrapped.cipher()[0])


def case_users(setup, _):
    """A certificate logs its user in, if there is such a user and it may."""
    uri = setup.authority.sign("u", "URI:spiffe://shop/cart", "nobody")
    alice = setup.authority.sign("alice")
    with setup.server("--tls-auth-clients-user", "CN") as server, server.connect() as admin:
        admin.must("ACL", "SETUSER", "alice", "on", "~*", "+@all")
        with setup.connect(alice) as client:
            expect("by name", client.must("ACL", "WHOAMI") == b"alice")
            client.must("RESET")
            expect("after RESET", client.must("ACL", "WHOAMI") == b"alice")
        admin.must("CONFIG", "SET", "tls-auth-clients-user", "URI", "requirepass", "secret")
        admin.must("ACL", "SETUSER", "spiffe://shop/cart", "on", "+@all")
        with setup.connect(uri) as client:
            expect("by URI", client.must("ACL", "WHOAMI") == b"spiffe://shop/cart")
        with setup.connect(alice) as client:
            expect("no user", str(client.command("PING")).startswith("NOAUTH"))


def expect_no_login(what, client):
    for command in (("GET", "k"), ("HELLO", 3), ("ACL", "WHOAMI")):
        reply = str(client.command(*command))
        expect("%s, %s: %s" % (what, command, reply), reply.startswith("NOAUTH"))
    for command in (("AUTH", "default", "any"), ("AUTH", "open", "any"),
                    ("HELLO", 2, "AUTH", "default", "")):
        reply = str(client.command(*command))
        expect("%s, %s: %s" % (what, command, reply), reply.startswith("WRONGPASS"))


def case_certificates_without_a_user(setup, _):
    """Such a client never becomes the open default user, but it may log in with a password."""
    shop = setup.authority.sign("shop")
    with setup.server("--tls-auth-clients-user", "CN") as server, server.connect() as admin:
        admin.must("ACL", "SETUSER", "clerk", "on", ">secret", "+@all")
        admin.must("ACL", "SETUSER", "open", "on", "nopass", "+@all")
        with setup.connect(shop) as client:
            expect_no_login("never created", client)
            admin.must("CONFIG", "SET", "requirepass", "")
            expect_no_login("after a change of the users", client)
            client.must("AUTH", "clerk", "secret")
            expect("with a password", client.must("ACL", "WHOAMI") == b"clerk")
            client.must("RESET")
            expect_no_login("after RESET", client)
        admin.must("ACL", "SETUSER", "shop", "on", "+ping")
        with setup.connect(shop) as client:
            client.must("PING")
            admin.must("ACL", "SETUSER", "shop", "off")
            client.must("RESET")
            expect_no_login("disabled before RESET", client)
        for what, command in (("disabled", ("PING",)), ("deleted", ("ACL", "DELUSER", "shop")),
                              ("no URI", ("CONFIG", "SET", "tls-auth-clients-user", "URI"))):
            admin.must(*command)
            with setup.connect(shop) as client:
                expect_no_login(what, client)
        admin.must("CONFIG", "SET", "requirepass", "secret")
        with setup.connect(shop) as client:
            client.must("AUTH", "secret")


def case_expected_peer_name(setup, _):
    """A replica and MIGRATE send nothing to a server that has none of the expected names."""
    files = setup.authority.sign("named", "DNS:primary.test,DNS:*.shop.test,IP:127.0.0.9", "common")
    flags = ["--tls-ca-cert-file", setup.authority.certificate, "--masterauth", "secret"]
    with setup.server("--tls-cert-file", files[0], "--tls-key-file", files[1],
                      "--tls-auth-clients", "no") as primary, primary.connect() as target, \
            ServerProcess(setup.binary, memory_only(setup.binary, flags), tls=False) as server, \
            server.connect() as client:
        def migrates(names, port=setup.port):
            client.must("CONFIG", "SET", "tls-expected-peer-name", names)
            client.must("SET", "k", "v")
            return client.command("MIGRATE", "127.0.0.1", port, "k", 0, 20000, "REPLACE") == "OK"

        expect("without TLS", not migrates("primary.test", primary.port))
        client.must("CONFIG", "SET", "tls-cluster", "yes", "tls-replication", "yes")
        for names in ("other.test", "common", ".test", "a.b.shop.test", "127.0.0.1", " "):
            expect("accepted as %r" % names, not migrates(names))
        expect("nothing has arrived", target.must("DBSIZE") == 0)
        expect("one of several", migrates("other.test 127.0.0.9"))

        def link():
            return client.must("INFO", "replication").decode()

        target.must("CONFIG", "SET", "requirepass", "secret")
        client.must("CONFIG", "SET", "tls-expected-peer-name", "other.test")
        client.must("REPLICAOF", "127.0.0.1", setup.port)
        eventually("the cause is named", lambda: "tls-expected-peer-name" in link())
        expect("no password was sent", b"cmdstat_auth" not in target.must("INFO", "commandstats"))
        client.must("CONFIG", "SET", "tls-expected-peer-name", "other.test a.shop.test")
        eventually("the link is up", lambda: "master_link_status:up" in link())


def reach(setup, stop, failures):
    """Asks on one connection until told to stop, and now and then on a new one."""
    try:
        with setup.connect() as steady:
            while not stop.is_set():
                with setup.connect() as fresh:
                    for client in (steady, fresh):
                        client.must("INCR", "asked")
    except (OSError, ConnectionLost, AssertionError) as failed:
        failures.append(failed)


def current_name(setup):
    with setup.connect() as client:
        subject = client.socket.getpeercert()["subject"]
    return dict(pair for part in subject for pair in part)["commonName"]


def case_changed_interval(setup, _):
    """A new interval applies at once, whether the checks were off or had a long pause."""
    for first in (0, 86400):
        with setup.server("--tls-auto-reload-interval", first) as server, server.connect() as admin:
            name = "renewed-after-%d" % first
            for new, old in zip(setup.authority.sign("next", common_name=name), setup.files):
                os.replace(new, old)
            expect("the old certificate is shown", current_name(setup) != name)
            admin.must("CONFIG", "SET", "tls-auto-reload-interval", 1)
            eventually("%s is shown" % name, lambda name=name: current_name(setup) == name)


def case_renewal(setup, _):
    """Certificates are replaced under load: by CONFIG SET, and by themselves where that is asked
    for. Nobody is disconnected or refused, and half a renewal changes nothing."""
    with setup.server("--tls-auto-reload-interval", "1") as server, server.connect() as admin:
        stop, failures = threading.Event(), []
        threads = [threading.Thread(target=reach, args=(setup, stop, failures)) for _ in range(4)]
        for thread in threads:
            thread.start()

        def shows(name):
            return current_name(setup) == name

        try:
            for by_itself in (False, True) * 2:
                name = "renewed-%s-%s" % (by_itself, time.monotonic())
                new = setup.authority.sign("next", common_name=name)
                os.replace(new[0], setup.files[0])
                reply = str(admin.command("CONFIG", "SET", "tls-cert-file", setup.files[0]))
                expect("half a renewal: %s" % reply, "Unable to update TLS" in reply)
                expect("half a renewal is used", not shows(name))
                os.replace(new[1], setup.files[1])
                if not by_itself:
                    admin.must("CONFIG", "SET", "tls-cert-file", setup.files[0])
                eventually("%s is shown" % name, lambda name=name: shows(name))
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        expect("%d failed: %r" % (len(failures), failures[:1]), not failures)
        expect("asked", int(admin.must("GET", "asked")) > 100)


def case_refusals(setup, _):
    """What would not work is said at the start, by the name of the file."""
    other, expired = setup.authority.sign("other"), setup.authority.sign("late", days=0)
    locked = setup.authority.path("locked", "key")
    openssl("pkey", "-in", setup.files[1], "-aes128", "-passout", "pass:sesame", "-out", locked)
    for flags, text in (
            (("--tls-key-file", other[1]), "does not belong to the certificate"),
            (("--tls-cert-file", expired[0], "--tls-key-file", expired[1]), "has expired"),
            (("--tls-cert-file", "/nowhere.crt"), "/nowhere.crt: No such file"),
            (("--tls-cert-file", setup.files[1]), "no certificate in PEM format"),
            (("--tls-key-file", locked), "tls-key-file-pass is not set"),
            (("--tls-key-file", locked, "--tls-key-file-pass", "wrong"), "cannot be decrypted"),
            (("--tls-ca-cert-file", ""), "Either tls-ca-cert-file or tls-ca-cert-dir"),
            (("--tls-protocols", "SSLv3"), "Invalid tls-protocols"),
            (("--tls-ciphers", "nothing"), "Failed to configure ciphers")):
        said = refusal(setup, *flags)
        expect("%s: %s" % (flags, said), text in said)
    with setup.server("--tls-key-file", locked, "--tls-key-file-pass", "sesame"):
        expect("a locked key", not setup.is_refused(setup.client_files))


def case_saved_files(setup, _):
    """PEM files as people, Windows and editors leave them."""
    with open(setup.files[0], encoding="ascii") as file:
        leaf = file.read()
    with open(setup.authority.certificate, encoding="ascii") as file:
        signer = file.read()
    with open(setup.files[1], encoding="ascii") as file:
        key = file.read()
    path = os.path.join(setup.folder, "saved.pem")
    for name, text, encoding in (
            ("as Windows saves it", leaf.replace("\n", "\r\n"), "utf-8-sig"),
            ("UTF-16", leaf, "utf-16"), ("the chain turned round", signer + leaf, "ascii"),
            ("key and certificate in one", "Bag Attributes\n" + key + leaf, "ascii")):
        with open(path, "wb") as file:
            file.write(text.encode(encoding))
        with setup.server("--tls-cert-file", path):
            with setup.connect() as client:
                expect(name, client.must("PING") == "PONG")


class CuttingProxy(Proxy):
    """Forwards bytes in pieces of random length: no record arrives as it was sent."""

    def __init__(self, port, seed):
        self.seed = seed
        super().__init__(port)

    def forward(self, source, sink, direction):
        rng = random.Random("%s/%s" % (self.seed, direction))
        while data := source.recv(rng.choice((1, 5, 6, 1 << 16))):
            while data:
                size = rng.choice((1, 4, 5, 100, 16389, 1 << 16))
                sink.sendall(data[:size])
                data = data[size:]


def case_cut_records(setup, arguments):
    """Pipelines and values of any size, both ways, over records that are cut anywhere."""
    rng = random.Random(arguments.seed)
    with setup.server() as server, server.connect() as plain:
        proxy = CuttingProxy(setup.port, arguments.seed)
        for version in (OLD, NEW):
            with Client(proxy.port, tls=setup.context(version=version)) as client:
                for _ in range(30):
                    values = [rng.randbytes(int(2 ** rng.uniform(0, 18)))
                              for _ in range(rng.randint(1, 40))]
                    commands = [command for value in values
                                for command in (["SET", "key", value], ["GET", "key"])]
                    client.send(b"".join(encode(*command) for command in commands))
                    for value in values:
                        expect("SET", client.read_reply() == b"+OK\r\n")
                        expect("GET", client.read_reply() == encode(value)[4:])
                expect("the last", plain.must("GET", "key") == values[-1])
        proxy.close()


def case_half_open(setup, arguments):
    """Handshakes that stop half-way leave others alone, cost little and end."""
    hello = client_hello(setup.context())
    with setup.server("--maxclients", arguments.handshakes + 100) as server, \
            server.connect() as plain, setup.connect() as client:
        before = server.rss_bytes()
        stalled = []
        for number in range(arguments.handshakes):
            stalled.append(socket.create_connection(("127.0.0.1", setup.port), timeout=20))
            stalled[-1].sendall(hello[:len(hello) // 2] if number % 2 else hello)
            if number % 100 == 0:
                expect("an old client", client.must("PING") == "PONG")
                expect("a new one", not setup.is_refused(setup.client_files))
        megabytes = (server.rss_bytes() - before) >> 20
        expect("%d MB for them" % megabytes, megabytes < 400)
        eventually("they are let go", lambda: b"connected_clients:2\r" in
                   plain.must("INFO", "clients"), PATIENCE_S)
        for connection in stalled:
            connection.close()


def client_hello(context):
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    wrapped = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
    try:
        wrapped.do_handshake()
    except ssl.SSLWantReadError:
        pass
    return outgoing.read()


def case_silent_end(setup, _):
    """Who says that it sends no more is still answered."""
    with setup.server():
        with setup.connect() as client:
            client.send(b"".join(encode("INCR", "n") for _ in range(1000)))
            socket.socket.shutdown(client.socket, socket.SHUT_WR)
            expect("all replies", client.read_until_closed().count(b":") == 1000)


def case_waiting(setup, _):
    """Who says goodbye by TLS and keeps the socket open waits no longer; who sends more while its
    command waits gets all answers."""
    with setup.server() as server, server.connect() as admin:
        def blocked():
            return b"blocked_clients:1\r" in admin.must("INFO", "clients")

        leaving = setup.connect()
        leaving.send(encode("BLPOP", "jobs", 0))
        eventually("BLPOP waits", blocked)
        leaving.socket.unwrap().close()  # once the server has said goodbye, too
        expect("LPUSH", admin.must("LPUSH", "jobs", "first") == 1)
        expect("the element is there", admin.must("LPOP", "jobs") == b"first")
        with setup.connect() as client:
            value = b"x" * 1000
            client.send(encode("BLPOP", "jobs", 0))
            eventually("BLPOP waits", blocked)
            client.send(encode("ECHO", value) * 500)
            admin.must("LPUSH", "jobs", "second")
            expect("BLPOP", client.read_reply().endswith(b"second\r\n"))
            for _ in range(500):
                expect("ECHO", client.read_reply() == encode(value)[4:])


def case_ports(setup, _):
    """The port is set, moved and taken away while the server runs; a refusal changes nothing."""
    with setup.server() as server, server.connect() as admin:
        old, new = setup.port, free_port()
        admin.must("CONFIG", "SET", "tls-port", new)
        expect("the old one", setup.is_closed(old))
        expect("INFO", b"listener1:name=tls,bind=127.0.0.1,port=%d\r" % new in
               admin.must("INFO", "server"))
        setup.port = new
        reply = str(admin.command("CONFIG", "SET", "tls-cert-file", "/nowhere", "tls-port", old))
        expect(reply, "Unable to update TLS configuration" in reply)
        expect("after a refusal", not setup.is_refused(setup.client_files))
        admin.must("CONFIG", "SET", "tls-port", 0)
        expect("none", setup.is_closed(new))


CASES = [case_clients, case_authorities, case_names, case_users, case_renewal, case_refusals,
         case_saved_files, case_cut_records, case_half_open, case_silent_end,
         case_waiting, case_ports, case_hashed_folder, case_last_hash_name, case_list_of_folders,
         case_without_effect, case_changed_interval, case_endings_in_a_folder,
         case_certificates_without_a_user, case_expected_peer_name]


OPTIONS = [option("--handshakes", type=int, default=1000, help="that stop half-way")]


def run_case(case, options, folder):
    case(Setup(options.server, folder), options)


if __name__ == "__main__":
    sys.exit(run_suite(__doc__, CASES, run_case, options=OPTIONS, seed=True))
