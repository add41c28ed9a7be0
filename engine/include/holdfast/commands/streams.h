// Typed commands for streams. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// What a deletion does about the consumer groups that refer to an entry.
enum class References {
  kKeep,          // The entry stays pending.
  kDelete,        // The entry stops being pending in all groups.
  kAcknowledged,  // The entry is deleted only if all groups have read and acknowledged it.
};
inline std::string_view Keyword(References value) {
  constexpr std::string_view kKeywords[] = {"", "DELREF", "ACKED"};
  return kKeywords[static_cast<int>(value)];
}

// Selects the entries that a stream keeps. The approximate forms are faster, but may keep more
// entries. Their `limit` is the largest number of entries to delete.
struct Trim {
  static Trim MaxLen(int64_t length) { return {Words("MAXLEN", length)}; }
  static Trim MinId(Text id) { return {Words("MINID", id)}; }
  static Trim ApproximateMaxLen(int64_t length, std::optional<int64_t> limit = {}) {
    return {Words("MAXLEN", "~", length, detail::Option{"LIMIT", limit})};
  }
  static Trim ApproximateMinId(Text id, std::optional<int64_t> limit = {}) {
    return {Words("MINID", "~", id, detail::Option{"LIMIT", limit})};
  }

  Words clause;

  void AppendTo(Words& words) const { words.Add(clause); }
};

// The options of XAdd.
struct XAddOptions {
  std::string id = "*";  // With "*", the store chooses the ID.
  std::optional<Trim> trim = {};
  References references = References::kKeep;  // It applies to the trimmed entries.

  void AppendTo(Words& words) const {
    words.Add(references);
    words.Add(trim);
    words.Add(id);
  }
};

// An entry of a stream.
struct StreamEntry {
  std::string id = {};
  std::vector<std::pair<std::string, std::string>> fields =
      {};  // A pending entry that has been deleted has no fields.

  bool operator==(const StreamEntry&) const = default;
};
template <>
struct Answer<StreamEntry> {
  static bool Read(Reply& reply, StreamEntry& value) {
    return ReadElements(reply, value.id, value.fields);
  }
};

// The result of XAutoClaim.
struct ClaimedEntries {
  std::string next_start = {};  // It is "0-0" when all pending entries have been examined.
  std::vector<StreamEntry> entries = {};
  std::vector<std::string> deleted_ids =
      {};  // These were pending, but are no longer in the stream.

  bool operator==(const ClaimedEntries&) const = default;
};
template <>
struct Answer<ClaimedEntries> {
  static bool Read(Reply& reply, ClaimedEntries& value) {
    return ReadElements(reply, value.next_start, value.entries, value.deleted_ids);
  }
};

// The result of XAutoClaimJustId. The fields correspond to those of ClaimedEntries.
struct ClaimedIds {
  std::string next_start = {};
  std::vector<std::string> ids = {};
  std::vector<std::string> deleted_ids = {};

  bool operator==(const ClaimedIds&) const = default;
};
template <>
struct Answer<ClaimedIds> {
  static bool Read(Reply& reply, ClaimedIds& value) {
    return ReadElements(reply, value.next_start, value.ids, value.deleted_ids);
  }
};

// The options of XClaim.
struct XClaimOptions {
  std::optional<std::chrono::milliseconds> idle = {};  // The new idle time of the entries.
  std::optional<Instant> time = {};                    // The new time of their last delivery.
  std::optional<int64_t> retry_count = {};             // Their new number of deliveries.
  bool force = false;                                  // Also claim entries that are not pending.
  std::optional<std::string> last_id = {};  // Advance the group's last delivered ID to this one.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"IDLE", idle});
    words.Add(detail::Option{"TIME", time});
    words.Add(detail::Option{"RETRYCOUNT", retry_count});
    words.Add(detail::Flag{"FORCE", force});
    words.Add(detail::Option{"LASTID", last_id});
  }
};

// The options of XGroupCreate.
struct XGroupCreateOptions {
  bool make_stream = false;  // Create the stream if it is missing.
  std::optional<int64_t> entries_read = {};

  void AppendTo(Words& words) const {
    words.Add(detail::Flag{"MKSTREAM", make_stream});
    words.Add(detail::Option{"ENTRIESREAD", entries_read});
  }
};

