// Runs a JSON command that only reads.
//
// The command first runs under its locks. If it turns out to read much, or if it needs a window, it
// runs again on shares of the documents, without its locks and on a thread that may block
// (engine/commands/shared/sources.h). A reading sees nothing but its Query.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "engine/commands/context.h"
#include "engine/commands/json/request.h"
#include "holdfast/result.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands::documents {

// How much of each match a command is going to read.
enum class Reads : uint8_t { kFirstRecord, kWholeValue };

class Query {
 public:
  using Documents = std::span<const memtable::CollectionView>;
  Query(Documents documents, ReplySink& reply, const Limits& limits, bool must_be_brief)
      : documents_(documents),
        reply_(reply),
        limits_(limits),
        must_be_brief_(must_be_brief),
        allowance_(must_be_brief ? Allowance::Brief() : Allowance()) {}

  ReplySink& reply() const { return reply_; }
  const Limits& limits() const { return limits_; }
  bool Exists(size_t key = 0) const { return documents_[key].size() > 0; }
  const memtable::CollectionView& document(size_t key = 0) const { return documents_[key]; }

  // If this fails and `takes_long` is true, the reading must return the error.
  Status Find(Reader& reader, const PathArgument& path, Reads reads, bool first_only,
              Matches& matches);
  bool takes_long() const { return takes_long_; }
  // Both return a success, so that a reading can end with them.
  Status ReplyNull() const;
  Status ReplyInteger(uint64_t value) const;

 private:
  const Documents documents_;
  ReplySink& reply_;
  const Limits& limits_;
  const bool must_be_brief_;
  Allowance allowance_;
  uint64_t records_ = 0;
  bool takes_long_ = false;
};

struct QueryOptions {
  bool replies_last = false;       // The reading does not fail after it has begun to reply.
  bool skips_other_types = false;  // A key of another type counts as absent.
};
void RunReading(CommandContext& ctx, const QueryOptions& options,
                const std::function<Status(Query&)>& reading);

template <typename Reading>
void RunQuery(CommandContext& ctx, const Reading& reading, const QueryOptions& options = {}) {
  RunReading(ctx, options, std::cref(reading));
}

}  // namespace holdfast::commands::documents
