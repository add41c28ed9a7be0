// This header defines the structures behind the C interface's handles, for its implementation.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/c.h"
#include "holdfast/clock.h"
#include "holdfast/db.h"
#include "holdfast/logger.h"

struct hf_db {
  std::unique_ptr<holdfast::Clock> clock;    // It may be null, and outlives `db`.
  std::unique_ptr<holdfast::Logger> logger;  // may be null; outlives the next
  std::unique_ptr<holdfast::Db> db;
  std::atomic<size_t> sessions{0};
  std::atomic<size_t> listeners{0};
};

struct hf_session {
  hf_db* owner;
  std::unique_ptr<holdfast::DbSession> session;
  std::vector<std::string_view> args;
};

namespace holdfast {

// Gives the caller a copy of `text`, which hf_text_free frees. `error` may be null.
inline void SetError(char** error, const std::string& text) {
  if (error == nullptr) return;
  *error = static_cast<char*>(std::malloc(text.size() + 1));
  if (*error != nullptr) std::memcpy(*error, text.c_str(), text.size() + 1);
}

}  // namespace holdfast
