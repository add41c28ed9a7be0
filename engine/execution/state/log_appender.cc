#include "engine/execution/state/log_appender.h"

#include <string_view>
#include <vector>

#include "engine/core/change_feed.h"

namespace holdfast {

LogAppender::~LogAppender() {
  if (slot_ != nullptr) log_.writer()->ReturnSlot(*slot_);
}

void LogAppender::BorrowSlot() {
  if (slot_ != nullptr) return;
  if (aof::LogFront* writer = log_.writer()) slot_ = &writer->BorrowSlot();
}

void LogAppender::Deliver() { feed_.Deliver(); }

aof::LogPosition LogAppender::AppendAndFeed(keyspace::LockedShards& locks) {
  const bool logs = !group_.Empty() && log_.active() != nullptr;
  HF_DCHECK(!logs || slot_ != nullptr);
  const aof::LogPosition position = slot_ == nullptr ? 0 : AppendToLog(locks, logs);
  fed_ |= group_.AppendTo(feed_, position);
  group_.Clear();
  return position;
}

void LogAppender::RecordWithOriginalName(int database, const commands::CommandContext& context) {
  HF_CHECK((slot_ != nullptr || group_.for_replicas()) && !context.args.empty());
  const commands::CommandEntry& entry = context.entry;
  std::vector<std::string_view> args(context.args.begin(), context.args.end());
  args[0] = (entry.parent != nullptr ? entry.parent : &entry)->spec->name;
  group_.Record(database, args);
}

}  // namespace holdfast
