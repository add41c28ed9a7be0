"""What may happen to the history between a time and its restore: a step of the clock, damage to a
retained log, or another directory in the place of the server's."""

import os
import shutil
from pathlib import Path

from harness.aof_checker import run_aof_check
from harness.nodes import is_error
from swarm.finding import Finding

LOGS = "appendonlydir"


def step_clock(deployment, rng):
    """The clock of all servers goes back, or becomes right again. Writes surround the step, because
    the log has no other trace of the times around it."""
    clock = deployment.clock
    seconds = rng.choice((-2, -600) + (-clock.shift_s,) * (2 if clock.shift_s else 0))
    deployment.await_writes(4)
    deployment.note("the clock jumps by %d s" % seconds)
    clock.jump(seconds)
    deployment.counts["steps of the clock"] += 1
    deployment.await_writes(4)


def damage_retained_log(deployment, server, rng):
    """Flips a bit in a retained log, which a script may then cut. Returns whether there was one."""
    logs = Path(server.folder, LOGS)
    files = sorted(logs.glob("*.incr.aof"))
    manifest = (logs / "appendonly.aof.manifest").read_text()
    retained = [path for path in files if path.name in manifest
                and "\nfile " + path.name not in manifest and b"$" in path.read_bytes()]
    if not retained:
        return False
    path = rng.choice(retained)
    data = bytearray(path.read_bytes())
    data[rng.choice((data.index(b"$"), data.rindex(b"$")))] ^= 1
    deployment.stop(server)
    deployment.note("damage %s" % path)
    path.write_bytes(data)
    if rng.random() < 0.5:
        deployment.note("aof-check --fix on that file")
        run_aof_check("--fix", "--yes", path, status=None)
    run = run_aof_check(server.folder, status=None)
    if run.returncode != 1 or "restore of some earlier times" not in run.stdout:
        raise Finding("history", "a check misses the damage: " + run.stdout + run.stderr)
    deployment.counts["damaged histories"] += 1
    deployment.verify()
    return True


def repair_history(deployment, server):
    deployment.stop(server)
    deployment.note("aof-check --fix on %s" % server)
    run = run_aof_check("--fix", "--yes", server.folder, status=None)
    if run.returncode != 0 or run_aof_check(server.folder, status=None).returncode != 0:
        raise Finding("history", "the damage stays after a repair: " + run.stdout + run.stderr)


def replace_directory(deployment, server, rng):
    """A restored directory, or its log, takes the place of the running server's. It must stay as it
    is. The operator then stops the server and moves its own data back."""
    deployment.stop(server)
    other, own = server.folder + "-other", server.folder + "-own"
    if rng.random() < 0.5:
        shutil.copytree(server.folder, other)
    elif run_aof_check("--restore", other, server.folder, status=None).returncode != 0:
        raise Finding("backup", "the present data of %s cannot be restored" % server)
    deployment.verify()
    deployment.await_writes()
    server.save()  # A copy of the server's newest manifest would be its own.
    place, part = Path(server.folder), rng.choice(("", LOGS))
    before = contents_of_files(Path(other, LOGS))
    deployment.note("replace %s" % (place / part))
    os.rename(place / part, own)
    os.rename(Path(other, part), place / part)
    reply = server.ask("SAVE")
    rng.choice((deployment.stop, deployment.kill))(server)
    if not is_error(reply) or contents_of_files(place / LOGS) != before:
        raise Finding("history", "%s has written to other data, and answers SAVE with %s"
                      % (server, reply))
    shutil.rmtree(place / part)
    shutil.rmtree(other, ignore_errors=True)
    os.rename(own, place / part)
    deployment.counts["replaced directories"] += 1
    deployment.verify()


def contents_of_files(folder):
    return {path.relative_to(folder): path.read_bytes()
            for path in folder.rglob("*") if path.is_file()}
