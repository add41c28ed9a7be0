#!/usr/bin/env python3
"""Shows that the simulation of a cluster notices each of the design's rules when it is left out.

For each rule, this changes copies of the sources that enforce it, compiles them as the build did,
and links them in front of the libraries. The simulation must then fail with the harm that the rule
prevents. Assertions that would stop it earlier are removed together with the rule.

usage: omit_rules.py BUILD_DIRECTORY [--seeds N] [--rule NAME]...
"""
import argparse
import json
import re
import shlex
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FRAMER = "server/cluster/raft/framer.cc"
LEADERSHIP = "server/cluster/raft/leadership.cc"
LOG = "server/cluster/raft/replicated_log.cc"
REPLICA = "server/cluster/raft/replica.cc"
ROLE = "server/cluster/raft/store_role.cc"
GATE = "engine/execution/cluster/role_gate.cc"
KEEPER = "engine/core/settings_keeper.cc"
EXCHANGE = "server/cluster/raft/settings_exchange.cc"
LOG_HANDLE = "engine/core/log_handle.cc"

OLD_READ = "misses a write"
UNDONE = "undone"
DIVERGED = "undone|differs from the leader|applied twice"


@dataclass
class Rule:
    name: str
    words: str
    harm: str  # The reason of a failure has to match this regular expression.
    changes: list[tuple[str, str, str]]  # Each has a file, a text, and what replaces that text.


def instead_of_settled(condition: str) -> list[tuple[str, str, str]]:
    """Discards a store on `condition`, in both places that look whether its log is settled."""
    return [(ROLE, "if (!log_.Settled()) {", f"if ({condition}) {{"),
            (ROLE, "if (!log_.Settled() ||", f"if ({condition} ||")]


RULES = [
    Rule("C1", "A write is answered only when its entry is committed", UNDONE,
         [(FRAMER, "step.index > consensus_.commit_index()",
           "step.index > consensus_.log().synced_index()")]),
    Rule("C2", "A read waits until a majority has confirmed the leader", OLD_READ,
         [(GATE, "if (!has_read ||", "if (true || !has_read ||")]),
    Rule("C3", "A read that waits when the leadership ends is never answered", OLD_READ,
         instead_of_settled("log_.covered() < log_.tail()")),
    Rule("C4", "A new leader runs nothing before it has applied all earlier entries",
         f"{OLD_READ}|{DIVERGED}",
         [(ROLE, "applied < status.barrier_index ||", ""),
          (LEADERSHIP, "HF_CHECK(consensus_.commit_index() >= barrier_index_);", ""),
          (FRAMER, " && consensus.log().TermOf(index_) == consensus.term()", "")]),
    Rule("C5", "A former leader discards a store with uncommitted changes", DIVERGED,
         instead_of_settled("log_.wanted_position() > log_.tail()")),
    Rule("C6", "A command that was admitted by a leader never runs on a follower", DIVERGED,
         [(ROLE, "commands_run = permits_.load(std::memory_order_acquire) != 0",
           "commands_run = false"),
          (ROLE, "if (!log_.Settled()) {", "if (false) {")]),
    Rule("C7", "A checkpoint is published only when its cut is committed and synced",
         f"{DIVERGED}|two different entries|a node has failed",
         [(LOG, "!GivenUp() && cut.placed && covered() >= cut.point.position &&", "cut.placed &&"),
          (LOG, "durable_index_ >= cut.point.last_frame", "true"),
          (LOG, "point.position <= covered() && ", "")]),
    Rule("C8", "A store that opens applies only committed entries", DIVERGED,
         [(ROLE, "if (applied < status.commit_index) {",
           "const bool opens = applied == options_.snapshot_index;\n"
           "const uint64_t last = opens ? status.log->last_index() : status.commit_index;\n"
           "if (applied < last) {"),
          (ROLE, "applied + 1, status.commit_index,", "applied + 1, last,"),
          (ROLE, "entries.size() <= status.commit_index", "entries.size() <= last")]),
    Rule("C9", "No reader is answered because the log has been given up", f"{OLD_READ}|{UNDONE}",
         [(LOG_HANDLE, "log == nullptr || log->KeepsUncoveredChanges()",
           "log == nullptr || true")]),
    Rule("C10", "A read that finds a key expired waits for its deletion", "come back",
         [(GATE, "deleted = thread_.role.HasDueKeys()", "deleted = false")]),
    Rule("C11", "A node votes as if it still had the entries that it has lost",
         f"{OLD_READ}|{DIVERGED}|two different entries|a node has failed",
         [(REPLICA, ".lost_end = lost_end}", ".lost_end = std::nullopt}")]),
    Rule("C12", "A change of settings is answered when all reachable nodes know of it", "after OK",
         [(EXCHANGE, "if (!AllReachableKnow(change->mark.version))", "if (false)")]),
    Rule("C13-behind", "A node that lacks a committed version serves no client", "after OK",
         [(KEEPER, " && version_.load() >= committed.version", "")]),
    Rule("C13-new", "A new store serves no client until it has caught up", "in a new store",
         [(KEEPER, "return HasCaughtUp() && level()", "return level()")]),
]