// The state of a consumer.
struct ConsumerInfo {
  std::string name = {};
  int64_t pending = {};
  int64_t idle = {};      // The milliseconds since its last attempt to read or claim.
  int64_t inactive = {};  // The milliseconds since its last success, or -1.

  bool operator==(const ConsumerInfo&) const = default;
};
template <>
struct Answer<ConsumerInfo> {
  static bool Read(Reply& reply, ConsumerInfo& value) {
    return ReadField(reply, "name", value.name) && ReadField(reply, "pending", value.pending) &&
           ReadField(reply, "idle", value.idle) && ReadField(reply, "inactive", value.inactive);
  }
};

// The state of a consumer group.
struct GroupInfo {
  std::string name = {};
  int64_t consumers = {};
  int64_t pending = {};
  std::string last_delivered_id = {};
  std::optional<int64_t> entries_read = {};
  std::optional<int64_t> lag = {};  // It is empty if deletions have made it unknown.

  bool operator==(const GroupInfo&) const = default;
};
template <>
struct Answer<GroupInfo> {
  static bool Read(Reply& reply, GroupInfo& value) {
    return ReadField(reply, "name", value.name) && ReadField(reply, "consumers", value.consumers) &&
           ReadField(reply, "pending", value.pending) &&
           ReadField(reply, "last-delivered-id", value.last_delivered_id) &&
           ReadField(reply, "entries-read", value.entries_read) &&
           ReadField(reply, "lag", value.lag);
  }
};

// The state of a stream.
struct StreamInfo {
  int64_t length = {};
  std::string last_generated_id = {};
  std::string max_deleted_entry_id = {};
  int64_t entries_added = {};
  std::string recorded_first_entry_id = {};
  int64_t groups = {};
  std::optional<StreamEntry> first_entry = {};
  std::optional<StreamEntry> last_entry = {};

  bool operator==(const StreamInfo&) const = default;
};
template <>
struct Answer<StreamInfo> {
  static bool Read(Reply& reply, StreamInfo& value) {
    return ReadField(reply, "length", value.length) &&
           ReadField(reply, "last-generated-id", value.last_generated_id) &&
           ReadField(reply, "max-deleted-entry-id", value.max_deleted_entry_id) &&
           ReadField(reply, "entries-added", value.entries_added) &&
           ReadField(reply, "recorded-first-entry-id", value.recorded_first_entry_id) &&
           ReadField(reply, "groups", value.groups) &&
           ReadField(reply, "first-entry", value.first_entry) &&
           ReadField(reply, "last-entry", value.last_entry);
  }
};

// What XNack does to the delivery count of an entry.
enum class NackMode {
  kSilent,  // It is lowered by one.
  kFail,    // It stays as it is.
  kFatal,   // It becomes the highest possible number.
};
inline std::string_view Keyword(NackMode value) {
  constexpr std::string_view kKeywords[] = {"SILENT", "FAIL", "FATAL"};
  return kKeywords[static_cast<int>(value)];
}

// The options of XNack.
struct XNackOptions {
  std::optional<int64_t> retry_count = {};  // The new delivery count, whatever the mode.
  bool force = false;                       // Also release entries that are not pending.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"RETRYCOUNT", retry_count});
    words.Add(detail::Flag{"FORCE", force});
  }
};

// A summary of the entries that a group has delivered but that have not been acknowledged.
struct PendingSummary {
  int64_t count = {};
  std::optional<std::string> lowest_id = {};
  std::optional<std::string> highest_id = {};
  std::map<std::string, int64_t> consumers = {};  // The number of entries for each consumer.

  bool operator==(const PendingSummary&) const = default;
};
template <>
struct Answer<PendingSummary> {
  static bool Read(Reply& reply, PendingSummary& value) {
    return ReadElements(reply, value.count, value.lowest_id, value.highest_id, value.consumers);
  }
};

// An entry that has been delivered but not acknowledged.
struct PendingEntry {
  std::string id = {};
  std::string consumer = {};
  int64_t idle_ms = {};
  int64_t deliveries = {};

  bool operator==(const PendingEntry&) const = default;
};
template <>
struct Answer<PendingEntry> {
  static bool Read(Reply& reply, PendingEntry& value) {
    return ReadElements(reply, value.id, value.consumer, value.idle_ms, value.deliveries);
  }
};

