"""Restores a random earlier time beside a running server or node, and checks the result."""

import collections
import os
import re
import tempfile
import time

from harness.aof_checker import run_aof_check
from operator_swarm import history_faults
from operator_swarm.ledger import Contents, State, numbers_in
from operator_swarm.servers import Member
from swarm.finding import Finding, short

CLOCK_MARGIN_S = 0.02
OUTPUTS = (("--restore",), ("--restore",), ("--match", "*", "--export"), ("--export-rdb",))
POSITION = re.compile(r"\d+\.\d{3}@\d+")

# All servers had the writes `required` at that time, and the write `first_later` began after it.
Mark = collections.namedtuple("Mark", "time required first_later")


def mark_time(deployment):
    deployment.await_writes()
    with deployment.load.held():
        required = deployment.ledger.at_least(State.ACKNOWLEDGED)
        deployment.check_convergence()
    time.sleep(CLOCK_MARGIN_S)
    now = deployment.clock.now()
    time.sleep(CLOCK_MARGIN_S)
    return Mark("%.3f" % now, required, len(deployment.ledger.writes))


def has_short_history(server):
    return server.disk or server.parameters.get("cluster-log-retention") == 0


def restore_earlier_time(deployment, rng):
    """The clients go on writing, and the server may take snapshots or restart after that time."""
    candidates = [server for server in deployment.servers
                  if server.is_holdfast and server.parameters.get("appendonly") != "no"]
    if not candidates:
        deployment.note("no server has a log")
        return
    server, marks = rng.choice(candidates), []
    faults = ["none"] if isinstance(server, Member) else ["none", "damage", "directory"]
    # Once a step of the clock has left the history, nothing shows that a time was there before it.
    fault = rng.choice(faults if has_short_history(server) else faults + ["clock"])
    if fault == "directory":
        history_faults.replace_directory(deployment, server, rng)
    for _ in range(3):
        marks.append(mark_time(deployment))
        deployment.spill_some(rng)
        if fault == "clock":
            history_faults.step_clock(deployment, rng)
        if fault == "damage" or rng.random() < 0.4:
            deployment.backups.make(server)
        if rng.random() < 0.4:
            deployment.note("SAVE on %s" % server)
            server.save()
        if rng.random() < 0.3:
            rng.choice((deployment.stop, deployment.kill))(server)
            deployment.verify()
    # Damage could hide a step of the clock, and a small disk may remove the damaged file.
    is_damaged = (fault == "damage" and not deployment.counts["steps of the clock"]
                  and not has_short_history(server)
                  and history_faults.damage_retained_log(deployment, server, rng))
    restore_mark(deployment, server, rng.choice(marks), rng.choice(OUTPUTS), is_damaged)
    if is_damaged:
        history_faults.repair_history(deployment, server)


def restore_mark(deployment, server, mark, output, is_damaged):
    """A refusal must name its cause, and positions that can be restored."""
    contents, said = restore(deployment, server, mark.time, output)
    if contents:
        deployment.report_all(differences(deployment, contents, mark))
        return
    if "is earlier than" in said and has_short_history(server):
        return
    is_ambiguous = "ambiguous" in said and deployment.counts["steps of the clock"]
    offered = [restore(deployment, server, position, output)[0]
               for position in sorted(set(POSITION.findall(said)))]
    if not (is_ambiguous or is_damaged) or not offered or not all(offered):
        raise Finding("backup", "%s is not restored on %s: %s" % (mark.time, server, said))
    if is_ambiguous and all(differences(deployment, each, mark) for each in offered):
        raise Finding("backup", "no position has the data of %s: %s" % (mark.time, said))
    deployment.counts["refused restores"] += 1


def restore(deployment, server, when, output):
    """Returns the contents of the output, or None, and what aof-check has said."""
    path = os.path.join(tempfile.mkdtemp(dir=deployment.backups.folder), "restored")
    what = "the output of --at %s %s on %s" % (when, " ".join(output), server)
    run = run_aof_check("--at", when, *output, path, server.folder, status=None)
    deployment.note("%s: status %d" % (what, run.returncode))
    if "--match" in output and "no key matched at that time" in run.stderr:
        # The first position of a history may be the empty store, and then no file is written.
        deployment.counts["empty restores"] += 1
        return Contents({}, collections.Counter(), 0, 0), run.stdout + run.stderr
    is_done = run.returncode == 0 or (os.path.exists(path) and "torn end" in run.stdout)
    contents = deployment.backups.verify(path, set(), what).contents if is_done else None
    return contents, run.stdout + run.stderr


def differences(deployment, contents, mark):
    what = "the data of %s" % mark.time
    found = list(deployment.ledger.findings(contents, mark.required, what, "backup"))
    later = sorted(number for number in numbers_in(contents) if number >= mark.first_later)
    if later:
        found.append(Finding("backup", "%s has later writes: %s" % (what, short(later))))
    return found
