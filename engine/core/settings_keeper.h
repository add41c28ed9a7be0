// The level of a store's cluster, and the users and parameters that its nodes share
// (cluster-design.md, "Shared settings"). They are part of the data set: the log changes them and
// snapshots keep them, and this class keeps the store's Users and Config equal to them.
//
// Core owns the keeper. Any thread may call it, but the script lock protects the settings, so a
// snapshot sees them and the data at the same instant. An error is a sentence for the operator.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/users.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/shared_settings.h"
#include "engine/core/settings_record.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;

// What a node's configuration said when the node started. Its stores pass this on to each other.
struct ConfiguredSettings {
  SettingsRecord record;
  std::string password;
  bool compared = false;                // The node has warned if the cluster's settings differ.
  std::atomic<bool> is_ignored{false};  // They have differed ever since. Any thread may read it.
  // These are the configured users as of the last time that the cluster lacked none of their
  // changes. They are not set if the node's directory has no record of that.
  std::optional<SettingsRecord> settled;
  std::atomic<bool> is_settled{false};  // That has been so since this start.
};

class SettingsKeeper final : public commands::SharedSettings {
 public:
  explicit SettingsKeeper(Core& core) : core_(core) {}

  // ---- while the store opens, by one thread
  // `checkpoint` is the record of the store's checkpoint, or empty.
  Status Start(std::string_view checkpoint);
  // These two are for a standalone store that is about to become a cluster. It takes `record` if
  // its checkpoint had no settings.
  bool KeepsSettings() const { return state_.is_whole; }
  void KeepForNewCluster(SettingsRecord record);
  // Takes over what only the previous store of this node knew. See Heritage.
  struct Heritage {
    std::shared_ptr<ConfiguredSettings> configured;
    // The store had these settings before it reached level 2, or else when it was closed. The next
    // store uses them if its checkpoint has none. Nothing is set if the level was still 1.
    std::optional<SettingsRecord> fallback;
  };
  void Inherit(const Heritage& heritage);
  // The first store of a node gets ConfiguredSettings::settled from the node's directory.
  void SetSettledUsers(std::optional<SettingsRecord> users);
  // The store has no clients any more.
  Heritage ForNextStore() const;
  // From now on IsCurrent is false until the store has all that the cluster had acknowledged.
  void AwaitCatchUp();

  // ---- without a lock
  uint32_t level() const override { return level_.load(std::memory_order_acquire); }
  // Whether the store or, as far as this node knows, its cluster has reached level 2.
  bool IsShared() const;
  // Returns why the level forbids this logged command, or an empty text. A standalone store has no
  // level, and refuses nothing.
  std::string RefusalOfLogged(std::span<const std::string_view> args) const;
  // Whether the store has caught up once, and has every change that it knows to be committed.
  bool IsCurrent() const;
  bool HasCaughtUp() const;
  // Whether the leader has to run this command, between BeginChange and EndChange.
  bool IsChangedBy(const commands::CommandEntry& entry,
                   std::span<const std::string_view> args) const;
  std::string CurrentRecord() const override;
  std::string ConfiguredRecord() const override;
  std::string IgnoredSettings() const override;
  std::string UnappliedUsers() const override;
  // One thread of a node calls this several times a second. It undoes changes that have bypassed
  // the log, warns of differences, and publishes the summary. It returns true once after the level
  // has risen, because a snapshot should then be taken.
  bool Maintain();
  // The same thread calls this after Maintain. If it returns users, the caller records them for the
  // next start.
  std::optional<SettingsRecord> TakeSettledUsers();

  // ---- under the script lock
  // Returns the record for a snapshot, or an empty text if there is nothing to keep.
  std::string Record() const;
  // Applies a record of the log.
  Status Apply(std::string_view text);
  // BeginChange may be repeated. EndChange returns the record that the caller must log, if any.
  void BeginChange();
  std::optional<SettingsRecord> EndChange();
  Status Replace(std::string_view text) override;
  Status CheckUser(std::string_view name) override;
  Status RaiseLevel(uint32_t level) override;
  void EndRevokedLogins() override;

 private:
  struct OpenChange {
    std::vector<acl::Users::UserRef> users_before;
    std::optional<SettingsRecord> settings_before;  // It is set at level 1.
    uint32_t level = 0;
    bool replaces_all = false;
    bool ends_revoked_logins = false;
  };

  bool HasSettings() const { return level() >= commands::kSharedSettingsLevel; }
  // Whether this thread is between BeginChange and EndChange.
  bool IsChanging() const;
  void PutInForce(const SettingsRecord& record);
  void Advance(const SettingsRecord& change);
  void Reconcile();
  void DemandOwnLogin();
  void ShowPassword();
  void CloseConnections(const SettingsRecord& record,
                        std::span<const acl::Users::UserRef> users_before);
  std::string Summary();
  void ReportDifferences();
  void ReportUnappliedUsers();

  Core& core_;
  std::atomic<uint32_t> level_{commands::kFirstLevel};
  std::atomic<uint64_t> version_{0};
  std::atomic<uint64_t> ticket_{0};
  std::atomic<bool> level_has_risen_{false};
  std::atomic<size_t> changing_thread_{0};
  std::shared_ptr<ConfiguredSettings> configured_;  // It does not change once the store serves.

  // The script lock protects these.
  SettingsRecord state_;  // It is whole from level 2 on, and in a store that only keeps it.
  std::optional<SettingsRecord> before_upgrade_;
  std::optional<OpenChange> change_;
  uint64_t settled_generation_ = 0;  // The users were equal to `state_` in this generation.
  std::vector<std::string> problems_;

  // Only the thread that calls Maintain uses these.
  uint64_t maintained_generation_ = 0;
  std::string maintained_summary_;
  std::string users_digest_;
  uint64_t digest_generation_ = 0;
  std::vector<std::string> reported_problems_;
  std::string reported_unapplied_;
  bool reported_own_login_ = false;
  uint64_t unsettled_generation_ = 0;
};

}  // namespace holdfast