// Filters for pending entries.
struct XPendingOptions {
  std::optional<std::chrono::milliseconds> min_idle = {};
  std::optional<std::string> consumer = {};
};

// The entries that were read from one stream.
struct StreamEntries {
  std::string key = {};
  std::vector<StreamEntry> entries = {};

  bool operator==(const StreamEntries&) const = default;
};
template <>
struct Answer<StreamEntries> {
  static bool Read(Reply& reply, StreamEntries& value) {
    return ReadElements(reply, value.key, value.entries);
  }
  static bool ReadPair(Reply& first, Reply& second, StreamEntries& value) {
    return ReadValue(first, value.key) && ReadValue(second, value.entries);
  }
};

// The options of XRead.
struct XReadOptions {
  std::optional<int64_t> count = {};  // The largest number of entries from each stream.
  std::optional<std::chrono::milliseconds> block =
      {};  // How long to wait for an entry. Zero waits indefinitely.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"COUNT", count});
    words.Add(detail::Option{"BLOCK", block});
  }
};

// The options of XReadGroup.
struct XReadGroupOptions {
  std::optional<int64_t> count = {};  // The largest number of entries from each stream.
  std::optional<std::chrono::milliseconds> block =
      {};               // How long to wait for an entry. Zero waits indefinitely.
  bool no_ack = false;  // The entries do not become pending.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"COUNT", count});
    words.Add(detail::Option{"BLOCK", block});
    words.Add(detail::Flag{"NOACK", no_ack});
  }
};

// An entry that XReadGroupClaim has claimed or read. Both numbers are 0 for a new entry.
struct DeliveredEntry {
  std::string id = {};
  std::vector<std::pair<std::string, std::string>> fields = {};
  int64_t idle_ms = {};
  int64_t earlier_deliveries = {};

  bool operator==(const DeliveredEntry&) const = default;
};
template <>
struct Answer<DeliveredEntry> {
  static bool Read(Reply& reply, DeliveredEntry& value) {
    return ReadElements(reply, value.id, value.fields, value.idle_ms, value.earlier_deliveries);
  }
};

// The entries that XReadGroupClaim has delivered from one stream.
struct DeliveredEntries {
  std::string key = {};
  std::vector<DeliveredEntry> entries = {};

  bool operator==(const DeliveredEntries&) const = default;
};
template <>
struct Answer<DeliveredEntries> {
  static bool Read(Reply& reply, DeliveredEntries& value) {
    return ReadElements(reply, value.key, value.entries);
  }
  static bool ReadPair(Reply& first, Reply& second, DeliveredEntries& value) {
    return ReadValue(first, value.key) && ReadValue(second, value.entries);
  }
};

// The options of XSetId.
struct XSetIdOptions {
  std::optional<int64_t> entries_added = {};
  std::optional<std::string> max_deleted_id = {};

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"ENTRIESADDED", entries_added});
    words.Add(detail::Option{"MAXDELETEDID", max_deleted_id});
  }
};

// XACK: Acknowledges entries, which removes them from the group's pending entries.
inline Command<int64_t> XAck(Text key, Text group, const Texts& ids) {
  return {Words("XACK", key, group, ids)};
}

// XACKDEL: Acknowledges pending entries of a group and removes them from the stream.
// Returns for each ID 1 (deleted), 2 (acknowledged, but kept for another group) or -1 (not
// pending).
inline Command<std::vector<int64_t>> XAckDel(Text key, Text group, const Texts& ids,
                                             References references = References::kKeep) {
  return {Words("XACKDEL", key, group, references, "IDS", detail::Counted{ids})};
}

// XADD: Appends an entry to a stream, creating the stream if it does not exist.
// Returns the ID of the entry.
inline Command<std::string> XAdd(Text key, const TextPairs& fields_and_values,
                                 const XAddOptions& options = {}) {
  return {Words("XADD", key, options, fields_and_values)};
}

// XADD: Appends an entry to a stream, creating the stream if it does not exist.
// This form does not create the stream. The result is empty if the stream is missing.
inline Command<std::optional<std::string>> XAddIfExists(Text key,
                                                        const TextPairs& fields_and_values,
                                                        const XAddOptions& options = {}) {
  return {Words("XADD", key, "NOMKSTREAM", options, fields_and_values)};
}

