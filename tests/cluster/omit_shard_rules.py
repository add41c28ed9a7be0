#!/usr/bin/env python3
"""Shows that the simulation of sharding notices each rule when it is left out.

This compiles the simulation once, with copies of the sources in which an environment variable can
switch on each mistake. The simulation must pass without a mistake, and must report harm with each
one. It needs no build directory. The rules that the store enforces are not covered here.

An assertion that repeats one of these conditions is an HF_DCHECK, which is compiled out here. The
simulation's own checks therefore have to find the harm.
"""
import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RULES = "server/cluster/shard"
UNITS = [
    [f"{RULES}/*.cc", "engine/commands/placement.cc", "engine/commands/slot_map.cc"],
    ["tests/cluster/shard_simulation/*.cc"],
    ["engine/config/config.cc", "engine/config/config_table.cc", "engine/config/conf_line.cc",
     "engine/config/plain_text.cc", "engine/support/glob.cc", "engine/support/quoted.cc"],
    ["engine/config/list_rules.cc", "engine/support/parse_text.cc"],
    ["engine/config/value_text.cc", "engine/config/storage_rules.cc"],
]
SWITCH = """#include <cstdlib>
inline bool IsPlanted(int mistake) {
  static const int planted = std::atoi(std::getenv("PLANTED_MISTAKE"));
  return mistake == planted;
}
"""


@dataclass
class Mistake:
    rule: str
    words: str
    source: str
    old: str  # This expression is replaced with the next one.
    new: str


MISTAKES = [
    Mistake("M1", "A request may name another receiver", "group_leader.cc",
            "*receiver_id == term_.cluster_id()", "true"),
    Mistake("M1", "A replaced group may poll", "root_leader.cc",
            "listed->cluster_id != sender_id", "false"),
    Mistake("M1", "The root does not notify silent groups", "group_tracker.cc",
            "map.root().members.empty()", "true"),
    Mistake("M3", "A move has any size", "move_scheduler.cc",
            "chosen_bytes + bytes > kBytesPerMove", "false"),
    Mistake("M3", "The target's voters are ignored", "move_scheduler.cc",
            "target.live_voters.size() * 2 <= target.voters", "false"),
    Mistake("M3", "The target's room is ignored", "move_scheduler.cc",
            "bytes > room_bytes - chosen_bytes", "false"),
    Mistake("M3", "A full target receives empty shards", "move_scheduler.cc",
            "target.room_bytes < kLeastTargetRoomBytes", "false"),
    Mistake("M3", "A report from before the plan counts", "move_scheduler.cc",
            "required_versions_.at(group)", "0"),
    Mistake("M3", "A hold is ignored", "move_scheduler.cc", "now_ms < held_until_ms_", "false"),
    Mistake("M3", "A failed move is repeated without its pause", "move_scheduler.cc",
            "now_ms < setbacks->second.retry_ms", "false"),
    Mistake("M4", "A later leader copies again", "move_target.cc",
            "term_.HasLoggedMove(move->id)", "true"),
    Mistake("M4", "A target that has failed asks for no cancellation", "move_target.cc",
            "MoveStage::kFailed", "MoveStage::kCopying"),
    Mistake("M4", "The target does not empty the shards", "move_copy.cc", "!is_emptied_", "false"),
    Mistake("M5", "A repeated pull drops a chunk", "move_source.cc",
            "request.position == reading.next_position",
            "(reading.next_position = request.position, true)"),
    Mistake("M5", "Chunks of two leaders are mixed", "chunk_puller.cc",
            "chunk.reader_id != reader_id_", "false"),
    Mistake("M5", "The log overtakes the spool", "chunk_queue.cc", "IsDrained()", "!log_chunk_"),
    Mistake("M5", "The rate is ignored", "chunk_puller.cc", "rate > 0", "false"),
    Mistake("M5", "Writers are not slowed", "move_source.cc", "request.writers_percent", "100"),
    Mistake("M6", "A target that cannot catch up is never near", "backlog_watch.h",
            "writers_percent_ == kLeastPercent", "false"),
    Mistake("M7", "READY does not need the seal in the source's log", "move_copy.cc",
            "!puller_.has_seen_seal()", "false"),
    Mistake("M7", "READY does not need the seal in the target's map", "move_copy.cc",
            "!move.sealed", "false"),
    Mistake("M7", "READY does not wait for the commit", "move_copy.cc",
            "!term_.parts().maps->IsCommitted(*ready_position_)", "false"),
    Mistake("M8", "A report counts for any move", "move_scheduler.cc",
            "move->id != progress.report.id", "false"),
    Mistake("M8", "A seal has no limit", "move_scheduler.cc",
            "std::min(misses, kMostDoublings)", "30"),
    Mistake("M8", "The limit of a seal never grows", "move_scheduler.cc",
            "found->second.missed_seals", "0"),
    Mistake("M8", "A move waits forever for a silent group", "move_scheduler.cc",
            "groups_.SilenceMs(*name) <= kSilentPartyMs", "true"),
    Mistake("M9", "Incoming keys are purged", "purger.cc",
            "placement.ShardsIn(keyspace::ShardState::kForeign)",
            "placement.ShardsIn(keyspace::ShardState::kForeign) | "
            "placement.ShardsIn(keyspace::ShardState::kIncoming)"),
    Mistake("M9", "Shards are purged only once", "purger.cc", "purged_ &= foreign", "purged_"),
    Mistake("M10", "A flush does not cancel the move", "group_reporter.cc",
            "move->id == unwanted_move_id_.load()", "false"),
    Mistake("M11", "A loss needs no consent", "replacement.cc",
            "!request.accepts_loss && !request.is_dry_run", "false"),
    Mistake("M11", "Lost shards are not emptied", "map_poller.cc",
            "!purger_.EmptyLostShards(lost)", "false"),
    Mistake("M11", "A replacement cancels no move", "replacement.cc",
            "std::exchange(map.moves, {})", "map.moves"),
    Mistake("M12", "The root does not wait for every group", "replacement.cc",
            "listed.name == own.name()", "true"),
    Mistake("M12", "The newest map may contradict a group", "replacement.cc",
            "std::ranges::all_of(answers, agrees)", "true"),
    Mistake("M12", "The old root's reply is adopted", "map_poller.cc",
            "root_id != placement->map().root().cluster_id", "false"),
    Mistake("M12", "The root keeps the keys of its lost shards", "replacement.cc",
            "!purger_.EmptyLostShards(FindLostShards(own.map(), map, own.name()))", "false"),
    Mistake("M12", "The version is not raised", "replacement.cc",
            "((highest_version >> kVersionBitsPerRoot) + 1) << kVersionBitsPerRoot", "map.version"),
]


