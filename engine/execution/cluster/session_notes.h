// This class keeps an execution stage's notes on a few sessions between attempts. The stage does
// not learn when a session ends, so a note that has not been used for a minute may be dropped. One
// thread uses an object. Times are those of the monotonic clock.
#pragma once

#include <cstdint>
#include <map>

namespace holdfast {

template <typename Note>
class SessionNotes {
 public:
  // Returns the session's note, which is new and empty if it had none.
  Note& Of(uint64_t session_id, int64_t now_ms) {
    if (now_ms - swept_ms_ >= kKeptMs) {
      swept_ms_ = now_ms;
      std::erase_if(notes_,
                    [now_ms](const auto& each) { return now_ms - each.second.used_ms > kKeptMs; });
    }
    Entry& entry = notes_[session_id];
    entry.used_ms = now_ms;
    return entry.note;
  }
  bool Has(uint64_t session_id) const { return notes_.contains(session_id); }
  void Forget(uint64_t session_id) {
    if (!notes_.empty()) [[unlikely]]
      notes_.erase(session_id);
  }

 private:
  static constexpr int64_t kKeptMs = 60'000;

  struct Entry {
    Note note{};
    int64_t used_ms = 0;
  };

  std::map<uint64_t, Entry> notes_;
  int64_t swept_ms_ = 0;
};

}  // namespace holdfast