// XAUTOCLAIM: Transfers to a consumer the pending entries that have been idle for a given time.
inline Command<ClaimedEntries> XAutoClaim(Text key, Text group, Text consumer,
                                          std::chrono::milliseconds min_idle, Text start = "0",
                                          int64_t count = 100) {
  return {Words("XAUTOCLAIM", key, group, consumer, min_idle, start, "COUNT", count)};
}

// XAUTOCLAIM: Transfers to a consumer the pending entries that have been idle for a given time.
// Returns only the IDs, and does not count a delivery.
inline Command<ClaimedIds> XAutoClaimJustId(Text key, Text group, Text consumer,
                                            std::chrono::milliseconds min_idle, Text start = "0",
                                            int64_t count = 100) {
  return {Words("XAUTOCLAIM", key, group, consumer, min_idle, start, "COUNT", count, "JUSTID")};
}

// XCLAIM: Transfers the given pending entries to a consumer.
inline Command<std::vector<StreamEntry>> XClaim(Text key, Text group, Text consumer,
                                                std::chrono::milliseconds min_idle,
                                                const Texts& ids,
                                                const XClaimOptions& options = {}) {
  return {Words("XCLAIM", key, group, consumer, min_idle, ids, options)};
}

// XCLAIM: Transfers the given pending entries to a consumer.
// Returns only the IDs, and does not count a delivery.
inline Command<std::vector<std::string>> XClaimJustId(Text key, Text group, Text consumer,
                                                      std::chrono::milliseconds min_idle,
                                                      const Texts& ids,
                                                      const XClaimOptions& options = {}) {
  return {Words("XCLAIM", key, group, consumer, min_idle, ids, options, "JUSTID")};
}

// XDEL: Removes entries from a stream.
inline Command<int64_t> XDel(Text key, const Texts& ids) { return {Words("XDEL", key, ids)}; }

// XDELEX: Removes entries from a stream, with a choice of how to treat the groups that refer to
// them.
// Returns for each ID 1 (deleted), 2 (kept for a group) or -1 (not found).
inline Command<std::vector<int64_t>> XDelEx(Text key, const Texts& ids,
                                            References references = References::kKeep) {
  return {Words("XDELEX", key, references, "IDS", detail::Counted{ids})};
}

// XGROUP CREATE: Creates a consumer group.
// The group starts after `id`. "$" stands for the last entry.
inline Command<void> XGroupCreate(Text key, Text group, Text id,
                                  const XGroupCreateOptions& options = {}) {
  return {Words("XGROUP", "CREATE", key, group, id, options)};
}

// XGROUP CREATECONSUMER: Creates a consumer in a group.
inline Command<bool> XGroupCreateConsumer(Text key, Text group, Text consumer) {
  return {Words("XGROUP", "CREATECONSUMER", key, group, consumer)};
}

// XGROUP DELCONSUMER: Removes a consumer and its pending entries from a group.
// Returns the number of entries that were pending for the consumer.
inline Command<int64_t> XGroupDelConsumer(Text key, Text group, Text consumer) {
  return {Words("XGROUP", "DELCONSUMER", key, group, consumer)};
}

// XGROUP DESTROY: Removes a consumer group.
inline Command<bool> XGroupDestroy(Text key, Text group) {
  return {Words("XGROUP", "DESTROY", key, group)};
}

// XGROUP SETID: Sets the last delivered ID of a consumer group.
inline Command<void> XGroupSetId(Text key, Text group, Text id,
                                 std::optional<int64_t> entries_read = {}) {
  return {Words("XGROUP", "SETID", key, group, id, detail::Option{"ENTRIESREAD", entries_read})};
}

// XINFO CONSUMERS: Describes the consumers of a group.
inline Command<std::vector<ConsumerInfo>> XInfoConsumers(Text key, Text group) {
  return {Words("XINFO", "CONSUMERS", key, group)};
}

// XINFO GROUPS: Describes the consumer groups of a stream.
inline Command<std::vector<GroupInfo>> XInfoGroups(Text key) {
  return {Words("XINFO", "GROUPS", key)};
}

