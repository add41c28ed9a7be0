#include "engine/embed/loaded_object.h"

#include <dlfcn.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <span>
#include <string_view>
#include <utility>

#include "holdfast/check.h"

namespace holdfast {
namespace {

static_assert(sizeof(void*) == sizeof(Elf64_Addr));

// ELF gives addresses as integers.
template <typename T>
T* PointerTo(uintptr_t address) {
  return reinterpret_cast<T*>(address);  // NOLINT(performance-no-int-to-ptr)
}

uintptr_t StartOfPage(uintptr_t address) {
  return address - address % static_cast<uintptr_t>(getpagesize());
}

}  // namespace

std::optional<LoadedObject> LoadedObject::Containing(const void* address) {
  struct Search {
    uintptr_t address = 0;
    std::optional<LoadedObject> found = std::nullopt;
  };
  const auto visit = [](dl_phdr_info* info, size_t, void* argument) {
    Search& search = *static_cast<Search*>(argument);
    LoadedObject object;
    object.path_ = info->dlpi_name;
    object.load_bias_ = info->dlpi_addr;
    bool contains = false;
    for (const Elf64_Phdr& segment : std::span(info->dlpi_phdr, info->dlpi_phnum)) {
      const uintptr_t begin = info->dlpi_addr + segment.p_vaddr;
      const uintptr_t end = begin + segment.p_memsz;
      if (segment.p_type == PT_LOAD) contains |= begin <= search.address && search.address < end;
      if (segment.p_type == PT_DYNAMIC) object.dynamic_section_ = begin;
      if (segment.p_type == PT_GNU_RELRO) {
        object.protected_begin_ = StartOfPage(begin);
        object.protected_end_ = StartOfPage(end);
      }
    }
    if (contains) search.found = object;
    return contains ? 1 : 0;
  };
  Search search = {.address = reinterpret_cast<uintptr_t>(address)};
  dl_iterate_phdr(visit, &search);
  return search.found;
}

LoadedObject LoadedObject::OfHoldfast() {
  return Containing(reinterpret_cast<const void*>(&StartOfPage)).value_or(LoadedObject());
}

std::optional<LoadedObject> LoadedObject::LibraryWith(const char* symbol) {
  const void* address = dlsym(RTLD_DEFAULT, symbol);
  if (address == nullptr) return std::nullopt;
  const std::optional<LoadedObject> object = Containing(address);
  if (!object || *object->path_ == '\0') return std::nullopt;
  if (object->dynamic_section_ == OfHoldfast().dynamic_section_) return std::nullopt;
  return object;
}

void LoadedObject::KeepLoaded() const {
  if (*path_ != '\0') dlopen(path_, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

uintptr_t LoadedObject::DynamicValue(int64_t tag) const {
  HF_CHECK(dynamic_section_ != 0);
  for (auto* entry = PointerTo<const Elf64_Dyn>(dynamic_section_); entry->d_tag != DT_NULL; ++entry)
    if (entry->d_tag == tag) return entry->d_un.d_val;
  return 0;
}

// On most processors, the dynamic linker has already added the load bias to these entries.
uintptr_t LoadedObject::DynamicAddress(int64_t tag) const {
  const uintptr_t value = DynamicValue(tag);
  return value < load_bias_ ? value + load_bias_ : value;
}

void LoadedObject::Redirect(const char* function, void* replacement) const {
  const auto* symbols = PointerTo<const Elf64_Sym>(DynamicAddress(DT_SYMTAB));
  const auto* names = PointerTo<const char>(DynamicAddress(DT_STRTAB));
  // The second table has the calls of a library that was compiled with -fno-plt.
  for (const auto& [table, size] : {std::pair(DT_JMPREL, DT_PLTRELSZ), {DT_RELA, DT_RELASZ}}) {
    const std::span relocations(PointerTo<const Elf64_Rela>(DynamicAddress(table)),
                                DynamicValue(size) / sizeof(Elf64_Rela));
    for (const Elf64_Rela& relocation : relocations) {
      const Elf64_Sym& symbol = symbols[ELF64_R_SYM(relocation.r_info)];
      if (symbol.st_shndx != SHN_UNDEF || std::string_view(function) != names + symbol.st_name)
        continue;
      const uintptr_t slot = load_bias_ + relocation.r_offset;
      if (!IsRedirected(slot, function)) WriteSlot(slot, replacement);
    }
  }
}

// With lazy binding, a slot points into its own object until the first call.
bool LoadedObject::IsRedirected(uintptr_t slot, const char* function) const {
  const void* target = std::atomic_ref(*PointerTo<void*>(slot)).load(std::memory_order_relaxed);
  if (target == dlsym(RTLD_DEFAULT, function)) return false;
  const std::optional<LoadedObject> object = Containing(target);
  return !object || object->dynamic_section_ != dynamic_section_;
}

void LoadedObject::WriteSlot(uintptr_t slot, void* value) const {
  const bool is_protected = protected_begin_ <= slot && slot < protected_end_;
  void* page = PointerTo<void>(StartOfPage(slot));
  if (is_protected && mprotect(page, 1, PROT_READ | PROT_WRITE) != 0) return;
  std::atomic_ref(*PointerTo<void*>(slot)).store(value, std::memory_order_release);
  if (is_protected) mprotect(page, 1, PROT_READ);
}

}  // namespace holdfast
