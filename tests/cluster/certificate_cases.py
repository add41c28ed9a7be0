"""Clients whose certificates name their users get the same rights through every node."""

from harness.certificates import Authority, client_context
from harness.checks import expect
from harness.nodes import TRANSIENT, is_error, wait_for
from harness.resp import Client

WRITE = "return redis.call('SET', 'payroll', 1)"


def final_reply(client, *command):
    def attempt():
        reply = client.command(*command)
        return None if is_error(reply, *TRANSIENT) else [reply]
    return wait_for("a final reply to " + command[0], attempt)[0]


def case_a_certificate_never_gives_the_default_user(stage):
    authority = Authority(stage.folder)
    certificate, key = authority.sign("server")
    shop, stranger = (client_context(authority.certificate, *authority.sign(name))
                      for name in ("shop", "stranger"))
    cluster = stage.own_cluster(size=0, flags=[
        "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
        authority.certificate, "--tls-auth-clients-user", "CN",
        "--user", "shop", "on", "~shop:*", "+@all", "-@dangerous"])
    nodes = [cluster.new_node() for _ in range(2)]
    ports = [node.take_port() for node in nodes]
    for node, port in zip(nodes, ports):
        node.flags += ["--tls-port", port]
    cluster.form(nodes)
    for node, port in zip(nodes, ports):
        with Client(port, tls=shop) as known, Client(port, tls=stranger) as unknown:
            for _ in range(2):
                expect("%s serves the user" % node, final_reply(known, "SET", "shop:1", 1) == "OK")
                reply = final_reply(known, "EVAL", WRITE, 1, "shop:1")
                expect("%s confines its scripts: %s" % (node, reply), "permission" in str(reply))
                reply = final_reply(unknown, "SET", "payroll", 1)
                expect("%s answers the stranger %s" % (node, reply), is_error(reply, "NOAUTH"))
                for client in (known, unknown):
                    final_reply(client, "RESET")
