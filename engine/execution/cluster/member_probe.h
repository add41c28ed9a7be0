// Finds out whether an address leads to a member of this node's own cluster, under whatever name.
// It resolves the names and asks the server at that address for its cluster's ID, on a thread of
// its own. An address that cannot be identified within a few seconds counts as foreign.
//
// One thread uses an object, which the store must outlive. Its destructor cancels the work.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <thread>

#include "engine/commands/cluster_node.h"
#include "engine/commands/network.h"

namespace holdfast {

class Core;

class MemberProbe {
 public:
  MemberProbe(Core& core, commands::ClusterView view, commands::Endpoint target);
  ~MemberProbe();
  MemberProbe(const MemberProbe&) = delete;
  MemberProbe& operator=(const MemberProbe&) = delete;

  // Returns nothing until the answer is known.
  std::optional<bool> IsMember() const;

 private:
  enum class Answer : uint8_t { kPending, kMember, kForeign };

  bool HasPortOfTarget(const commands::MemberView& member) const;
  commands::IoTimeout IoTimeoutFor(std::chrono::seconds timeout) const;
  bool ResolvesToMember() const;
  Result<bool> ReportsOwnCluster() const;

  Core& core_;
  const commands::ClusterView view_;
  const commands::Endpoint target_;
  std::atomic<Answer> answer_{Answer::kPending};
  std::atomic<bool> cancelled_{false};
  std::thread thread_;
};

}  // namespace holdfast
