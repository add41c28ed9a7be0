"""Certificates for tests, made by openssl, and what clients and servers need to use them.

$HOLDFAST_TLS=1 lets every suite talk TLS with our server: server_process.py starts it with a
tls-port alone, and resp.py's clients show a certificate there.
"""

import atexit
import functools
import os
import shutil
import ssl
import subprocess
import tempfile

PROBLEM = "openssl %s: %s"


def openssl(*arguments):
    done = subprocess.run(["openssl"] + [str(argument) for argument in arguments],
                          capture_output=True, check=False)
    if done.returncode != 0:
        raise AssertionError(PROBLEM % (arguments[0], done.stderr.decode("utf-8", "replace")))


class Authority:
    """Signs certificates in `folder`; each is a pair of files NAME.crt and NAME.key."""

    def __init__(self, folder, name="authority"):
        self.folder = folder
        self.certificate = self.path(name, "crt")
        self.key = self.path(name, "key")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                "-nodes", "-days", 30, "-subj", "/CN=" + name, "-keyout", self.key,
                "-out", self.certificate)

    def path(self, name, kind):
        return os.path.join(self.folder, "%s.%s" % (name, kind))

    def sign(self, name, names="DNS:localhost,IP:127.0.0.1", common_name=None, days=30,
             key=("ec", "-pkeyopt", "ec_paramgen_curve:prime256v1")):
        """Paths of certificate and key. `days` may be 0: it has expired by the next second."""
        request, extensions = self.path(name, "csr"), self.path(name, "ext")
        certificate, private = self.path(name, "crt"), self.path(name, "key")
        with open(extensions, "w", encoding="ascii") as file:
            file.write("subjectAltName=%s\n" % names)
        openssl("req", "-newkey", *key, "-nodes", "-subj", "/CN=" + (common_name or name),
                "-keyout", private, "-out", request)
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key,
                "-CAcreateserial", "-days", days, "-extfile", extensions, "-out", certificate)
        return certificate, private


def client_context(authority=None, certificate=None, key=None, version=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if authority:
        context.load_verify_locations(authority)
    else:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(certificate, key)
    if version:
        context.minimum_version = context.maximum_version = version
    return context


class Shared:
    """What servers and clients of one process need to talk TLS, made once."""

    def __init__(self):
        folder = tempfile.mkdtemp(prefix="holdfast-certificates-")
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        authority = Authority(folder)
        certificate, key = authority.sign("server")
        client = authority.sign("client")
        self.server_flags = ["--tls-cert-file", certificate, "--tls-key-file", key,
                             "--tls-ca-cert-file", authority.certificate]
        self.tool_flags = ["--tls", "--cacert", authority.certificate, "--cert", client[0],
                           "--key", client[1]]
        self.context = client_context(authority.certificate, *client)


@functools.cache
def shared():
    return Shared()
