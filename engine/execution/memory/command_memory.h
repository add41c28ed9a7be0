// Estimates the memory that commands have to hold at once, and reserves it in the request budget
// before they load or change anything. A command that does not fit beside the others waits for a
// few seconds, and one that could never fit is refused at once.
//
// The estimate comes from the commands' plans, which are run here without reading a page. It can
// grow while a cold collection's roots arrive, so it is repeated before each round of reads. One
// thread uses this class, under the locks of the keys.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"

namespace holdfast {

enum class Reserved : uint8_t {
  kGranted,
  kWait,     // The command has to be parked for WaitReason::kMemory.
  kRefused,  // The error has been sent as the reply.
};

// The used part of the request budget without the fixed memory of connections, which no wait frees.
uint64_t TransientRequestBytes(Core& core);

class CommandMemory {
 public:
  explicit CommandMemory(ThreadState& thread) : thread_(thread) {}

  // Whether the command may need much memory although its keys are not cold.
  bool MayNeedMuch(const commands::Session& session, const commands::CommandEntry& entry,
                   std::span<const std::string_view> args) const {
    if (!entry.Has(commands::kLargeResult) && !thread_.script.in_exec()) [[likely]]
      return false;
    return HasLargeResult(session, entry, args);
  }
  bool TransactionMayNeedMuch(const commands::Session& session) const;

  // Reserves for the keys that the thread's KeyLoader wants.
  Reserved Reserve(commands::Session& session, ReplySink& reply);

 private:
  bool HasLargeResult(const commands::Session& session, const commands::CommandEntry& entry,
                      std::span<const std::string_view> args) const;
  uint64_t BytesFor(const commands::Session& session, const KeyLoader::WantedKey& wanted) const;
  uint64_t BytesForTree(const commands::Session& session, const KeyLoader::WantedKey& wanted,
                        memtable::Entry& entry) const;
  bool AddsUp(const commands::Session& session) const;
  bool RoomIsComing() const;

  ThreadState& thread_;
};

}  // namespace holdfast