def changed_sources(rule: Rule) -> dict[str, str]:
    texts: dict[str, str] = {}
    for path, old, new in rule.changes:
        text = texts.get(path) or (ROOT / path).read_text()
        if text.count(old) != 1:
            sys.exit(f"{rule.name}: {path} does not have this text exactly once: {old}")
        texts[path] = text.replace(old, new)
    return texts


class Build:
    """Repeats the commands of a build directory that Ninja has built."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.commands = json.loads((directory / "compile_commands.json").read_text())

    def unit_of(self, path: str) -> tuple[Path, list[str]]:
        """Returns the file that the build compiles for this source, and the command for it."""
        for entry in self.commands:
            compiled = Path(entry["directory"], entry["file"])
            if compiled == ROOT / path or (
                    "Unity" in compiled.parts and f'"{ROOT / path}"' in compiled.read_text()):
                words = shlex.split(entry["command"])
                return compiled, words[:words.index("-o")]
        sys.exit(f"the build in {self.directory} does not compile {path}")

    def linker(self) -> list[str]:
        listed = subprocess.run(["ninja", "-t", "commands", "cluster_simulation"], text=True,
                                cwd=self.directory, check=True, stdout=subprocess.PIPE).stdout
        for command in listed.splitlines()[-1].split("&&"):
            if " -o " in command:
                return shlex.split(command)
        sys.exit(f"the build in {self.directory} does not link cluster_simulation")

    def simulation_with(self, texts: dict[str, str], scratch: Path) -> Path:
        # A whole unit is compiled again, because its other sources may inline the changed code.
        units: dict[Path, tuple[str, list[str]]] = {}
        for path, text in texts.items():
            changed = scratch / Path(path).name
            changed.write_text(text)
            unit, compiler = self.unit_of(path)
            original = f'#include "{unit}"\n' if unit == ROOT / path else unit.read_text()
            includes = units[unit][0] if unit in units else original
            units[unit] = includes.replace(f'"{ROOT / path}"', f'"{changed}"'), compiler
        objects = []
        for number, (includes, compiler) in enumerate(units.values()):
            source = scratch / f"unit_{number}.cc"
            source.write_text(includes)
            objects.append(f"{source}.o")
            self.run([*compiler, "-w", "-c", str(source), "-o", objects[-1]])
        program = scratch / "cluster_simulation"
        words = self.linker()
        words[words.index("-o") + 1] = str(program)
        first = next(i for i, word in enumerate(words) if word.endswith(".o"))
        # These objects define all that the originals do, so the libraries' copies are not linked.
        self.run([*words[:first], *objects, *words[first:]])
        return program

    def run(self, words: list[str]) -> None:
        subprocess.run(words, cwd=self.directory, check=True)


def is_noticed(rule: Rule, program: Path, seeds: int) -> bool:
    """A seed that fails in another way does not count, and the search goes on after it."""
    seed = 1
    others = 0
    while seed <= seeds:
        ran = subprocess.run([str(program), "--seeds", f"{seed}-{seeds}"], text=True,
                             capture_output=True, check=False)
        failure = re.search(r"^FAILED (seed (\d+) with \d nodes: (.*))", ran.stdout, re.MULTILINE)
        if failure is None:
            print(ran.stderr, end="")
            break
        if re.search(rule.harm, failure[3]):
            print(f"  noticed by {failure[1]} ({others} earlier seeds failed in other ways)")
            return True
        seed = int(failure[2]) + 1
        others += 1
    print(f"  NOT NOTICED in {seeds} seeds ({others} failed in other ways)")
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="a directory in which cluster_simulation is built")
    parser.add_argument("--seeds", type=int, default=2000, help="the most seeds for one rule")
    parser.add_argument("--rule", action="append", choices=[rule.name for rule in RULES])
    arguments = parser.parse_args()
    build = Build(arguments.build.resolve())
    rules = [rule for rule in RULES if not arguments.rule or rule.name in arguments.rule]
    sources = [changed_sources(rule) for rule in rules]
    missed = 0
    for rule, texts in zip(rules, sources):
        print(f"{rule.name}: {rule.words}.", flush=True)
        with tempfile.TemporaryDirectory() as scratch:
            program = build.simulation_with(texts, Path(scratch))
            missed += not is_noticed(rule, program, arguments.seeds)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
