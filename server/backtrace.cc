#include "server/backtrace.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <link.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace holdfast::server {
namespace {

constexpr int kMostFrames = 64;

using NameBuffer = std::array<char, 512>;
using ElfHeader = ElfW(Ehdr);
using ElfSection = ElfW(Shdr);
using ElfSymbol = ElfW(Sym);

// The symbols of one ELF file. It is read in small pieces, since the process may be out of memory.
class SymbolFile {
 public:
  explicit SymbolFile(const char* path) : fd_(::open(path, O_RDONLY | O_CLOEXEC)) {}
  ~SymbolFile() {
    if (fd_ >= 0) ::close(fd_);
  }
  SymbolFile(const SymbolFile&) = delete;
  SymbolFile& operator=(const SymbolFile&) = delete;

  // The name of the function that contains `address`, or an empty one.
  std::string_view FunctionAt(uintptr_t address, NameBuffer& name) const {
    ElfHeader header{};
    if (!Read(0, &header, sizeof(header))) return {};
    for (size_t i = 0; i < header.e_shnum; ++i) {
      const ElfSection table = Section(header, i);
      if (table.sh_type != SHT_SYMTAB && table.sh_type != SHT_DYNSYM) continue;
      const std::optional<ElfSymbol> symbol = Find(table, address);
      if (!symbol) continue;
      name.fill('\0');
      const uint64_t offset = Section(header, table.sh_link).sh_offset + symbol->st_name;
      if (::pread(fd_, name.data(), name.size() - 1, static_cast<off_t>(offset)) > 0)
        return name.data();
    }
    return {};
  }

 private:
  bool Read(uint64_t offset, void* out, size_t size) const {
    return ::pread(fd_, out, size, static_cast<off_t>(offset)) == static_cast<ssize_t>(size);
  }
  ElfSection Section(const ElfHeader& header, size_t index) const {
    ElfSection section{};
    const bool found = Read(header.e_shoff + index * sizeof(section), &section, sizeof(section));
    return found ? section : ElfSection{};
  }
  std::optional<ElfSymbol> Find(const ElfSection& table, uintptr_t address) const {
    std::array<ElfSymbol, 256> buffer{};
    const size_t count = table.sh_size / sizeof(ElfSymbol);
    for (size_t first = 0; first < count; first += buffer.size()) {
      const std::span symbols(buffer.data(), std::min(buffer.size(), count - first));
      if (!Read(table.sh_offset + first * sizeof(ElfSymbol), symbols.data(), symbols.size_bytes()))
        break;
      for (const ElfSymbol& symbol : symbols) {
        if (ELF64_ST_TYPE(symbol.st_info) == STT_FUNC && address - symbol.st_value < symbol.st_size)
          return symbol;
      }
    }
    return std::nullopt;
  }

  const int fd_;
};

// Turns "_ZN8holdfast5Store5CloseEv" into "holdfast::Store::Close". The C++ library's demangler
// allocates, so it cannot be used here. Templates, lambdas and operators stay mangled.
std::string_view ReadableName(std::string_view mangled, NameBuffer& out) {
  if (!mangled.starts_with("_ZN")) return mangled;
  std::string_view rest = mangled.substr(mangled.starts_with("_ZNK") ? 4 : 3);
  size_t size = 0;
  while (!rest.starts_with('E')) {
    size_t length = 0;
    const auto parsed = std::from_chars(rest.data(), rest.data() + rest.size(), length);
    rest.remove_prefix(static_cast<size_t>(parsed.ptr - rest.data()));
    if (length == 0 || length > rest.size() || size + 2 + length > out.size()) return mangled;
    const std::string_view part = rest.substr(0, length);
    rest.remove_prefix(length);
    if (part.starts_with("_GLOBAL__N")) continue;  // an unnamed namespace
    if (size != 0) size += std::string_view("::").copy(out.data() + size, 2);
    size += part.copy(out.data() + size, length);
  }
  return {out.data(), size};
}

struct LoadedFile {
  const char* path = nullptr;  // It is empty for the program itself.
  uintptr_t base = 0;
};

// `_dl_find_object` would take no lock, but glibc 2.34 lacks it. This lock is recursive, and the
// loader holds it only while it changes its list.
std::optional<LoadedFile> FileAt(uintptr_t address) {
  struct Search {
    uintptr_t address;
    std::optional<LoadedFile> found;
  } search{.address = address, .found = std::nullopt};
  const auto visit = [](dl_phdr_info* file, size_t /*size*/, void* argument) {
    Search& state = *static_cast<Search*>(argument);
    for (const auto& segment : std::span(file->dlpi_phdr, file->dlpi_phnum)) {
      const uintptr_t offset = state.address - file->dlpi_addr - segment.p_vaddr;
      if (segment.p_type == PT_LOAD && offset < segment.p_memsz)
        state.found = LoadedFile{.path = file->dlpi_name, .base = file->dlpi_addr};
    }
    return state.found ? 1 : 0;
  };
  ::dl_iterate_phdr(visit, &search);
  return search.found;
}

void WriteFrame(const ServerLog& log, int number, uintptr_t address) {
  std::string_view file = "?";
  std::string_view function;
  NameBuffer mangled{};
  NameBuffer readable{};
  if (const std::optional<LoadedFile> loaded = FileAt(address)) {
    const bool is_program = loaded->path[0] == '\0';
    file = is_program ? "holdfast-server" : loaded->path;
    address -= loaded->base;
    const SymbolFile symbols(is_program ? "/proc/self/exe" : loaded->path);
    function = ReadableName(symbols.FunctionAt(address, mangled), readable);
  }
  std::array<char, 768> line{};
  const auto written = fmt::format_to_n(line.data(), line.size(), "  #{} {} ({}+{:#x})", number,
                                        function.empty() ? "?" : function, file, address);
  log.WriteFromSignalHandler({line.data(), written.out});
}

struct StackWalk {
  const ServerLog& log;
  int frames = 0;
};

// Each frame is written at once, because the next one may be unreadable.
_Unwind_Reason_Code VisitFrame(_Unwind_Context* context, void* argument) {
  StackWalk& walk = *static_cast<StackWalk*>(argument);
  int interrupted = 0;
  const uintptr_t address = _Unwind_GetIPInfo(context, &interrupted);
  if (interrupted == 0 && (walk.frames == 0 || address == 0)) return _URC_NO_REASON;
  // A return address points behind the call, which may be the start of the next function.
  WriteFrame(walk.log, walk.frames, interrupted != 0 ? address : address - 1);
  return ++walk.frames < kMostFrames ? _URC_NO_REASON : _URC_END_OF_STACK;
}

}  // namespace

void PrepareBacktrace() {
  _Unwind_Backtrace([](_Unwind_Context*, void*) { return _URC_NO_REASON; }, nullptr);
}

void WriteBacktrace(const ServerLog& log) {
  StackWalk walk{.log = log};
  _Unwind_Backtrace(VisitFrame, &walk);
}

}  // namespace holdfast::server
