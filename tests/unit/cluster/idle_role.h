// The role of a node that has applied the log up to one entry, and has no consensus. It is a
// follower unless it has a permit. The test owns it, and it outlives the store.
#pragma once

#include <cstdint>
#include <string>

#include "aof/write/log_front.h"
#include "engine/commands/cluster_node.h"
#include "engine/core/cluster_role.h"

namespace holdfast::cluster {

class IdleRole final : public ClusterRole, aof::LogFront, commands::ClusterNode {
 public:
  IdleRole(uint64_t index, uint64_t term) : LogFront(1 << 20), index_(index), term_(term) {}

  // These are set before the store is opened.
  Permit permit;
  uint64_t id_of_cluster = 1;

 private:
  aof::LogFront& log() override { return *this; }
  commands::ClusterNode& node() override { return *this; }
  Permit TryPermit() override { return permit; }
  bool ServesStaleReads() const override { return true; }
  bool HoldsLease() const override { return false; }
  void RequestConfirmation(uint64_t) override {}
  std::optional<uint64_t> LogBytesBetween(uint64_t, uint64_t) const override { return 0; }
  void KeepLogAfter(uint64_t) override {}

  aof::AdmissionState Admission(bool, uint64_t, aof::PlaceClaim&) override { return {}; }
  std::string RefusalReason() const override { return {}; }
  std::string UnsavedReason() const override { return {}; }
  void FlushTurn() override {}
  aof::LogPosition synced() const override { return tail(); }
  Status WaitFor(aof::LogPosition) override { return {}; }
  bool KeepsUncoveredChanges() const override { return false; }
  Status PrepareRotation() override { return {}; }
  Status Rotate() override { return {}; }
  Result<aof::RotationPoint> FinishRotation() override {
    return aof::RotationPoint{.name = {}, .last_frame = index_, .term = term_};
  }
  void AbandonRotations() override {}
  void SetBase(uint64_t, const aof::RotationPoint&) override {}
  void ResizeRing(uint64_t) override {}
  aof::LogStats Stats() const override { return {}; }
  void CloseAdmission() override {}

  commands::ClusterView View() const override { return {}; }
  commands::LeaderView Leader() const override { return {}; }
  uint64_t cluster_id() const override { return id_of_cluster; }
  int64_t CountReplicas(uint64_t) const override { return 0; }
  Status RequestTransfer(uint64_t) override { return {}; }
  Status RequestRemoval(uint64_t) override { return {}; }

  const uint64_t index_;
  const uint64_t term_;
};

}  // namespace holdfast::cluster
