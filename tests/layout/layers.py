"""The layer table as data: who may include whom, and which folder alone may use what.

To allow a new edge, change its row, and say in the commit message why the layers need it.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class Layer:
    """One row: a folder, and what its files may include besides the files of the same folder.

    An entry of `may_include` is a layer's name, "engine/*" for a folder with every layer below
    it, or a path prefix ("aof/format/request_parser") for a part of a layer. A name that ends with "/*"
    is the row of each folder in it that has none of its own.
    """

    name: str
    may_include: tuple[str, ...] = ()
    anything: bool = False
    parts: tuple[str, ...] = ()  # folders in it that belong to this layer


# The public include root is a layer of its own: it lies here and is included as holdfast/x.h.
PUBLIC_ROOT = "engine/include/holdfast"
PUBLIC = "holdfast"

# Small utilities, and the implementations of the public ones. Every layer but the public headers
# may include them.
SUPPORT = "engine/support"

ANY = "*"

# Every layer that may include engine/commands may include these too.
BELOW_COMMANDS = (
    "engine/mail",
    "engine/pubsub",
    "engine/config",
    "engine/commands/spec",
    "engine/session",
    "engine/stats",
)

LAYERS = (
    Layer(PUBLIC),
    Layer("memtable", (PUBLIC,), parts=("tree", "types", "stream", "codec", "rdb", "bloom")),
    Layer("eviction", (PUBLIC, "memtable"), parts=("adaptive",)),
    Layer("aof", (PUBLIC,), parts=("format", "write", "read", "check")),
    # The records, text and paths of JSON documents.
    Layer("memtable/json", (PUBLIC, "memtable")),
    Layer(
        "snapshot",
        (PUBLIC, "memtable", "aof"),
        parts=(
            "format", "env", "compression", "pieces", "sstable", "names", "rows", "compaction",
            "rocks", "repair", "rdb", "checkpoint",
        ),
    ),  # fmt: skip
    Layer(SUPPORT, (PUBLIC,)),
    # Letters from thread to thread: what waits in the keyspace is told by them as well.
    Layer("engine/mail", (PUBLIC,)),
    Layer("engine/keyspace", (PUBLIC, "memtable", "eviction", "engine/mail")),
    # Who hears what is published.
    Layer("engine/pubsub", (PUBLIC, "engine/mail")),
    Layer("engine/config", (PUBLIC,)),
    # Command definitions and the table that holds them.
    Layer("engine/commands/spec", (PUBLIC, "memtable", "engine/keyspace")),
    # The state of each client, and the list of clients.
    Layer(
        "engine/session",
        (PUBLIC, "engine/mail", "engine/pubsub", "engine/keyspace", "engine/commands/spec"),
    ),
    Layer("engine/stats", (PUBLIC, "engine/commands/spec")),
    # The interface of command handlers. Each family of commands has a folder of its own.
    Layer("engine/commands", (PUBLIC, "memtable", "engine/keyspace", *BELOW_COMMANDS)),
    # What scripts have besides Lua's own libraries.
    Layer("engine/script/libraries", (PUBLIC,)),
    # Lua, its sandbox and its libraries: commands are run by a Host, which stands above.
    Layer("engine/script", (PUBLIC, "engine/script/libraries")),
    # Who may run which command: sessions have a user, commands say what they touch.
    Layer("engine/acl", (PUBLIC, *BELOW_COMMANDS, "engine/commands")),
    Layer(
        "engine/commands/*",
        (
            PUBLIC,
            "memtable",
            "memtable/json",
            "engine/keyspace",
            *BELOW_COMMANDS,
            "engine/script",
            "engine/acl",
            "engine/commands/*",
        ),
    ),
    # What the subsystems below share. None of them includes one that comes later in this table.
    Layer(
        "engine/core",
        (
            PUBLIC,
            "memtable",
            "eviction",
            "aof",
            "engine/keyspace",
            *BELOW_COMMANDS,
            "engine/commands",
            "engine/acl",
        ),
    ),
    Layer(
        "engine/tier",
        (
            PUBLIC,
            "memtable",
            "eviction",
            "snapshot",
            "engine/keyspace",
            *BELOW_COMMANDS,
            "engine/commands",
            "engine/commands/shared",
            "engine/core",
        ),
    ),
    Layer(
        "engine/execution",
        (
            PUBLIC,
            "memtable",
            "eviction",
            "aof",
            "engine/keyspace",
            *BELOW_COMMANDS,
            "engine/commands/*",
            "engine/acl",
            "engine/core",
            "engine/tier",
            "engine/script",
        ),
        parts=("state", "stages", "memory", "cluster"),
    ),
    # Shared objects that add commands.
    Layer(
        "engine/module",
        (
            PUBLIC,
            *BELOW_COMMANDS,
            "engine/commands",
            "engine/core",
            "engine/execution",
            "engine/script",
        ),
    ),
    Layer(
        "engine/persistence",
        (
            PUBLIC,
            "memtable",
            "eviction",
            "aof",
            "snapshot",
            "engine/keyspace",
            *BELOW_COMMANDS,
            "engine/commands",
            "engine/commands/shared",
            "engine/core",
            "engine/tier",
            "engine/execution",
        ),
        parts=("directory", "replay", "save", "disk"),
    ),
    # Replication in Redis's protocol: the link to a primary, and the replicas of the store.
    Layer(
        "engine/replication",
        (
            PUBLIC,
            "aof",
            "snapshot",
            "engine/keyspace",
            *BELOW_COMMANDS,
            "engine/commands",
            "engine/core",
            "engine/tier",
            "engine/execution",
            "engine/persistence",
        ),
    ),
    # The encoding of replies, and the queue in which they wait to be sent.
    Layer("engine/resp", (PUBLIC, "engine/mail", "engine/keyspace", "engine/session")),
    # The Store. Its part `scratch` has the temporary stores that check and convert logs.
    Layer(
        "engine",
        (PUBLIC, "memtable", "memtable/json/patterns", "eviction", "aof", "snapshot", "engine/*"),
        parts=("scratch",),
    ),
    # The C++ and C interfaces for programs that embed a store.
    Layer("engine/embed", (PUBLIC, "aof", "engine/*", "memtable/free_pages.h")),
    # Controls the process: signals, limits, the pid file and the server's log.
    Layer("server/process", (PUBLIC, "engine/*")),
    # Of the log the server sees requests, the watermark that replies wait for, and inline syncs.
    Layer(
        "server/net",
        (
            PUBLIC,
            "engine/*",
            "aof/format/request_parser",
            "aof/write/inline_sync",
            "aof/write/watermark",
            "server/tls",
        ),
        parts=("peer", "forward", "forward/groups"),
    ),
    # Lets an embedded store listen.
    Layer("server/embed", (PUBLIC, "aof/write/reserve_file", "engine/*", "server/net")),
    # Knows sockets and parameters, neither commands nor the store.
    Layer("server/tls", (PUBLIC, "engine/config")),
    # Serves metrics, health checks and the status page. Only the server program links it.
    Layer(
        "server/monitor",
        (PUBLIC, "engine/*", "aof/write/log_front", "server/net", "server/tls", "server/process"),
    ),
    # The replicated log of a node, which knows neither consensus nor sockets.
    Layer("server/cluster/log", (PUBLIC, "aof", "engine/commands/cluster_node")),
    # Consensus, and its connection to a store. It has no threads or sockets, so it can be simulated.
    Layer("server/cluster/raft", (PUBLIC, "aof", "engine/*", "server/cluster/log")),
    # A node's data directory, and the copying of checkpoints between nodes.
    Layer(
        "server/cluster/files",
        (PUBLIC, "aof", "snapshot", "engine/*", "server/cluster/log", "server/cluster/raft/messages"),
    ),
    # The links between nodes.
    Layer(
        "server/cluster/peers",
        (
            PUBLIC,
            "aof",
            "engine/*",
            "server/net",
            "server/tls",
            "server/cluster/log",
            "server/cluster/raft/messages",
        ),
    ),
    # The rules of sharding, without threads or sockets.
    Layer("server/cluster/shard", (PUBLIC, "aof", "engine/*", "server/cluster/log")),
    # Reads and writes the keys of moving slots.
    Layer(
        "server/cluster/move",
        (
            PUBLIC,
            "memtable",
            "eviction",
            "aof",
            "snapshot",
            "engine/*",
            "server/cluster/log",
            "server/cluster/raft",
            "server/cluster/shard",
        ),
    ),
    # Reads the sources of `cluster import`.
    Layer(
        "server/cluster/import",
        (PUBLIC, "memtable", "aof", "snapshot", "engine/*", "server/cluster/move"),
    ),
    # The threads and connections with which a node takes part in a sharded cluster.
    Layer(
        "server/cluster/groups",
        (
            PUBLIC,
            "memtable",
            "aof",
            "engine/*",
            "server/net",
            "server/tls",
            "server/cluster/log",
            "server/cluster/raft",
            "server/cluster/peers",
            "server/cluster/shard",
            "server/cluster/move",
        ),
    ),
    # A running node: its directory, its threads and its stores.
    Layer(
        "server/cluster/node",
        (
            PUBLIC,
            "aof",
            "snapshot",
            "engine/*",
            "server/net",
            "server/tls",
            "server/cluster/log",
            "server/cluster/raft",
            "server/cluster/files",
            "server/cluster/peers",
            "server/cluster/groups",
        ),
    ),
    # Founds or joins the cluster of `cluster-initial-group`.
    Layer(
        "server/cluster/bootstrap",
        (
            PUBLIC,
            "aof",
            "engine/*",
            "server/net",
            "server/tls",
            "server/cluster/log",
            "server/cluster/raft",
            "server/cluster/files",
            "server/cluster/peers",
            "server/cluster/node",
        ),
    ),
    # A node inside a host program.
    Layer(
        "server/cluster/embed",
        (PUBLIC, "aof", "engine/*", "server/net", "server/tls", "server/embed", "server/cluster/*"),
    ),
    # The verbs of `holdfast-server cluster`.
    Layer(
        "server/cluster/cli",
        (PUBLIC, "aof", "engine/*", "server/net", "server/tls", "server/process", "server/cluster/*"),
    ),
    # main() hands the machine's file system to the store.
    Layer(
        "server",
        (
            PUBLIC,
            "engine/*",
            "aof/posix_file_system",
            "server/net",
            "server/process",
            "server/monitor",
            "server/cluster/*",
        ),
    ),
    # aof-check reads the files of a node with the node's own code.
    Layer(
        "tools",
        (
            PUBLIC,
            "aof",
            "snapshot",
            "engine/*",
            "server/cluster/files/node_inspection",
            "server/process/data_owner",
        ),
    ),
    # Programs as users write them.
    Layer("docs/examples", (PUBLIC,)),
    Layer("tests", anything=True),
    Layer("bench", anything=True),
)

CHECKING = ("tests", "bench")

# A header in one of these folders may not include a folder that comes later in the same row. A .cc
# file may. Each of the folders has a README.md.
FOLDER_ORDERS = (
    ("memtable", "memtable/tree", "memtable/types", "memtable/stream"),
    (
        "snapshot/format",
        "snapshot/env",
        "snapshot/compression",
        "snapshot/pieces",
        "snapshot/sstable",
        "snapshot/rows",
        "snapshot/compaction",
        "snapshot/rocks",
        "snapshot/repair",
    ),
    (
        "engine/execution/state",
        "engine/execution/stages",
        "engine/execution/memory",
        "engine/execution/cluster",
        "engine/execution",
    ),
    (
        "engine/persistence/directory",
        "engine/persistence/replay",
        "engine/persistence/save",
        "engine/persistence/disk",
        "engine/persistence",
    ),
    ("server/net/peer", "server/net/forward/groups", "server/net/forward"),
)
# Each pair is a header and a file that it includes against that order.
ORDER_EXCEPTIONS = (
    # The inline constructor of ThreadState builds its parts from those of the Execution.
    ("engine/execution/state/thread_state.h", "engine/execution/execution.h"),
)
# The most .h and .cc files in an ordered folder, without its subfolders.
FOLDER_FILES_MAX = 40
# These folders are older than that limit, and may not grow.
LARGER_FOLDERS = {"server/net/forward": 49}


@dataclass(frozen=True)
class ThirdParty:
    """Headers of a library (a regular expression on the include) and its sole users."""

    name: str
    headers: str
    users: tuple[str, ...]
    sources_only: bool = False  # never in a header, so that it does not spread


# Tests and benchmarks may use everything; a library that no row names is refused.
THIRD_PARTY = (
    ThirdParty("Asio", r"asio(\.hpp|/.*)", ("server/*",)),
    ThirdParty("Boost.Beast", r"boost/beast/.*", ("server/monitor",), True),
    ThirdParty(
        "OpenSSL libcrypto",
        r"openssl/(evp|rand)\.h",
        ("engine/support", "engine/acl", "server/tls"),
        True,
    ),
    ThirdParty("OpenSSL libssl", r"openssl/(?!evp|rand).*", ("server/tls",), True),
    ThirdParty("libyaml", r"yaml\.h", ("engine/acl",), True),
    ThirdParty(
        "nlohmann/json",
        r"nlohmann/json\.hpp",
        ("engine/acl", "server/monitor"),
        True,
    ),
    ThirdParty("RE2", r"re2/re2\.h", ("memtable/json",), True),
    ThirdParty("Lua", r"lua5\.1/.*", ("engine/script", "engine/script/libraries"), True),
    ThirdParty("RocksDB", r"rocksdb/.*", ("snapshot",)),
    ThirdParty("ISA-L", r"isa-l(\.h|/.*)", ("aof", "memtable"), True),
    ThirdParty("LZF", r"liblzf/lzf\.h", ("memtable",), True),
    ThirdParty("zstd and LZ4", r"(zstd|zstd_errors|zdict|lz4)\.h", ("snapshot",), True),
    ThirdParty("xxHash", r"xxhash\.h", ("engine/commands/*", "server", "snapshot"), True),
    ThirdParty("the allocator", r"malloc\.h", ("memtable",), True),
    ThirdParty("fmt", r"fmt/.*", (ANY,), True),
    # result.h includes this missing file to stop a compiler that runs with an older standard.
    ThirdParty("the end of compilation", r"holdfast needs C\+\+23", (PUBLIC,)),
    ThirdParty("GoogleTest", r"(gtest|gmock)/.*", CHECKING),
    ThirdParty("Google Benchmark", r"benchmark/.*", CHECKING),
    ThirdParty("LMDB and SQLite", r"(lmdb|sqlite3)\.h", ("bench",)),
    ThirdParty("the dynamic linker", r"(cxxabi|dlfcn|link|unwind)\.h", ("engine/module", "engine/embed", "server", "server/cluster/raft"), True),
    ThirdParty("libraft", r"raft\.h", ("server/cluster/raft",), True),
    ThirdParty(
        "POSIX",
        r"(unistd|fcntl|dirent|glob|poll|pthread|sched|semaphore|signal|sysexits|syslog|termios|"
        r"netdb|pwd|grp|strings|getopt|execinfo|ucontext|endian|byteswap)\.h|"
        r"(sys|net|netinet|arpa|linux|asm)/.*\.h",
        (
            "aof",
            "snapshot",
            "engine/support",
            "engine/keyspace",
            "engine/persistence",
            "engine/replication",
            "engine",
            "engine/embed",
            "server/*",
            "tools",
            "docs/examples",
        ),
        True,
    ),
    ThirdParty(
        "processor intrinsics",
        r"(x86intrin|immintrin|emmintrin|smmintrin|nmmintrin|tmmintrin|arm_neon|arm_acle)\.h",
        (ANY,),
    ),
)

# Each name of fmt that the sources use, with the headers that declare it in all versions from 9 on.
FMT_ANY_HEADER = ("fmt/core.h", "fmt/format.h", "fmt/ranges.h")
FMT_HEADERS = {
    **dict.fromkeys(
        ("format", "format_string", "format_to", "format_to_n", "print", "runtime"), FMT_ANY_HEADER
    ),
    "ptr": ("fmt/format.h", "fmt/ranges.h"),
    "join": ("fmt/ranges.h",),
}

# Calls that change what is on the disk stand in aof/ alone, behind holdfast/file_system.h: whoever
# needs them takes a FileSystem, so that a test can own the disk.
DISK_CALLS = (
    "write", "pwrite", "writev", "pwritev", "pwritev2", "fsync", "fdatasync", "syncfs",
    "sync_file_range", "rename", "renameat", "renameat2", "fallocate", "posix_fallocate",
    "ftruncate", "truncate", "msync",
)  # fmt: skip
DISK_CALL_USERS = ("aof", *CHECKING)
# Single files with a reason of their own.
DISK_CALL_FILES = {"server/process/server_log.cc": "the operator's text log: no data depends on it"}

# Macros that a foreign header needs, by the file that defines them around its #include.
FOREIGN_MACROS = {"server/cluster/raft/libraft.cc": "static_assert"}

FILE_LINES_MAX = 800
TEST_FILE_LINES_MAX = 1200
FILE_LINES_GOAL_P95 = 450
FUNCTION_LINES_MAX = 70

# Assertions (HF_CHECK, HF_DCHECK) per 1000 lines of code, where a broken invariant would cost data.
# A group with less code than the second figure is mostly declarations and is not measured.
ASSERTIONS_PER_1000_LINES_MIN = 25
ASSERTED_LINES_FROM = 400
# The files of each group are measured together. An entry is a folder, which includes its
# subfolders, or a file pattern such as "engine/tier/cold_reads.*". Each entry must match a file.
ASSERTED_GROUPS: dict[str, tuple[str, ...]] = {
    "aof": ("aof",),
    "memtable": ("memtable",),
    "snapshot": ("snapshot",),
    "engine/keyspace": ("engine/keyspace",),
    "server/cluster": ("server/cluster/log", "server/cluster/raft"),
    # Only the listed files of these two folders are measured. Add the files of each new class here.
    "engine/execution": (
        "engine/execution/state",
        "engine/execution/admission.*",
        "engine/execution/stages/blocked_clients.*",
        "engine/execution/command_runner.*",
        "engine/execution/memory/command_memory.*",
        "engine/execution/stages/committer.*",
        "engine/execution/exec_runner.*",
        "engine/execution/executor.*",
        "engine/execution/cluster/settings_gate.*",
        "engine/execution/stages/invoke.*",
        "engine/execution/memory/key_remover.*",
        "engine/execution/memory/memory_admission.*",
        "engine/execution/stages/park.*",
        "engine/execution/stages/reject.*",
        "engine/execution/cluster/role_gate.*",
        "engine/execution/replayer.*",
        "engine/execution/script_runner.*",
        "engine/execution/slice_writer.*",
        "engine/execution/stages/serve_overdue.*",
        "engine/execution/transaction_keys.*",
    ),
    "engine/persistence": (
        "engine/persistence/save/backup.*",
        "engine/persistence/save/checkpoint_order.*",
        "engine/persistence/directory/data_directory.*",
        "engine/persistence/save/rdb_image_writer.*",
        "engine/persistence/save/rdb_walk_sink.*",
        "engine/persistence/recovery.*",
        "engine/persistence/save/save_policy.*",
        "engine/persistence/save/save_runner.*",
        "engine/persistence/save/save_scheduler.*",
        "engine/persistence/shutdown.*",
        "engine/persistence/store_persistence.*",
        "engine/persistence/sync_file.*",
    ),
}

# Words that name nothing. "Base" is Redis's word for the first file of a log, so it is refused only
# as the tail of a type's or file's name.
EMPTY_WORDS = ("manager", "util", "utils", "helper", "helpers", "common", "misc")
EMPTY_TAILS = (*EMPTY_WORDS, "base")

# The names of new classes and files may not have these words, or their plurals.
# docs/development/terms.md gives the usual terms. "Right" and "new" are ordinary words.
PRIVATE_WORDS = (
    "authority", "authorities", "cut", "dealer", "door", "figure", "gate", "hear", "hearing",
    "land", "landed", "landing", "letter", "news", "owe", "patience", "rights", "room", "seat",
    "shed", "tell", "turn", "twin", "wing", "wish", "wishes",
)  # fmt: skip
