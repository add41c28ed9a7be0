// Iterates over the keys of a database, or over a hash, a set or a sorted set:
//
//   auto keys = holdfast::cmd::Scan(*session, {.match = "user:*"});
//   for (const std::string& key : keys) Use(key);
//   if (!keys.status()) Fail(keys.status().error());
//
// The guarantees are those of SCAN: an item that exists during the whole iteration is returned, but
// it may be returned more than once. An error ends the iteration, and status() then reports it. The
// session must outlive the range and belongs to the same thread. The loop may run commands on it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

#include "holdfast/command.h"
#include "holdfast/commands/hashes.h"
#include "holdfast/commands/keys.h"
#include "holdfast/commands/sets.h"
#include "holdfast/commands/sorted_sets.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace holdfast::cmd {

// An input range that fetches one page at a time. A second loop continues at the item at which the
// first one stopped.
template <typename T>
class [[nodiscard]] ScanRange {
 public:
  using PageCommand = std::function<Command<Page<T>>(uint64_t cursor)>;

  class Iterator {
   public:
    using value_type = T;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(ScanRange& range) : range_(&range) {}
    T& operator*() const { return range_->page_.items[range_->index_]; }
    T* operator->() const { return &**this; }
    Iterator& operator++() {
      ++range_->index_;
      range_->Fill();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !range_->HasItem(); }

   private:
    ScanRange* range_;
  };

  ScanRange(DbSession& session, PageCommand page_command)
      : session_(&session), page_command_(std::move(page_command)) {}

  Iterator begin() {
    Fill();
    return Iterator(*this);
  }
  std::default_sentinel_t end() const { return {}; }

  // Holds the error that ended the iteration early, if there was one.
  const Status& status() const { return status_; }

 private:
  bool HasItem() const { return index_ < page_.items.size(); }
  // A page may be empty although more pages follow.
  void Fill() {
    while (!HasItem() && !finished_) {
      Result<Page<T>> next = session_->Run(page_command_(page_.cursor));
      if (!next) {
        status_ = std::unexpected(std::move(next).error());
        finished_ = true;
        return;
      }
      page_ = *std::move(next);
      index_ = 0;
      finished_ = page_.cursor == 0;
    }
  }

  DbSession* session_;
  PageCommand page_command_;
  Page<T> page_;
  size_t index_ = 0;
  bool finished_ = false;
  Status status_;
};

// The keys of the selected database.
inline ScanRange<std::string> Scan(DbSession& session, const ScanOptions& options = {}) {
  return {session, [options](uint64_t cursor) { return Scan(cursor, options); }};
}

// The fields of a hash with their values.
inline ScanRange<std::pair<std::string, std::string>> HScan(DbSession& session, Text key,
                                                            const MatchOptions& options = {}) {
  return {session, [name = std::string(key.bytes()), options](uint64_t cursor) {
            return HScan(name, cursor, options);
          }};
}

// The members of a set.
inline ScanRange<std::string> SScan(DbSession& session, Text key,
                                    const MatchOptions& options = {}) {
  return {session, [name = std::string(key.bytes()), options](uint64_t cursor) {
            return SScan(name, cursor, options);
          }};
}

// The members of a sorted set with their scores.
inline ScanRange<ScoredMember> ZScan(DbSession& session, Text key,
                                     const MatchOptions& options = {}) {
  return {session, [name = std::string(key.bytes()), options](uint64_t cursor) {
            return ZScan(name, cursor, options);
          }};
}

}  // namespace holdfast::cmd
