#!/usr/bin/env python3
"""Plants violations and sees each one found: a check that cannot fail checks nothing."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import checks
import folders
import layers
import links
import mutations
import page_checks
import shrinking_lists
import units_test
from classes import find_classes
from lookup import Index
from source_tree import Source

BODY = "  ++count;\n"


def found(check, *files: tuple[str, str]) -> list[str]:
    return list(check(sources_of(*files)))


def sources_of(*files: tuple[str, str]) -> list[Source]:
    return [Source(path, text) for path, text in files]


def function_of(lines: int, head: str) -> str:
    """A function of `lines` lines that begins with `head` (one line with its opening brace)."""
    return head + "\n" + BODY * (lines - 2) + "}\n"


class Layers(unittest.TestCase):
    def test_edge_that_the_table_lacks(self):
        table = ("memtable/table.h", "")
        self.assertTrue(
            found(checks.check_layers, table, ("aof/a.cc", '#include "memtable/table.h"\n'))
        )
        self.assertFalse(
            found(checks.check_layers, table, ("eviction/a.cc", '#include "memtable/table.h"\n'))
        )

    def test_public_vocabulary_depends_on_nothing(self):
        public = (f"{layers.PUBLIC_ROOT}/db.h", '#include "aof/writer.h"\n')
        self.assertTrue(found(checks.check_layers, public, ("aof/writer.h", "")))
        user = ("aof/writer.h", '#include "holdfast/db.h"\n')
        self.assertFalse(found(checks.check_layers, user, (f"{layers.PUBLIC_ROOT}/db.h", "")))

    def test_part_of_a_layer(self):
        files = (("aof/format/request_parser.h", ""), ("aof/writer.h", ""))
        allowed = ("server/net/a.cc", '#include "aof/format/request_parser.h"\n')
        refused = ("server/net/a.cc", '#include "aof/writer.h"\n')
        self.assertFalse(found(checks.check_layers, *files, allowed))
        self.assertTrue(found(checks.check_layers, *files, refused))

    def test_include_that_names_no_file(self):
        self.assertTrue(
            found(checks.check_layers, ("aof/a.cc", '#include "frame.h"\n'), ("aof/frame.h", ""))
        )

    def test_folder_without_a_row(self):
        self.assertTrue(found(checks.check_layers, ("engine/extras/a.cc", "")))
        self.assertTrue(found(checks.check_layers, ("shared/a.cc", "")))

    def test_the_parts_of_a_layer_share_its_row(self):
        files = (("aof/format/frame.h", ""), ("memtable/codec/listpack.h", ""))
        frame, listpack = (f'#include "{path}"\n' for path, _ in files)
        self.assertFalse(found(checks.check_layers, *files, ("aof/read/a.cc", frame)))
        self.assertFalse(found(checks.check_layers, *files, ("snapshot/rdb/a.cc", frame + listpack)))
        self.assertTrue(found(checks.check_layers, *files, ("aof/read/a.cc", listpack)))
        self.assertTrue(found(checks.check_layers, *files, ("memtable/rdb/a.cc", frame)))
        rocksdb = "#include <rocksdb/db.h>\n"
        self.assertFalse(found(checks.check_third_party, ("snapshot/rocks/a.cc", rocksdb)))
        self.assertTrue(found(checks.check_third_party, ("memtable/rdb/a.cc", rocksdb)))

    def test_a_part_must_be_named_by_its_layer(self):
        for path in ("aof/extras/a.cc", "aof/rocks/a.cc", "aof/read/format/a.cc"):
            with self.subTest(path):
                self.assertTrue(found(checks.check_layers, (path, "")))

    def test_support_is_below_every_layer_but_the_public_headers(self):
        mutex = ("engine/support/mutex.h", "")
        user = '#include "engine/support/mutex.h"\n'
        for path in ("aof/write/a.h", "memtable/a.h", "engine/mail/a.h", "server/tls/a.h"):
            with self.subTest(path):
                self.assertFalse(found(checks.check_layers, mutex, (path, user)))
        self.assertTrue(found(checks.check_layers, mutex, (f"{layers.PUBLIC_ROOT}/db.h", user)))
        for path in ("aof/a.h", "engine/mail/a.h", "engine/store.h"):
            with self.subTest(path):
                upward = ("engine/support/a.cc", f'#include "{path}"\n')
                self.assertTrue(found(checks.check_layers, (path, ""), upward))

    def test_subsystems_know_no_store(self):
        store = ("engine/store.h", "")
        user = '#include "engine/store.h"\n'
        for name in ("core", "tier", "execution", "persistence", "commands/string"):
            with self.subTest(name):
                self.assertTrue(found(checks.check_layers, store, (f"engine/{name}/a.cc", user)))
        self.assertFalse(found(checks.check_layers, store, ("engine/db.cc", user)))

    def test_a_family_of_commands_needs_no_row(self):
        family = ("engine/commands/geo/table.cc", '#include "engine/commands/context.h"\n')
        root = ("engine/commands/context.h", '#include "engine/commands/geo/table.h"\n')
        self.assertFalse(found(checks.check_layers, family, ("engine/commands/context.h", "")))
        self.assertTrue(found(checks.check_layers, root, ("engine/commands/geo/table.h", "")))

    def test_folders_that_include_each_other(self):
        one = ("server/net/a.h", '#include "server/tls/b.h"\n')
        other = ("server/tls/b.h", '#include "server/net/a.h"\n')
        self.assertTrue(found(checks.check_folder_pairs, one, other))
        self.assertFalse(found(checks.check_folder_pairs, one, ("server/tls/b.h", "")))


class Folders(unittest.TestCase):
    ORDERED = [folder for order in layers.FOLDER_ORDERS for folder in order]

    def against_order(self, path: str, include: str, *exceptions: tuple[str, str]) -> list[str]:
        sources = sources_of((path, f'#include "{include}"\n'))
        return list(folders.check_order(sources, exceptions))

    def test_a_header_includes_a_later_folder(self):
        for earlier, later in (
            ("snapshot/format", "snapshot/env"),
            ("snapshot/rows", "snapshot/rocks"),
            ("engine/execution/state", "engine/execution"),
            ("engine/persistence/save", "engine/persistence/disk"),
            ("memtable", "memtable/stream"),
            ("server/net/peer", "server/net/forward"),
        ):
            with self.subTest(earlier):
                self.assertEqual(1, len(self.against_order(f"{earlier}/a.h", f"{later}/b.h")))
                self.assertEqual([], self.against_order(f"{earlier}/a.cc", f"{later}/b.h"))
                self.assertEqual([], self.against_order(f"{later}/b.h", f"{earlier}/a.h"))
                self.assertEqual([], self.against_order(f"{later}/b.h", f"{later}/a.h"))

    def test_the_orders_are_independent(self):
        self.assertEqual([], self.against_order("snapshot/format/a.h", "memtable/stream/b.h"))

    def test_an_exception_covers_one_include(self):
        pair = ("memtable/a.h", "memtable/tree/b.h")
        self.assertEqual([], self.against_order(*pair, pair))
        said = self.against_order("memtable/a.h", "memtable/tree/c.h", pair)
        self.assertEqual(2, len(said))
        self.assertIn("no longer needed", said[1])

    def test_a_folder_without_a_readme(self):
        pages = {f"{folder}/README.md": "# A folder\n" for folder in self.ORDERED}
        self.assertEqual([], list(folders.check_readmes(pages)))
        del pages["memtable/tree/README.md"]
        self.assertEqual(1, len(list(folders.check_readmes(pages))))

    def test_the_number_of_files(self):
        def violations(changed: str, files: int) -> int:
            counts = dict.fromkeys(self.ORDERED, 1) | {changed: files}
            paths = [f"{folder}/a{n}.h" for folder, count in counts.items() for n in range(count)]
            return len(list(folders.check_sizes([Source(path, "") for path in paths])))

        for folder, limit in (("memtable", 40), ("snapshot/rocks", 40), ("server/net/forward", 49)):
            with self.subTest(folder):
                self.assertEqual(0, violations(folder, limit))
                self.assertEqual(1, violations(folder, limit + 1))
                self.assertEqual(1, violations(folder, 0))


class Mutations(unittest.TestCase):
    def violations(self, text: str, *changes: tuple[str, str, str]) -> int:
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
            Path(folder, "a.cc").write_text(text)
            return len(list(mutations.check_changes(Path(folder), "omit.py", list(changes))))

    def test_a_text_occurs_exactly_once(self):
        change = ("a.cc", "a < b", "false")
        self.assertEqual(0, self.violations("if (a < b)", change))
        self.assertEqual(1, self.violations("if (b > a)", change))
        self.assertEqual(1, self.violations("if (a < b) HF_CHECK(a < b);", change))
        self.assertEqual(1, self.violations("if (a < b)", ("moved.cc", "a < b", "false")))

    def test_a_change_applies_to_the_result_of_the_previous_one(self):
        self.assertEqual(1, self.violations("x + y", ("a.cc", "x", "y"), ("a.cc", "y", "0")))

    def test_every_script_is_read(self):
        """Without the sources, no mutation of any script matches."""
        repository = Path(__file__).resolve().parents[2]
        scripts = sorted(repository.glob("tests/**/omit_*rules.py"))
        self.assertTrue(scripts)
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
            Path(folder, "tests").symlink_to(repository / "tests")
            said = {line.split(":")[0] for line in mutations.check(Path(folder))}
        self.assertEqual({str(script.relative_to(repository)) for script in scripts}, said)


class Libraries(unittest.TestCase):
    def test_sole_users(self):
        planted = {
            "asio.hpp": "engine/db.cc",
            "openssl/ssl.h": "engine/digest.cc",
            "rocksdb/db.h": "engine/db.cc",
            "zstd.h": "aof/a.cc",
            "lua.h": "engine/commands/script.cc",
            "dlfcn.h": "engine/db.cc",
            "raft.h": "engine/db.cc",
            "lzf.h": "engine/commands/a.cc",
            "isa-l/crc.h": "engine/digest.cc",
            "fcntl.h": "memtable/a.cc",
            "gtest/gtest.h": "tools/a.cc",
            "boost/any.hpp": "engine/db.cc",
        }
        for header, path in planted.items():
            with self.subTest(header):
                self.assertTrue(found(checks.check_third_party, (path, f"#include <{header}>\n")))

    def test_allowed_users(self):
        for header, path in {
            "asio.hpp": "server/net/a.h",
            "rocksdb/db.h": "snapshot/a.h",
            "isa-l/crc.h": "aof/a.cc",
            "fcntl.h": "aof/a.cc",
            "vector": "memtable/a.h",
            "gtest/gtest.h": "tests/unit/aof/a.cc",
        }.items():
            with self.subTest(header):
                self.assertFalse(found(checks.check_third_party, (path, f"#include <{header}>\n")))

    def test_fmt_stays_out_of_headers(self):
        line = "#include <fmt/core.h>\n"
        self.assertTrue(found(checks.check_third_party, ("aof/a.h", line)))
        self.assertFalse(found(checks.check_third_party, ("aof/a.cc", line)))

    def test_fmt_headers(self):
        for header, name, is_wrong in (
            ("fmt/format.h", "join", True),
            ("fmt/ranges.h", "join", False),
            ("string", "format", True),
            ("fmt/core.h", "format", False),
            ("fmt/core.h", "unlisted", True),
        ):
            with self.subTest(header=header, name=name):
                source = ("aof/a.cc", f"#include <{header}>\nauto x = fmt::{name}(y);\n")
                self.assertEqual(bool(found(checks.check_fmt_headers, source)), is_wrong)

    def test_socket_calls(self):
        call = "int x = ::accept4(y);\n"
        self.assertTrue(found(checks.check_socket_calls, ("server/net/a.cc", call)))
        include = '#include "engine/support/uninherited_socket.h"\n'
        self.assertFalse(found(checks.check_socket_calls, ("server/net/a.cc", include + call)))

    def test_disk_calls(self):
        for call in (
            "::fsync(fd)",
            "write(fd, p, n)",
            "std::rename(a, b)",
            "std::filesystem::rename(a, b)",
        ):
            with self.subTest(call):
                self.assertTrue(
                    found(checks.check_disk_calls, ("engine/db.cc", f"int x = {call};\n"))
                )
                self.assertFalse(found(checks.check_disk_calls, ("aof/a.cc", f"int x = {call};\n")))
        for innocent in (
            "// fsync(fd)",
            'Say("write(");',
            "out.write(p, n);",
            "sink->write(p);",
            "rewrite(x);",
        ):
            with self.subTest(innocent):
                self.assertFalse(found(checks.check_disk_calls, ("engine/db.cc", innocent + "\n")))


class Sizes(unittest.TestCase):
    def test_file_limit(self):
        for path, limit in (("aof/a.cc", 800), ("tests/unit/aof/a.cc", 1200)):
            self.assertFalse(found(checks.check_file_sizes, (path, "//\n" * limit)))
            self.assertTrue(found(checks.check_file_sizes, (path, "//\n" * (limit + 1))))

    def test_function_limit_in_every_form(self):
        heads = (
            "void Free(int count) {",
            "[[nodiscard]] static Result<std::string> Free(A a = {}, int b = 3) const noexcept {",
            "template <typename T, class U = A<int>> requires (sizeof(T) > 2) void Free(T n) {",
            "Shard::Shard(int n) : count_(n), list_{1, 2} {",
            "Shard::Shard(int n) : list_{1, 2}, count_(n) {",
            "bool Shard::operator==(const Shard& other) const {",
            "Shard& Shard::operator=(Shard other) {",
            "void Shard::operator()(int count) {",
            "auto Free(int count) -> Result<A<int>> {",
            "struct timespec Now(int count) {",
            'extern "C" int hf_free(int count) {',
            "TEST_F(Suite, Name) {",
            "static auto Free(std::map<int, std::vector<int>> a) -> decltype(a.begin()) {",
        )
        for head in heads:
            with self.subTest(head):
                limit = layers.FUNCTION_LINES_MAX
                at_limit = function_of(limit, head)
                self.assertEqual([limit], [f.lines for f in Source("a.cc", at_limit).functions])
                self.assertFalse(found(checks.check_functions, ("aof/a.cc", at_limit)))
                longer = "namespace a {\nint x{3};\n" + function_of(limit + 1, head) + "}\n"
                self.assertTrue(found(checks.check_functions, ("aof/a.cc", longer)))

    def test_methods_lambdas_and_what_is_no_function(self):
        text = (
            "namespace a::b {\n"
            "enum class E { kOne, kTwo };\n"
            "constexpr int kTable[] = {\n" + "  1,\n" * 90 + "};\n"
            "class A : public B<C(int)> {\n public:\n"
            + function_of(71, "  void Long() {")
            + "  int n_ = 0;\n  std::atomic<int> m_{0};\n};\n"
            + "void Outer() {\n  auto f = [](int) {\n" + BODY * 70 + "  };\n}\n"
            "}  // namespace a::b\n"
        )  # fmt: skip
        functions = {f.name: f.lines for f in Source("a.cc", text).functions}
        self.assertEqual({"Long": 71, "Outer": 74}, functions)

    def test_braces_in_literals_and_comments(self):
        body = '  // {\n  B(\'{\', "{\\"{", R"x({)" {)x", 1\'000);  /* { */\n'
        text = "void A() {\n" + body + "}\nvoid C() {}\n"
        self.assertEqual(
            [(4, "A"), (1, "C")], [(f.lines, f.name) for f in Source("a.cc", text).functions]
        )

    def test_blanking_keeps_every_position(self):
        text = "#error don't\nint a = '\\'';  // it's\nauto s = R\"(')\"; auto t = \"\";\n"
        source = Source("a.cc", text)
        self.assertEqual(len(text), len(source.code))
        self.assertEqual(text.count("\n"), source.code.count("\n"))

    def test_unbalanced_braces_are_reported(self):
        self.assertTrue(found(checks.check_functions, ("aof/a.cc", "void A() {\n")))


class Style(unittest.TestCase):
    GOOD = "// What it is.\n#pragma once\n"

    def test_headers(self):
        self.assertFalse(found(checks.check_headers, ("aof/a.h", self.GOOD)))
        self.assertTrue(found(checks.check_headers, ("aof/a.h", "#pragma once\n")))
        self.assertTrue(found(checks.check_headers, ("aof/a.h", "// What it is.\n")))
        self.assertTrue(
            found(checks.check_headers, ("aof/a.h", self.GOOD + "using namespace std;\n"))
        )

    def test_macros(self):
        self.assertTrue(found(checks.check_macros, ("aof/a.h", "#define MAX(a) a\n")))
        self.assertFalse(found(checks.check_macros, ("aof/a.h", "#define HF_CHECK(a) a\n")))

    def test_marks(self):
        for mark in ("TO" + "DO", "FIX" + "ME", "DIS" + "ABLED_Name"):
            self.assertTrue(found(checks.check_marks, ("aof/a.cc", f"// {mark}\n")))

    def test_names(self):
        for path, text in (
            ("aof/file_util.cc", ""),
            ("engine/base.h", ""),
            ("aof/a.h", "class LogManager {};\n"),
            ("aof/a.h", "struct alignas(64) WriterBase {};\n"),
            ("aof/a.h", "class ParseHelper;\n"),
            ("aof/a.h", "namespace holdfast::aof { namespace util {} }\n"),
        ):
            with self.subTest(path + text):
                self.assertTrue(found(checks.check_names, (path, text)))
        for text in ("class Database {};\n", "struct BaseFile {};\n", "class Utilization;\n"):
            self.assertFalse(found(checks.check_names, ("aof/a.h", text)))

    def test_cited_pages(self):
        pages = {
            "ARCHITECTURE.md": "# Architecture\n\n## Commands are data\n\n**Locks.** A key\n",
            "docs/development/residency.md": "# Residency\n\n- **R7** A rule.\n- **S0** A step.\n",
        }

        def cited(text: str) -> list[str]:
            return list(checks.check_cited_pages([Source("aof/a.cc", text)], pages))

        for wrong in (
            "// R8: a rule that nobody wrote down.\n",
            "int a;  // S0 to S9.\n",
            "/* As R77 says. */\n",
            "// docs/rules.md says more.\n",
            "// docs/residency.md says more.\n",
            '// By residency.md, "Rows".\n',
            '// By ARCHITECTURE.md, "Rows".\n',
            '// By ARCHITECTURE.md,\n// "Commands are\n// code".\n',
            "// DESIGN section 6.\n",
            "// As section 3 has it.\n",
        ):
            with self.subTest(wrong):
                self.assertEqual(1, len(cited(wrong)))
        for right in (
            "// R7, S0: docs/development/residency.md. S3-FIFO is no step.\n",
            '// By residency.md, "Residency".\n',
            '// By ARCHITECTURE.md,\n// "Commands are\n// data".\n',
            '// ARCHITECTURE.md, "Locks", has the order.\n',
            '// RFC 7231, section 5.\nSay("R99 of docs/rules.md");\nint S9 = 1;\n',
            "// https://example.org/a.md\n",
        ):
            with self.subTest(right):
                self.assertEqual([], cited(right))

    def test_a_citation_is_reported_on_its_line(self):
        source = Source("a.cc", "// One.\nint a_long_name;\n\nint b;  // docs/gone.md\n")
        said = list(checks.check_cited_pages([source], {}))
        self.assertEqual(["a.cc:4: there is no docs/gone.md"], said)

    def test_cited_sources(self):
        sources = [Source("aof/a.cc", "// aof/b.h, or holdfast/c.h.\n"), Source("aof/b.h", "")]
        public = Source(f"{layers.PUBLIC_ROOT}/c.h", "")
        page = {
            "README.md": "`aof/b.h`, `a.cc`, https://example.org/aof/d.h, aof/NAME_test.cc\n"
            "```cmake\nadd_executable(app app.cc)\n```\n"
        }
        self.assertEqual([], list(checks.check_cited_sources([*sources, public], page)))
        self.assertEqual(1, len(list(checks.check_cited_sources(sources, page))))
        self.assertEqual(2, len(list(checks.check_cited_sources([sources[0], public], page))))
        for text in ("// The old_table.cc names them.\n", "int a;  // see rows.h\n"):
            self.assertEqual(1, len(list(checks.check_cited_sources([Source("a.h", text)], {}))))

    def test_assertion_density(self):
        sparse = "Nothing();\n" * 400 + "// A comment is no code.\n" * 100
        self.assertTrue(found(checks.check_assertions, ("aof/a.cc", sparse)))
        self.assertFalse(
            found(checks.check_assertions, ("aof/a.cc", sparse + "HF_CHECK(a);\n" * 11))
        )

    def test_assertion_density_of_subfolders_and_patterns(self):
        sparse = "Nothing();\n" * 300
        groups = {"parts": ("engine/x/state", "engine/x/admission.*")}
        part = ("engine/x/state/deep/a.h", sparse)

        def too_sparse(*files: tuple[str, str]) -> bool:
            return bool(list(checks.check_assertions(sources_of(*files), groups)))

        self.assertTrue(too_sparse(part, ("engine/x/admission.cc", sparse)))
        self.assertFalse(too_sparse(part, ("engine/x/state_of_old.cc", sparse)))
        self.assertFalse(too_sparse(part, ("engine/x/admission.cc", sparse + "HF_CHECK(a);\n" * 16)))
        self.assertEqual(1, len(list(checks.check_asserted_files_exist(sources_of(part), groups))))


def in_namespace(name: str, text: str) -> str:
    return f"namespace {name} {{\n{text}\n}}\n"


class Classes(unittest.TestCase):
    HEADER = ("aof/log.h", in_namespace("hf::aof", "class Log { struct Tail; void Open(); };"))
    FIRST = ("aof/log.cc", in_namespace("hf::aof", "void Log::Open() {}"))
    SECOND = ("aof/more.cc", in_namespace("hf::aof", "void Log::Close() {}"))
    LISTED = ["hf::aof::Log aof/log.cc", "hf::aof::Log aof/more.cc"]

    def violations(self, *files: tuple[str, str], listed=()) -> list[str]:
        sources = sources_of(self.HEADER, self.FIRST, *files)
        return list(shrinking_lists.check_split_classes(find_classes(sources), list(listed)))

    def test_a_second_file_in_every_form(self):
        self.assertEqual([], self.violations())
        for namespace, text in (
            ("hf::aof", "Log::Log(int n) : a_{n}, b_(n) {}"),
            ("hf::aof", "Log::~Log() = default;"),
            ("hf::aof", "Log::operator bool() const { return true; }"),
            ("hf::aof", "bool Log::operator<(const Log& other) const { return true; }"),
            ("hf::aof", "[[gnu::cold]] Result<std::function<void(int)>> Log::Get() { return {}; }"),
            ("hf::aof", "template <typename T>\nauto Log::Get(T n) -> T { return n; }"),
            ("hf::aof", "void Log::Flush() HF_REQUIRES(mutex_) {}"),
            ("hf", "namespace aof { void Log::Close() {} }"),
            ("hf", "void aof::Log::Close() {}"),
        ):
            with self.subTest(text):
                second = ("aof/b.cc", in_namespace(namespace, text))
                self.assertEqual(1, len(self.violations(second)))

    def test_what_does_not_define_the_class(self):
        for path, namespace, text in (
            ("aof/b.cc", "hf::aof", "Log::Tail Make() { return Log::Create(); }"),
            ("aof/b.cc", "hf::aof", "const int kSize = Log::Size();"),
            ("aof/b.cc", "hf::aof", "struct Log::Tail { void Cut(); };\nvoid Log::Tail::Cut() {}"),
            ("aof/b.h", "hf::aof", "inline void Log::Close() {}"),
        ):
            with self.subTest(text):
                self.assertEqual([], self.violations((path, in_namespace(namespace, text))))

    def test_classes_of_the_same_name(self):
        other = ("server/log.h", in_namespace("hf::server", "class Log { void Open(); };"))
        its_file = ("server/log.cc", in_namespace("hf::server", "void Log::Open() {}"))
        self.assertEqual([], self.violations(other, its_file))
        local = "namespace {\nclass Log { void Open(); };\nvoid Log::Open() {}\n}"
        files = [(path, in_namespace("hf::aof", local)) for path in ("aof/b.cc", "aof/c.cc")]
        self.assertEqual([], self.violations(*files))

    def test_the_list_of_exceptions_may_only_shrink(self):
        third = ("aof/third.cc", self.SECOND[1])
        self.assertEqual([], self.violations(self.SECOND, listed=self.LISTED))
        self.assertIn("aof/third.cc", self.violations(self.SECOND, third, listed=self.LISTED)[0])
        self.assertEqual(2, len(self.violations(listed=self.LISTED)))
        longer = [*self.LISTED, "hf::aof::Log aof/third.cc"]
        self.assertIn("no longer needed", self.violations(self.SECOND, listed=longer)[0])
        self.assertIn("sorted", self.violations(self.SECOND, listed=self.LISTED[::-1])[0])

    def test_members_and_methods_are_counted(self):
        text = """class HF_API Log final : public Sink<int> {
         public:
          using Done = std::function<void(int)>;
          enum class Mode { kOne, kTwo };
          struct Tail { int size; };
          static constexpr int kLimit = Limit(3);
          explicit Log(int n = 0) : size_{n} {}
          Log& operator=(const Log&) = delete;
          static Log Create();
          bool operator==(const Log&) const = default;
         private:
          friend class Reader;
          void Flush() HF_REQUIRES(mutex_);
          std::function<void(int, int)> done_;
          alignas(64) std::atomic<int> size_{0};
          std::map<int, int> sizes_ HF_GUARDED_BY(mutex_) = Sizes(1, 2);
        };"""
        counts = {c.name: (c.members, c.methods) for c in find_classes([Source("a.h", text)])}
        self.assertEqual({("Log",): (3, 4), ("Log", "Tail"): (1, 0)}, counts)


class Mutexes(unittest.TestCase):
    def violations(self, text: str, *listed: str) -> int:
        sources = sources_of(("aof/a.h", text), (shrinking_lists.MUTEX_WRAPPER, "std::mutex m_;"))
        return len(list(shrinking_lists.check_std_mutexes(sources, list(listed))))

    def test_a_std_mutex_needs_an_entry(self):
        for text in ("mutable std::mutex mutex_;", "std::array<std::mutex, 4> locks;"):
            with self.subTest(text):
                self.assertEqual(1, self.violations(text))
                self.assertEqual(0, self.violations(text, "aof/a.h"))

    def test_an_entry_needs_a_std_mutex(self):
        for text in ("Mutex m_;  // std::mutex", "F(std::unique_lock<std::mutex>&, std::mutex&);"):
            with self.subTest(text):
                self.assertEqual(0, self.violations(text))
                self.assertEqual(1, self.violations(text, "aof/a.h"))


class PrivateWords(unittest.TestCase):
    def violations(self, path: str, text: str, *listed: str) -> int:
        sources = sources_of((path, in_namespace("hf", text)))
        classes = find_classes(sources)
        return len(list(shrinking_lists.check_private_words(sources, classes, list(listed))))

    def test_a_name_needs_an_entry(self):
        for path, text, entry in (
            ("aof/log_door.h", "", "aof/log_door"),
            ("aof/seats/a.cc", "", "aof/seats/a"),
            ("aof/a.h", "class HF_API TLSDoor final : public Sink {};", "hf::TLSDoor"),
            ("aof/a.cc", "namespace { struct LogFigures { int n; }; }", "hf::LogFigures"),
            ("aof/a.h", "class Log { struct Turn {}; };", "hf::Log::Turn"),
        ):
            with self.subTest(entry):
                self.assertEqual(1, self.violations(path, text))
                self.assertEqual(0, self.violations(path, text, entry))
                self.assertEqual(1, self.violations("aof/a.h", "", entry))

    def test_what_needs_no_entry(self):
        for path, text in (
            ("aof/executor.h", "class Returned {}; struct NewRightEdge {}; class Aggregate {};"),
            ("aof/a.h", "class SessionDoor;  // class Turn {};"),
            ("tests/unit/cut_walk_test.cc", "class CutWalkTest {};"),
        ):
            with self.subTest(text):
                self.assertEqual(0, self.violations(path, text))


def local(text: str, namespace: str = "hf") -> str:
    return in_namespace(namespace, in_namespace("", text))


class Units(unittest.TestCase):
    """The unit consists of a.cc and b.cc, in this order."""

    FILL = "void Fill(int n) {}"
    CALL = "void Run() { Fill(1); }"
    INCLUDE = '#include "fill.h"\n'
    HEADER = ("fill.h", in_namespace("hf", "void Fill(long n);"))

    def violations(self, first: str, second: str, *headers: tuple[str, str]) -> str:
        index = Index(sources_of(("a.cc", first), ("b.cc", second), *(headers or [self.HEADER])))
        return "\n".join(units_test.check_unit(index, ["a.cc", "b.cc"]))

    def test_a_local_function_hides_that_of_a_header(self):
        user = self.INCLUDE + local(self.CALL)
        self.assertEqual(
            "b.cc:4: Fill: in the unit, a.cc:3 hides fill.h:2",
            self.violations(local(self.FILL), user),
        )
        self.assertEqual("", self.violations(user, local(self.FILL)))

    def test_every_kind_of_name_can_hide(self):
        for text in (
            "static void Fill() {}",
            "template <typename T>\n[[nodiscard]] std::vector<T>\nFill(T a, T b) { return {}; }",
            "constexpr int Fill = 1;",
            "constexpr std::array<int, 2> Fill{1, 2};",
            "void (*Fill)(int);",
            "constexpr void (*const Fill[])(int) = {One, Two};",
            "struct Fill : Other { int n; };",
            "enum class Fill : int { kOne };",
            "enum { kOne, Fill = 2 };",
            "using Fill = std::vector<int>;",
            "using other::Fill;",
        ):
            with self.subTest(text):
                user = self.INCLUDE + in_namespace("hf::aof", self.CALL)
                self.assertIn("hides", self.violations(in_namespace("hf::aof", text), user))

    def test_every_form_of_use_is_seen(self):
        for text in (
            "TEST_F(Suite, Name) { EXPECT_TRUE(Fill(1)); }",
            "int Log::Run() { return Fill(1); }",
            "struct Log { int n = 2 * Fill(1); };",
            "const auto kCall = [] { if (a > Fill(1)) return; };",
            "constexpr Row kRows[] = {{1, &Fill}};",
        ):
            with self.subTest(text):
                user = self.INCLUDE + local(text)
                self.assertIn("hides", self.violations(local(self.FILL), user))

    def test_what_is_not_looked_up_in_a_namespace(self):
        for text in (
            "void Run() { hf::Fill(1); log.Fill(1); log->Fill(1); Refill(1); }  // Fill(1)",
            "void Run() { const auto Fill = [](int) {}; Fill(1); }",
            "void Run() { using other::Fill; Fill(1); }",
            "struct Log { void Run() { Fill(1); } void Fill(int n); };",
            "struct Log { void Fill(int n); };\nvoid Log::Run() { Fill(1); }",
            "struct A { void Fill(int n); };\nstruct B : A {};\nTEST_F(B, Name) { Fill(1); }",
            "template <typename Fill>\nstruct Log { Fill fill; };",
            "enum class Step { Fill };\nTEST(Fill, Fill) {}",
        ):
            with self.subTest(text):
                self.assertEqual("", self.violations(local(self.FILL), self.INCLUDE + local(text)))

    def test_a_name_in_another_namespace_is_harmless(self):
        user = self.INCLUDE + local(self.CALL, "hf::aof")
        self.assertEqual("", self.violations(local(self.FILL, "hf::server"), user))
        user = local(self.FILL + self.CALL, "hf::aof")
        self.assertEqual("", self.violations(local(self.FILL), user))

    def test_overloads_that_a_call_could_choose(self):
        user = local("void Fill(long n) {}" + self.CALL)
        for parameters, competes in (
            ("int n", True),
            ("std::map<int, int> a, std::function<void(int, int)> b = {}", True),
            ("auto... all", True),
            ("", False),
            ("int a, int b", False),
        ):
            with self.subTest(parameters):
                said = self.violations(local(f"void Fill({parameters}) {{}}"), user)
                self.assertEqual(competes, "a.cc:3 competes with b.cc:3" in said, said)

    def test_an_overload_of_what_the_arguments_find(self):
        self.assertIn("compiled alone", self.violations(local(self.FILL), local(self.CALL)))

    def test_headers_are_affected_and_affect_others(self):
        inline = ("run.h", self.INCLUDE + in_namespace("hf", "inline " + self.CALL))
        said = self.violations(local(self.FILL), '#include "run.h"\n', self.HEADER, inline)
        self.assertIn("run.h:3: Fill", said)
        inner = ("inner.h", in_namespace("hf::aof", "void Fill();"))
        user = self.INCLUDE + local(self.CALL, "hf::aof")
        said = self.violations('#include "inner.h"\n', user, self.HEADER, inner)
        self.assertIn("inner.h:2 hides fill.h:2", said)

    def test_two_declarations_of_one_thing(self):
        user = self.INCLUDE + local(self.CALL, "hf::aof")
        definition = in_namespace("hf", "void Fill(long n) {}")
        for first in (definition, local("using hf::Fill;", "hf::aof")):
            with self.subTest(first):
                self.assertEqual("", self.violations(self.INCLUDE + first, user))
        user = in_namespace("hf", "using Rows = std::vector<int>;") + local("Rows rows;")
        self.assertEqual("", self.violations(local("using Rows = std::vector<int>;"), user))
        self.assertIn("hides", self.violations(local("using Rows = std::vector<long>;"), user))

    def test_a_namespace_hides_another(self):
        first, user = local("namespace aof {}"), local("aof::Log log;")
        header = ("fill.h", in_namespace("hf::aof", "class Log;"))
        self.assertIn("hides", self.violations(first, self.INCLUDE + user, header))
        self.assertEqual("", self.violations(local("int aof;"), self.INCLUDE + user, header))

    def test_using_namespace(self):
        header = ("fill.h", self.HEADER[1] + in_namespace("hf::other", "void Fill(int n);"))
        user = self.INCLUDE + local(self.CALL)
        directive = "using namespace other;"
        self.assertIn("competes", self.violations(self.INCLUDE + local(directive), user, header))
        inside = self.INCLUDE + local(f"void F() {{ {directive} }}")
        self.assertEqual("", self.violations(inside, user, header))
        self.assertIn("also applies to b.cc", self.violations("using namespace std;", ""))
        self.assertEqual("", self.violations("using namespace std::chrono_literals;", ""))

    def test_macros(self):
        macro, user = "#define HF_FAST 1\n", "#ifdef HF_FAST\n#endif\n"
        self.assertIn("b.cc:1: HF_FAST", self.violations(macro, user))
        self.assertEqual("", self.violations(macro + "#undef HF_FAST\n", user))
        self.assertEqual("", self.violations(macro, ""))

    def test_units_are_read_from_the_build_folder(self):
        with tempfile.TemporaryDirectory(prefix="holdfast-test-") as folder:
            root = Path(folder).resolve()
            (root / "Unity").mkdir()
            (root / "Unity/a.cxx").write_text(f'#include "{root}/b.cc"\n#include "{root}/a.cc"\n')
            (root / "Unity/stale.cxx").write_text(f'#include "{root}/c.cc"\n')
            entries = [{"directory": folder, "file": name} for name in ("Unity/a.cxx", "d.cc")]
            (root / "compile_commands.json").write_text(json.dumps(entries))
            self.assertEqual([["b.cc", "a.cc"]], units_test.read_units(root, root))


class Pages(unittest.TestCase):
    FILES = {"README.md", "docs/a.md", "tools/serve", "bench/load.py", "tests/compat/flags.py"}

    def said(self, check, text: str, *known) -> int:
        return len(list(check({"docs/a.md": text}, *known)))

    def test_links(self):
        page = "# A page\n\n## Who does `what`?\n\n"
        for right in ("(a.md)", "(../README.md)", "(#who-does-what)", "(https://example.org/b.md)"):
            self.assertEqual(0, self.said(links.check_links, f"{page}[x]{right}", self.FILES))
        for wrong in ("(README.md)", "(b.md)", "(#who)", "(a.md#what)"):
            self.assertEqual(1, self.said(links.check_links, f"{page}[x]{wrong}", self.FILES))

    def test_other_forms_of_links(self):
        for text, wrong in (
            ("[two\nlines](b.md)", 1),
            ('![a picture](b.png "Title")', 1),
            ('<img alt="x" src="b.png">', 1),
            ("[label]: b.md", 1),
            ("[x](../../README.md)", 1),
            ("```sh\n# comment\n```\n[x](#comment)", 1),
            ("## Same\n## Same\n[x](#same) [x](#same-1) [x](#same-2)", 1),
            ("`table[x](b.md)`\n   ```\n   [x](b.md)\n   ```", 0),
        ):
            with self.subTest(text):
                self.assertEqual(wrong, self.said(links.check_links, text, self.FILES))

    def test_links_of_an_installed_copy(self):
        def run(folder: str) -> subprocess.CompletedProcess:
            command = [sys.executable, "-B", links.__file__, folder]
            return subprocess.run(command, capture_output=True, text=True, check=False)

        with tempfile.TemporaryDirectory() as folder:
            self.assertEqual(2, run(folder).returncode)
            Path(folder, "docs").mkdir()
            Path(folder, "docs/a.md").write_text("# A\n[x](../CHANGELOG.md#news)\n")
            Path(folder, "CHANGELOG.md.gz").touch()
            done = run(folder)
            self.assertEqual(1, done.returncode)
            self.assertIn("docs/a.md:2: there is no CHANGELOG.md\n", done.stdout)
            Path(folder, "CHANGELOG.md").write_text("# News\n")
            self.assertEqual(0, run(folder).returncode)

    def test_the_readme_of_a_folder(self):
        files = {*self.FILES, "aof/read/README.md", "aof/read/a.h", "aof/write/b.h"}
        for name, text, wrong in (
            ("aof/read/README.md", "[`a.h`](a.h) [x](../../docs/a.md)", 0),
            ("aof/read/README.md", "[`b.h`](b.h)", 1),
            ("docs/a.md", "[x](../README.md) `aof/read/README.md`", 0),
            ("docs/a.md", "[x](../aof/read/README.md)", 1),
            ("README.md", "[x](aof/read/README.md)", 1),
            ("README.md", "[x](aof/README.md)", 1),
        ):
            with self.subTest(name=name, text=text):
                said = list(page_checks.check_page_links({name: text}, files))
                self.assertEqual(wrong, len(said))

    def test_paths(self):
        for text, wrong in (
            ("tools/serve, `tests/compat`, tests/NAME_test.py, /tests/x, build/x, bench/*.py", 0),
            ("`tools/start`", 1),
            ("```sh\nbench/load\n```", 1),
        ):
            with self.subTest(text):
                self.assertEqual(wrong, self.said(page_checks.check_paths, text, self.FILES))

    def test_options(self):
        scripts = {
            "bench/load.py": 'import flags\nadd("--keys")\n',
            "tests/compat/flags.py": 'add("--server")\n',
            page_checks.BUILT["aof-check"]: '"--fix"',
        }
        for text, wrong in (
            ("`python3 -B bench/load.py --keys 5 --server x`", 0),
            ("`bench/load.py --key 5`", 1),
            ("```sh\ntools/serve my.conf \\\n  --port 1 --prot 2\n```", 1),
            ("`build/release/tools/aof-check --fix data`, `aof-check --mend`", 1),
            ("`another --program`, bench/load.py --in-words", 0),
        ):
            with self.subTest(text):
                self.assertEqual(
                    wrong, self.said(page_checks.check_options, text, scripts, {"port"})
                )

    def test_options_of_a_module_in_a_package(self):
        for line, wrong in (
            ("from harness.flags import add", 0),
            ("from harness import other, flags", 0),
            ("from harness.other import flags", 1),
        ):
            with self.subTest(line):
                scripts = {"bench/load.py": line, "tests/harness/flags.py": 'add("--server")\n'}
                text = "`bench/load.py --server x`"
                self.assertEqual(wrong, self.said(page_checks.check_options, text, scripts, set()))

    def test_names(self):
        sources = [Source("engine/a.cc", 'Row("max-disk"), Field("hot_keys")'),
                   Source("tests/released/a.cc", '"min-disk"')]  # fmt: skip
        for text, wrong in (
            ("`max-disk 5`, `hot_keys`, in-words, `~a-key:*`", 0),
            ("`min-disk`", 1),
            ("`hot_key`", 1),
        ):
            with self.subTest(text):
                self.assertEqual(
                    wrong, self.said(page_checks.check_names, text, sources, self.FILES)
                )


if __name__ == "__main__":
    unittest.main()
