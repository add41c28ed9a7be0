#include "engine/execution/library_keeper.h"

#include <fmt/core.h>

#include "engine/core/core.h"
#include "engine/execution/loading_host.h"
#include "engine/execution/script_scheduler.h"
#include "engine/script/machine.h"

namespace holdfast {
namespace {

script::Machine::Restoring Restoring(commands::Functions::Policy policy) {
  switch (policy) {
    case commands::Functions::Policy::kAppend:
      return script::Machine::Restoring::kAppend;
    case commands::Functions::Policy::kReplace:
      return script::Machine::Restoring::kReplace;
    case commands::Functions::Policy::kFlush:
      break;
  }
  return script::Machine::Restoring::kFlush;
}

}  // namespace

LibraryKeeper::LibraryKeeper(Core& core, ScriptScheduler& scheduler)
    : core_(core), scheduler_(scheduler) {}

// Made when asked for: to make it at each change would take longer with each library.
commands::FunctionLibraries LibraryKeeper::List() const {
  if (Counts().libraries == 0) return {};  // without a machine, if there is none yet
  return scheduler_.machine().libraries().List();
}

commands::FunctionCounts LibraryKeeper::Counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

void LibraryKeeper::Recount() {
  const script::LibrarySet& libraries = scheduler_.machine().libraries();
  const std::lock_guard lock(mutex_);
  counts_ = {.libraries = libraries.libraries(),
             .functions = libraries.functions(),
             .code_bytes = libraries.code_bytes()};
}

std::expected<std::string, std::string> LibraryKeeper::Load(std::string_view code, bool replace,
                                                            Patience patience) {
  LoadingHost host(core_, patience);
  auto loaded = scheduler_.machine().Load(code, replace, host);
  if (loaded) Recount();
  return loaded;
}

std::expected<void, std::string> LibraryKeeper::Restore(std::span<const std::string> codes,
                                                        Policy policy, Patience patience) {
  LoadingHost host(core_, patience);
  const std::vector<std::string_view> views(codes.begin(), codes.end());
  auto restored = scheduler_.machine().Restore(views, Restoring(policy), host);
  if (restored) Recount();
  return restored;
}

bool LibraryKeeper::Delete(std::string_view library) {
  const bool deleted = scheduler_.machine().Delete(library);
  if (deleted) Recount();
  return deleted;
}

void LibraryKeeper::Flush() {
  if (Counts().libraries == 0) return;
  scheduler_.machine().FlushFunctions();
  Recount();
}

std::vector<std::shared_ptr<const std::string>> LibraryKeeper::Codes() const {
  std::vector<std::shared_ptr<const std::string>> codes;
  for (const auto& library : List()) codes.emplace_back(library, &library->code);
  return codes;
}

Status LibraryKeeper::TakeOver(std::span<const std::string> codes) {
  if (codes.empty()) return {};
  const ScriptScheduler::Turn turn = scheduler_.Take();
  if (const auto restored = Restore(codes, Policy::kFlush, Patience::kEndless); !restored) {
    return core_.failures().Refuse(
        ErrorCode::kUnsupported,
        fmt::format("a library of functions cannot be loaded: {}", restored.error()),
        FailureCause::kLibrary);
  }
  core_.keyspace().budget().Add(scheduler_.NoteFigures());
  return {};
}

}  // namespace holdfast
