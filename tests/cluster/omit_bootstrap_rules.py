#!/usr/bin/env python3
"""Shows that the bootstrap's simulation notices each rule when it is left out.

For each rule, this compiles the simulation with a changed copy of the source that enforces it. The
simulation must then report the harm that the rule prevents. It needs no build directory.
"""
import argparse
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from harness.changed_program import ChangedProgram  # noqa: E402

DECISIONS = "server/cluster/bootstrap/bootstrap.cc"
VOTERS = "server/cluster/raft/initial_voters.cc"
SOURCES = [DECISIONS, VOTERS, "server/cluster/node/initial_group.cc",
           "server/cluster/log/members.cc", "aof/format/crc32c.cc", "engine/support/parse_text.cc",
           "tests/cluster/bootstrap_simulation/group_model.cc",
           "tests/cluster/bootstrap_simulation/main.cc"]
BESIDE = "founded beside another"
STUCK = "does not heal"


@dataclass
class Mistake:
    rule: str
    words: str
    harm: str  # The simulation has to print this text.
    path: str
    old: str
    new: str


MISTAKES = [
    Mistake("B1", "Silence counts as empty", BESIDE, DECISIONS,
            "if (CountAnswers(answers, AnswerKind::kSilent) != 0) {", "if (false) {"),
    Mistake("B1", "A majority of empty nodes is enough", BESIDE, DECISIONS,
            "if (CountAnswers(answers, AnswerKind::kSilent) != 0) {",
            "if (CountAnswers(answers, AnswerKind::kSilent) > answers.size() / 2) {"),
    Mistake("B1", "Any node may found", BESIDE, DECISIONS, "if (options_.self != 0)", "if (false)"),
    Mistake("B1", "cluster-may-found is ignored", "forbidden", DECISIONS,
            "if (!options_.may_found)", "if (false)"),
    Mistake("B2", "One round of answers is enough", BESIDE, DECISIONS,
            "if (previous_ == previous)", "if (true)"),
    Mistake("B3", "Any certificate may answer", BESIDE, DECISIONS,
            "answer.certificate_name != options_.group.nodes[i].name", "false"),
    Mistake("B3", "The lists are not compared", "lists differ", DECISIONS,
            "answer.group_names != options_.group.Names()", "false"),
    Mistake("B4", "A node joins a cluster without a leader", "cannot admit it", DECISIONS,
            " || !answers[i].knows_leader", ""),
    Mistake("B5", "A new cluster serves at once", "before all nodes vote", VOTERS,
            " || CountMissingVoters(members) != 0", ""),
    Mistake("B5", "It serves before every voter has stored the members", "a second cluster serves",
            VOTERS, "member.votes && !has_stored(member.id)", "false"),
    Mistake("B6", "A node never starts over", STUCK, DECISIONS,
            "return now_ms - *stuck_since_ms_ >= options_.patience_ms;", "return false;"),
    Mistake("B6", "A node starts over although its vote may be needed", STUCK, DECISIONS,
            "(may_be_needed && !has_successor)", "false"),
    Mistake("B6", "A node does not follow a recovered cluster", STUCK, DECISIONS,
            "has_successor || answer.knows_leader", "false"),
    Mistake("B7", "The member of a lost volume stays", STUCK, VOTERS,
            "member.id != id && HaveSameName(member.id, id)", "false"),
]


def first_harm(mistake: Mistake, program: ChangedProgram, seeds: int) -> str:
    changed = program.build(mistake.path, mistake.old, mistake.new)
    with subprocess.Popen([changed, str(seeds)], text=True,
                          stdout=subprocess.PIPE) as simulation:
        assert simulation.stdout is not None
        found = next((line.strip() for line in simulation.stdout if mistake.harm in line), "")
        simulation.kill()
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=20000, help="the most seeds for one mistake")
    parser.add_argument("--rule", action="append", choices=sorted({each.rule for each in MISTAKES}))
    arguments = parser.parse_args()
    missed = 0
    with tempfile.TemporaryDirectory() as folder:
        program = ChangedProgram(SOURCES, ["fmt", "isal"], Path(folder))
        for mistake in MISTAKES:
            if arguments.rule and mistake.rule not in arguments.rule:
                continue
            harm = first_harm(mistake, program, arguments.seeds)
            print(f"{mistake.rule}: {mistake.words}.\n  {harm or 'NOT NOTICED'}", flush=True)
            missed += not harm
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
