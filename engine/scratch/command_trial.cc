#include "engine/scratch/command_trial.h"

#include <fmt/core.h>

#include <utility>

#include "aof/read/map_commands.h"
#include "engine/config/config.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/replayer.h"
#include "engine/persistence/replay/replay.h"
#include "engine/persistence/replay/replay_failures.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast {
namespace {

constexpr uint64_t kMostWrittenBytes = uint64_t{4} << 20;
constexpr uint64_t kMostUsedBytes = uint64_t{32} << 20;  // a short command can copy a long value
constexpr uint64_t kArgumentOverheadBytes = 16;

// These make a string as long as their offset says, and would do so again after each emptying.
bool WritesAtOffset(const PreparedCommand& command) {
  const std::string_view name = command.entry->spec->name;
  return name == "setbit" || name == "setrange" || name == "bitfield";
}

}  // namespace

struct CommandTrial::Scratch {
  config::Config config;
  SystemClock clock;
  SystemRandom random;
  std::unique_ptr<Store> store;
  std::unique_ptr<Replayer> replayer;
};

CommandTrial::CommandTrial(FileSystem& files) : files_(files) {}
CommandTrial::~CommandTrial() = default;

aof::CommandScreen CommandTrial::Screen() {
  return [this](std::span<const std::string_view> args, bool of_preamble) -> Result<std::string> {
    // The reader of an RDB file has verified the values, and makes valid commands of them.
    if (of_preamble && args[0] != "FUNCTION") return std::string();
    if (args.size() == 3 && EqualIgnoringCase(args[0], "set")) return std::string();
    return Refusal(args);
  };
}

Status CommandTrial::Open() {
  auto scratch = std::make_unique<Scratch>();
  const std::string no[] = {"no"};
  const std::string nothing[] = {""};
  const bool keeps_nothing =
      scratch->config.SetAtStart("appendonly", no) && scratch->config.SetAtStart("save", nothing);
  HF_CHECK(keeps_nothing);
  scratch->store = HF_TRY(Store::Open({.config = &scratch->config,
                                       .clock = &scratch->clock,
                                       .random = &scratch->random,
                                       .file_system = &files_,
                                       .in_memory = true}));
  scratch->replayer = std::make_unique<Replayer>(scratch->store->execution());
  scratch_ = std::move(scratch);
  return {};
}

Result<std::string> CommandTrial::Refusal(std::span<const std::string_view> args) {
  if (aof::IsMapCommand(args)) {
    const Result<GroupMap> map = ParseGroupMap(args[1], args[2]);
    return map ? std::string() : map.error().message;
  }
  if (scratch_ == nullptr) HF_TRY_STATUS(Open());
  PreparedCommand command{.args = args, .entry = nullptr, .key = {}};
  if (!ResolveLogged(scratch_->store->core(), command, 0, {}, 0))
    return fmt::format("the server cannot apply {}", DescribeLogged(args));
  if (ChangesNoData(command)) return std::string();
  if (WritesAtOffset(command)) {  // they check their arguments first, and then stop at a list
    HF_TRY_STATUS(Run({"DEL", args[1]}));
    HF_TRY_STATUS(Run({"RPUSH", args[1], ""}));
  }
  // A filter of another database would make a valid header fail, and a large one takes much memory.
  if (command.entry->value_type == memtable::ValueType::kBloom)
    HF_TRY_STATUS(Run({"DEL", args[1]}));
  const Status applied = scratch_->replayer->Replay(0, command, 0);
  HF_TRY_STATUS(EmptyIfLarge(args));
  if (applied || ClassifyReplayFailure(applied.error()) != ReplayFailure::kNotSupported)
    return std::string();
  return fmt::format("the server cannot apply {}: {}", DescribeLogged(args),
                     applied.error().message);
}

Status CommandTrial::EmptyIfLarge(std::span<const std::string_view> args) {
  for (const std::string_view arg : args) written_bytes_ += arg.size() + kArgumentOverheadBytes;
  if (written_bytes_ < kMostWrittenBytes &&
      scratch_->store->keyspace().budget().used() < kMostUsedBytes)
    return {};
  written_bytes_ = 0;
  return Run({"FLUSHALL", "SYNC"});
}

Status CommandTrial::Run(std::initializer_list<std::string_view> args) {
  PreparedCommand command{.args = {args.begin(), args.size()}, .entry = nullptr, .key = {}};
  HF_TRY_STATUS(ResolveLogged(scratch_->store->core(), command, 0, {}, 0));
  return scratch_->replayer->Replay(0, command, 0);
}

}  // namespace holdfast