def plant_mistakes(scratch: Path) -> None:
    shutil.copytree(ROOT / RULES, scratch / RULES, dirs_exist_ok=True)
    for number, mistake in enumerate(MISTAKES, 1):
        path = scratch / RULES / mistake.source
        text = path.read_text()
        if text.count(mistake.old) != 1:
            sys.exit(f"{mistake.source} does not have this text exactly once: {mistake.old}")
        choice = f"(IsPlanted({number}) ? ({mistake.new}) : ({mistake.old}))"
        path.write_text(text.replace(mistake.old, choice))


def build(scratch: Path) -> Path:
    plant_mistakes(scratch)
    compiler = os.environ.get("CXX", "c++").split()
    objects = [scratch / f"{number}.o" for number in range(len(UNITS))]
    for patterns, output in zip(UNITS, objects):
        paths = [path.relative_to(ROOT) for each in patterns for path in sorted(ROOT.glob(each))]
        unit = output.with_suffix(".cc")
        unit.write_text(SWITCH + "".join(f'#include "{path}"\n' for path in paths))
        subprocess.run([*compiler, "-std=c++23", "-O1", "-w", "-DNDEBUG", "-DFMT_SHARED",
                        f"-I{scratch}", f"-I{ROOT}", f"-I{ROOT}/engine/include", "-c", unit,
                        "-o", output], check=True)
    subprocess.run([*compiler, *objects, "-lfmt", "-o", scratch / "simulation"], check=True)
    return scratch / "simulation"


def first_harm(simulation: Path, number: int, seeds: int) -> str:
    done = subprocess.run([simulation, "--seeds", f"1-{seeds}"], text=True, check=False,
                          capture_output=True, env=os.environ | {"PLANTED_MISTAKE": str(number)})
    if done.returncode == 0:
        return ""
    return (done.stdout + done.stderr + f"exit status {done.returncode}").splitlines()[0]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=5000, help="the most seeds for one mistake")
    parser.add_argument("--rule", action="append", choices=sorted({each.rule for each in MISTAKES}))
    parser.add_argument("--folder", type=Path, help="build there, and keep the program")
    arguments = parser.parse_args()
    missed = 0
    with tempfile.TemporaryDirectory() as folder:
        simulation = build((arguments.folder or Path(folder)).resolve())
        if harm := first_harm(simulation, 0, arguments.seeds):
            sys.exit(f"The simulation fails without a mistake: {harm}")
        for number, mistake in enumerate(MISTAKES, 1):
            if arguments.rule and mistake.rule not in arguments.rule:
                continue
            harm = first_harm(simulation, number, arguments.seeds)
            print(f"{mistake.rule}: {mistake.words}.\n  {harm or 'NOT NOTICED'}", flush=True)
            missed += not harm
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
