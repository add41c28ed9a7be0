// Verifies the separate strings of a checkpoint in the order of their files. In the order of their
// keys, each would cost a read of its own.
//
// The rows come first. The audit marks each row's string in its piece table, and adds up hashes of
// the numbers and lengths that the chunks must have. The chunks that a scan of the tables finds
// marked must then give the same sum. The audit needs no memory for each string, but a difference
// does not say which one is wrong.
//
// One thread owns and uses it. The database outlives it, is open only for reading, and keeps the
// marks, so it serves only one audit. Errors are those of LiveTier.
#pragma once

#include <cstdint>
#include <string>

#include "holdfast/result.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {

struct TierDatabase;

class StringAudit {
 public:
  explicit StringAudit(TierDatabase& database) : database_(database) {}

  // Returns false if the caller has to verify the value, for example because it is no separate
  // string, or because an earlier row has named it too.
  bool Expect(const ColdHeader& header);
  // Reads all data blocks of one piece table.
  Status Scan(const std::string& path);

  bool expects_strings() const { return expected_chunks_ > 0; }
  // Ask this after all piece tables have been scanned.
  bool found_all() const {
    return found_chunks_ == expected_chunks_ && found_sum_ == expected_sum_;
  }

 private:
  TierDatabase& database_;
  uint64_t expected_chunks_ = 0;
  uint64_t expected_sum_ = 0;
  uint64_t found_chunks_ = 0;
  uint64_t found_sum_ = 0;
};

}  // namespace holdfast::snapshot
