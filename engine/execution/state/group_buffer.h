// Collects what one execution did and appends it to the log as one group (RESP): a single command,
// or MULTI ... EXEC, wrapped in SELECT n ... SELECT 0 outside database 0, so that every frame of
// the log starts and ends in database 0. A LogAppender owns it, on one thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "aof/write/log_ring.h"
#include "engine/keyspace/change_log.h"
#include "holdfast/memory.h"

namespace holdfast::aof {
class LogFront;
}

namespace holdfast {

class ChangeFeed;
struct FeedPart;

class GroupBuffer final : public keyspace::ChangeLog {
 public:
  GroupBuffer();
  ~GroupBuffer() override;

  void Record(int database, std::span<const std::string_view> command) override;
  void RecordBefore(int database, std::span<const std::string_view> command) override;
  void RecordForReplicas(std::span<const std::string_view> command) override;

  // The request itself is what is recorded. `args` stay as they are until AppendTo: alone in its
  // group, it is encoded into the log's ring without a stop here.
  void RecordRequest(int database, std::span<const std::string_view> args);

  // Arguments that lie in one of these blocks are logged by reference. Valid until Clear.
  void set_blocks(std::span<const BlockRef> blocks) { blocks_ = blocks; }
  // A transaction is logged as MULTI ... EXEC even if it made one change only.
  void set_transaction(bool transaction) { transaction_ = transaction; }

  // It is set before anything is recorded, if the group is also going to be sent to replicas.
  void set_for_replicas() { for_replicas_ = true; }
  bool for_replicas() const { return for_replicas_; }

  bool Empty() const { return count_ == 0 && before_.empty(); }
  // This leaves out a lone request and the arguments that are logged by reference.
  size_t encoded_bytes() const { return before_.size() + body_.size(); }
  // Appends everything to the log, under the locks of all keys concerned; returns the position
  // behind it. Not to be called when Empty.
  aof::LogPosition AppendTo(aof::LogFront& log, aof::LogSlot& slot);
  // Appends everything to the replication stream, in the form that Redis sends. It follows AppendTo
  // if the log is on. Returns false if there was nothing to append.
  bool AppendTo(ChangeFeed& feed, aof::LogPosition position);
  void Clear();
  // Between turns: what a long group took is not kept.
  void GiveBackLongBuffers();

 private:
  struct Reference {
    size_t offset;  // in body_
    CountedBlock* block;
  };
  // A command in `before_`, without the SELECTs around it.
  struct EarlierCommand {
    size_t offset;
    size_t size;
    int database;
  };
  void Encode(std::span<const std::string_view> command);
  void EncodePending();
  CountedBlock* BlockOf(std::string_view argument) const;
  void Select(std::string& out, int database);
  void Wrap();

  std::string before_;  // groups of their own
  std::string body_;
  std::string wrapped_;
  std::span<const std::string_view> request_;  // the only record so far, not encoded yet
  std::vector<Reference> references_;
  std::span<const BlockRef> blocks_;
  uint64_t count_ = 0;
  size_t wrapping_bytes_ = 0;  // Wrap has added so many to the end of `body_`.
  int first_database_ = 0;
  int database_ = 0;
  bool transaction_ = false;
  // The remaining members are used only while there are replicas.
  bool for_replicas_ = false;
  uint8_t features_ = 0;  // These are the bits of StreamFeature.
  std::vector<EarlierCommand> earlier_;
  std::string messages_;
  uint64_t message_count_ = 0;
  std::vector<FeedPart> feed_parts_;
};

}  // namespace holdfast
