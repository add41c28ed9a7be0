#!/usr/bin/env python3
"""Shows that the simulation of disk space notices when a main rule of the ledger is left out.

For each rule, this compiles the simulation with a changed copy of the source that enforces it. The
simulation must then report the harm that the rule prevents. It needs no build directory.

The simulation does not notice the claim of a waiting job, or the spare space of data that must
stay. disk_ledger_test.cc checks those two.
"""
import argparse
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[3]))
from harness.changed_program import ChangedProgram  # noqa: E402

LEDGER = "engine/persistence/disk/disk_ledger.cc"
SOURCES = [LEDGER, "engine/persistence/disk/reserve_plan.cc",
           "engine/persistence/disk/writer_pacer.cc",
           "tests/unit/engine/persistence/disk_control_simulation_test.cc"]
SEEDS_OF_A_RUN = 100
EXCESS, NO_SPACE = "The files exceed their bound", "A write finds no space"
STALL, LOST_KEYS = "A writer waits for over a second", "A key is deleted although"
TOO_MUCH_DATA, STARVED = "The live data exceeds the limit", "A deletion waits for ever"


@dataclass
class Mistake:
    words: str
    harm: str  # The simulation has to print this text.
    old: str
    new: str
    path: str = LEDGER


MISTAKES = [
    Mistake("The volume sets no limit", NO_SPACE,
            "return std::max<uint64_t>(ExcessOver(usage.total + usage.released",
            "return std::max<uint64_t>(ExcessOver(kept_free + usage.total + usage.released"),
    Mistake("A cache may fill all that its volume leaves", LOST_KEYS,
            "return volume_limit - (volume_limit <",
            "return volume_limit + volume_limit / 6 + 0 * (volume_limit <"),
    Mistake("Admitted writes and running jobs do not count", EXCESS,
            "in_.usage.Committed() + spilled_later", "in_.usage.total"),
    Mistake("A job does not wait for room", EXCESS,
            "VolumeBesideFloors() / 2, ExcessOver(end,", "VolumeBesideFloors() / 2, (end |"),
    Mistake("Writers are not paced by the files", EXCESS,
            ": {files, tier, level_zero}", ": {tier, level_zero}"),
    Mistake("Writers are not paced by the tier", EXCESS,
            "if (Evicts() || StepDue(/*may_drop=*/false)) {", "if (false) {"),
    Mistake("Writers have no lowest pace", STALL,
            "kSlowed, std::max(pace, lowest),", "kSlowed, pace,"),
    Mistake("Writes are granted beyond the limit of the data", TOO_MUCH_DATA,
            "in_.drops ? UINT64_MAX : ExcessOver(limit_ + 1, DataBytes())", "UINT64_MAX"),
    Mistake("Deletions ignore the spare space", EXCESS,
            "std::max(room / 8, kLeastDeletionBytes)", "room + DiskUsage::kUnlimited"),
    Mistake("Deletions may get nothing", STARVED,
            "ExcessOver(available, FloorOfDeletions()) / 4,\n"
            "                   ExcessOver(available, Floors().ForSnapshot()) / 32, "
            "kLeastDeletionBytes",
            "ExcessOver(available, Floors().Needed() + Floors().Slack())"),
    Mistake("The history does not yield", EXCESS,
            "return in_.max_disk != 0 ? unused :", "return in_.max_disk != 0 ? limit :"),
    Mistake("Other files may cost a cache its keys", LOST_KEYS,
            "in_.drops ? limit + MarginOfLimit(limit + limit / 3) : used", "used + 0 * limit"),
    Mistake("Writers that lack room cause no snapshot", STALL,
            "if (files.left <= files.band / 3 &&", "if (false &&"),
    Mistake("Steps begin only at the limit", EXCESS,
            "in_.usage.tier > FullTierBytes() &&", "in_.usage.tier > TierCapacity() &&"),
]


def first_harm(mistake: Mistake, program: ChangedProgram, seeds: int) -> str:
    changed = program.build(mistake.path, mistake.old, mistake.new)
    others = set()
    for seed in range(1, seeds + 1, SEEDS_OF_A_RUN):
        output = subprocess.run([changed], text=True, stdout=subprocess.PIPE,
                                env={"HOLDFAST_SEED": str(seed)}, check=False).stdout
        for line in output.splitlines():
            if line.startswith("HOLDFAST_SEED=") and mistake.harm in line:
                return line
            if line.startswith("HOLDFAST_SEED="):
                others.add(line.split(": ", 1)[1])
    print(f"Other harms: {sorted(others)}")
    return ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=2000, help="the most seeds for one mistake")
    arguments = parser.parse_args()
    missed = 0
    with tempfile.TemporaryDirectory() as folder:
        program = ChangedProgram(SOURCES, ["fmt", "gtest", "gtest_main"], Path(folder))
        for mistake in MISTAKES:
            harm = first_harm(mistake, program, arguments.seeds)
            print(f"{mistake.words}.\n  {harm or 'NOT NOTICED'}", flush=True)
            missed += not harm
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