// XINFO STREAM: Describes a stream.
inline Command<StreamInfo> XInfoStream(Text key) { return {Words("XINFO", "STREAM", key)}; }

// XLEN: Returns the number of entries in a stream.
inline Command<int64_t> XLen(Text key) { return {Words("XLEN", key)}; }

// XNACK: Releases pending entries from their consumers, so that others can claim them at once.
// Returns the number of released entries.
inline Command<int64_t> XNack(Text key, Text group, NackMode mode, const Texts& ids,
                              const XNackOptions& options = {}) {
  return {Words("XNACK", key, group, mode, "IDS", detail::Counted{ids}, options)};
}

// XPENDING: Returns a summary or a list of the pending entries of a consumer group.
// Returns a summary.
inline Command<PendingSummary> XPending(Text key, Text group) {
  return {Words("XPENDING", key, group)};
}

// XPENDING: Returns a summary or a list of the pending entries of a consumer group.
// Returns the entries in a range of IDs.
inline Command<std::vector<PendingEntry>> XPending(Text key, Text group, Text start, Text end,
                                                   int64_t count,
                                                   const XPendingOptions& options = {}) {
  return {Words("XPENDING", key, group, detail::Option{"IDLE", options.min_idle}, start, end, count,
                options.consumer)};
}

// XRANGE: Returns the entries in a range of IDs.
inline Command<std::vector<StreamEntry>> XRange(Text key, Text start = "-", Text end = "+",
                                                std::optional<int64_t> count = {}) {
  return {Words("XRANGE", key, start, end, detail::Option{"COUNT", count})};
}

// XREAD: Returns the entries after the given IDs from one or more streams. With BLOCK, waits for
// new entries.
// Returns the entries after each ID. "$" stands for the last entry, and "+" reads that entry.
inline Command<std::vector<StreamEntries>> XRead(const TextPairs& keys_and_ids,
                                                 const XReadOptions& options = {}) {
  return {Words("XREAD", options, "STREAMS", detail::Unzipped{keys_and_ids})};
}

// XREADGROUP: Returns new entries, or its own pending entries, to a consumer in a group. With
// BLOCK, waits for new entries.
// The ID ">" reads new entries. Any other ID reads the consumer's pending entries after it.
inline Command<std::vector<StreamEntries>> XReadGroup(Text group, Text consumer,
                                                      const TextPairs& keys_and_ids,
                                                      const XReadGroupOptions& options = {}) {
  return {Words("XREADGROUP", "GROUP", group, consumer, options, "STREAMS",
                detail::Unzipped{keys_and_ids})};
}

// XREADGROUP: Returns new entries, or its own pending entries, to a consumer in a group. With
// BLOCK, waits for new entries.
// Claims the idle pending entries before it reads new ones. Each ID must be ">".
inline Command<std::vector<DeliveredEntries>> XReadGroupClaim(
    Text group, Text consumer, std::chrono::milliseconds min_idle, const TextPairs& keys_and_ids,
    const XReadGroupOptions& options = {}) {
  return {Words("XREADGROUP", "GROUP", group, consumer, options, "CLAIM", min_idle, "STREAMS",
                detail::Unzipped{keys_and_ids})};
}

// XREVRANGE: Returns the entries in a range of IDs, in reverse order.
inline Command<std::vector<StreamEntry>> XRevRange(Text key, Text end = "+", Text start = "-",
                                                   std::optional<int64_t> count = {}) {
  return {Words("XREVRANGE", key, end, start, detail::Option{"COUNT", count})};
}

// XSETID: Sets the last ID and the counters of a stream. It is used in rewritten logs.
inline Command<void> XSetId(Text key, Text last_id, const XSetIdOptions& options = {}) {
  return {Words("XSETID", key, last_id, options)};
}

// XTRIM: Removes the oldest entries of a stream.
// Returns the number of deleted entries.
inline Command<int64_t> XTrim(Text key, const Trim& trim) { return {Words("XTRIM", key, trim)}; }

// XTRIM: Removes the oldest entries of a stream.
// This form also says what happens to the entries that groups refer to.
inline Command<int64_t> XTrim(Text key, const Trim& trim, References references) {
  return {Words("XTRIM", key, trim, references)};
}

}  // namespace holdfast::cmd
