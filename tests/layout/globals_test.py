#!/usr/bin/env python3
"""No mutable globals: several stores live in one process, and main() wires them explicitly.

Usage: globals_test.py FOLDER...      Reads the symbol tables of the object files under each FOLDER:
whatever lies in a writable section (function-local statics and thread-locals too) is a violation,
unless ALLOWED names it with its reason.

A program may use a store in its own static constructors and destructors. So the libraries must not
have a static or thread-local object with a destructor, or a global that is initialized at run time.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

WRITABLE = re.compile(r"\s\.(data|bss|tbss|tdata)(\.(?!rel\.ro)\S*)?\s")
# Guards of local statics, the reference to the exception handler, what the libraries keep.
NOT_OURS = re.compile(r"guard variable for |DW\.ref\.|std::|__gnu_cxx::|holdfast_asio::|boost::|nlohmann::")

# Demangled name (regular expression) -> why it may be there.
ALLOWED: dict[str, str] = {
    # Only constants may be called so (.clang-tidy); one that needs code to initialize, or that is
    # per thread, lies in a writable section all the same.
    r"(.*::)?k[A-Z]\w*": "constants",
    # aof/posix_file_system.cc, snapshot/env/timer_thread.cc
    r"holdfast::aof::.*OpenLocks::OfProcess\(\)::locks": "fork() is the process's",
    r"holdfast::snapshot::.*ThisProcess\(\)::process": "exit() and fork() are the process's",
    # snapshot/env/read_batch.cc
    r"holdfast::snapshot::.*ReadsOfThisThread\(\)::reads": "RocksDB passes no context to its file system",
    # engine/embed/exit_registration.cc, engine/embed/library_cleanup.cc
    r"holdfast::.*OpenStores::OfProcess\(\)::stores": "exit() belongs to the process",
    r"holdfast::.*::postponed_cleanups": "exit() belongs to the process",
    r"holdfast::.*::entry_being_closed": "a signal handler may call exit() on the closing thread",
    r"holdfast::.*DestroyInSecondRound\(void\*\)::is_second_round": "the state of an ending thread",
    # engine/embed/uninherited_files.cc
    r"holdfast::.*FilesOfStores::OfProcess\(\)::files": "fork() belongs to the process",
    # engine/embed/memory_share.cc
    r"holdfast::.*StoresWithDerivedLimit\(\)::stores": "the memory limit belongs to the process",
    # engine/support/host_lookup.cc
    r"holdfast::.*HostQueries::OfProcess\(\)::queries": "a look-up may outlive every store",
    # engine/support/uninherited_socket.cc
    r"holdfast::.*UninheritedSockets::OfProcess\(\)::sockets": "fork() belongs to the process",
    # server/crash_report.cc
    r"holdfast::server::.*InstalledReport\(\)::installed": "signal handlers belong to the process",
}

# The object files of these targets are not part of a library that a program can embed.
SERVER_ONLY = re.compile(r"/(holdfast-server|holdfast_monitor|holdfast_process)\.dir/")
# Asio registers destructors, so an object file that includes it may call __cxa_atexit. Every static
# object of such a file that is initialized at run time must be listed here.
SAFE_BESIDE_ASIO = re.compile(
    # server/embed/embedded_server.cc constructs these before the program's globals.
    r"holdfast_asio::(error::get_\w+_category|system_category)\(\)::instance|"
    # Their destructors do nothing.
    r"holdfast_asio::detail::(\w*service_base<.*>::id|call_stack<.*>::top_)|"
    # These are pointers and references.
    r"holdfast::.*(AppendMethod\(\)::kMethod|LoadedFunctions\(\)::kFunctions|Plain\(\)::kPlain)"
)
# The file with this object registers the one exit handler, which closes the stores.
HAS_EXIT_HANDLER = "OpenStores::OfProcess()::stores"
CONSTANT_OUTSIDE_FUNCTION = re.compile(r"(\w+::|\(anonymous namespace\)::)*k[A-Z]\w*(\[abi:\w+\])?")


def symbol_table(path: Path) -> str:
    command = ["objdump", "--syms", "--demangle", str(path)]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def writable_symbols(listed: str) -> list[str]:
    names = []
    for line in listed.splitlines():
        match = WRITABLE.search(line)
        flags = line[17:24]
        if not match or "d" in flags:  # not an object, or the section itself
            continue
        name = line[match.end() :].split(maxsplit=1)[1].removeprefix(".hidden ").strip()
        if not NOT_OURS.match(name):
            names.append(name)
    return names


def lifetime_violations(path: Path, listed: str) -> list[str]:
    calls = set(re.findall(r"\*UND\*.* (\w*atexit|at_quick_exit)$", listed, re.MULTILINE))
    guarded = re.findall(r"guard variable for (.*)", listed)
    found = [f"{name} may be used before it is initialized; make it constexpr"
             for name in writable_symbols(listed) if CONSTANT_OUTSIDE_FUNCTION.fullmatch(name)]
    if HAS_EXIT_HANDLER in listed:
        calls.discard("atexit")
    if any(name.startswith("holdfast_asio::") for name in guarded):
        calls.discard("__cxa_atexit")
        found += [f"{name} may have a destructor; see SAFE_BESIDE_ASIO"
                  for name in guarded if not SAFE_BESIDE_ASIO.fullmatch(name)]
    found += [f"it calls {call}, so a destructor may run before a store is closed"
              for call in sorted(calls)]
    return [f"{path.name}: {text}" for text in found]


def violations(folders: list[Path]) -> list[str]:
    objects = sorted(path for folder in folders for path in folder.rglob("*.o"))
    if not objects:
        return [f"no object files under {', '.join(map(str, folders))}: build first"]
    found = []
    for path in objects:
        listed = symbol_table(path)
        if not SERVER_ONLY.search(str(path)):
            found += lifetime_violations(path, listed)
        for name in writable_symbols(listed):
            if not any(re.fullmatch(allowed, name) for allowed in ALLOWED):
                found.append(f"{path.name}: {name} is mutable and outlives every store")
    print(f"{len(objects)} object files read")
    return found


PLANTED = """
#include <string>
int counter = 3;
static int zero;
thread_local int per_thread;
const int kLimit = 5;
const std::string kName = "made at start";
constexpr const char* kNames[] = {"a", "b"};
struct Shape { virtual ~Shape(); virtual int Sides() const; };
Shape::~Shape() {}
int Shape::Sides() const { return kLimit; }
int Next() { static int local = 1; return ++local + ++zero + ++per_thread + kNames[counter][0]; }
struct Local { ~Local(); };
struct PerThread { ~PerThread(); };
void Use() { static const Local kLocal; thread_local const PerThread kPerThread; }
const std::string& Kept() { static const std::string& kKept = *new std::string; return kKept; }
"""


PLANTED_BESIDE_ASIO = """
struct Local { ~Local(); };
namespace holdfast_asio { void system_category() { static const Local kUnknown; } }
void Use() { static const Local kBesideAsio; }
"""


def finds_planted_globals() -> bool:
    with tempfile.TemporaryDirectory() as folder:
        for name, text in (("planted.cc", PLANTED), ("asio.cc", PLANTED_BESIDE_ASIO)):
            source = Path(folder) / name
            source.write_text(text)
            subprocess.run(
                ["g++", "-std=gnu++23", "-fPIC", "-c", source, "-o", source.with_suffix(".o")],
                check=True,
            )
        names = " ".join(violations([Path(folder)]))
        wanted = ("counter", "zero", "per_thread", "Next()::local", "kName may be used",
                  "calls __cxa_atexit", "calls __cxa_thread_atexit",
                  "kUnknown may have a destructor", "kBesideAsio may have a destructor")
        constants = ("kLimit", "kNames", "Shape", "kKept")
        return all(n in names for n in wanted) and not any(n in names for n in constants)


def main() -> int:
    if len(sys.argv) < 2:
        print(__doc__)
        return 2
    if not finds_planted_globals():
        print("the check did not tell planted mutable globals from constants")
        return 1
    found = violations([Path(argument) for argument in sys.argv[1:]])
    for line in found:
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
