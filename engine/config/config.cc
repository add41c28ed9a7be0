#include "engine/config/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "engine/config/later_values.h"
#include "engine/config/memory_rules.h"
#include "engine/config/storage_rules.h"
#include "holdfast/check.h"
#include "holdfast/glob.h"
#include "holdfast/text.h"

namespace holdfast::config {
namespace {

// The default user's password may differ from this parameter. So its followers are called for each
// accepted Set that names it, even if the text stays, and never for one that is refused.
constexpr std::string_view kPasswordParameter = "requirepass";

constexpr uint16_t kSaveRow = RowIndex("save");
constexpr uint16_t kOutputLimitRow = RowIndex("client-output-buffer-limit");

Status Refuse(std::string message) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(message));
}

std::string SetFailed(std::string_view name, std::string_view why) {
  return fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, why);
}

// For the log.
std::string Shown(const ConfigRow& row, const Value& value) {
  const bool secret = (row.flags & kSensitive) != 0;
  return fmt::format("{} {}", row.name, secret ? "(redacted)" : ValueText(row, value));
}

// CONFIG SET's value of a parameter that takes several words: split at each single space.
std::vector<std::string> SplitAtSpaces(std::string_view value) {
  std::vector<std::string> words;
  if (value.empty()) return words;
  for (size_t at = 0;;) {
    const size_t end = value.find(' ', at);
    if (end == std::string_view::npos) {
      words.emplace_back(value.substr(at));
      return words;
    }
    words.emplace_back(value.substr(at, end - at));
    at = end + 1;
  }
}

std::vector<std::string> WordsOfSetting(const ConfigRow& row, std::string_view value) {
  if (TakesManyArguments(row.kind)) return SplitAtSpaces(value);
  return {std::string(value)};
}

void ReportLaterValues(const ConfigRow& row, std::string_view value, Logger& logger) {
  std::vector<std::string> words = WordsOfSetting(row, value);
  for (const std::string& note : ReplaceLaterValues(row, words)) {
    logger.Write(holdfast::LogLevel::kWarning,
                 fmt::format("this value is accepted but has no effect: '{}'", note));
  }
}

}  // namespace

std::string AbsolutePath(const std::string& path) {
  std::error_code failed;
  const std::filesystem::path absolute = std::filesystem::absolute(path, failed);
  if (failed) return path;  // the directory that the process is in is gone
  std::string normal = absolute.lexically_normal().string();
  if (normal.size() > 1 && normal.ends_with('/')) normal.pop_back();
  return normal;
}

Subscription::~Subscription() {
  if (config_ != nullptr) config_->Unsubscribe(id_);
}

Config::Config() {
  for (size_t i = 0; i < kRowCount; ++i) {
    Store(i, DefaultValue(kRows[i]));
    default_scalars_[i] = kRows[i].default_scalar;
  }
}

void Config::SetDefault(ScalarKey key, int64_t value) {
  const std::lock_guard turn(set_mutex_);
  default_scalars_[key.index] = value;
  if (!set_[key.index]) Store(key.index, Value{value, {}});
  DeriveDefaults();
}

// These defaults follow other parameters. Followers learn of a change, but no listener is asked.
void Config::DeriveDefaults() {
  const auto derive = [this](ScalarKey key, int64_t value) {
    default_scalars_[key.index] = value;
    if (!set_[key.index]) Store(key.index, Value{value, {}});
  };
  derive("save-writes-rdb", Integer("redis-compatible"));
  derive("max-disk-policy", static_cast<int64_t>(DefaultDiskPolicy(*this)));
  derive("maxmemory", static_cast<int64_t>(DefaultMaxmemory(*this)));
  derive("cold-collection-limit", static_cast<int64_t>(DefaultCollectionLimit(*this)));
}

void Config::TrySetProcessMemory(const ProcessMemory& memory) {
  const std::unique_lock turn(set_mutex_, std::try_to_lock);
  if (!turn) return;
  {
    const std::lock_guard lock(text_mutex_);
    process_memory_ = memory;
  }
  DeriveDefaults();
  // The request budget follows the memory even if the limit stays the same.
  constexpr uint16_t kLimitRow = RowIndex("maxmemory");
  const Change changes[] = {{{kLimitRow, kRows[kLimitRow].name}, {}, {}}};
  for (const Call& call : Concerned(changes)) {
    if (call.watch->follower) call.watch->follower(*this);
  }
}

ProcessMemory Config::process_memory() const {
  const std::lock_guard lock(text_mutex_);
  return process_memory_;
}

Value Config::DefaultAt(size_t index) const {
  HF_CHECK(index < kRowCount);
  const std::lock_guard turn(set_mutex_);
  return Value{default_scalars_[index], std::string(kRows[index].default_text)};
}

std::string Config::Text(TextKey key) const {
  const std::lock_guard lock(text_mutex_);
  return texts_[key.index];
}

std::string Config::Path(TextKey key) const { return InDirectory(Text(key)); }

std::vector<std::string> Config::Paths(TextKey key) const {
  std::vector<std::string> paths = Words(key);
  for (std::string& path : paths) path = InDirectory(std::move(path));
  return paths;
}

std::string Config::InDirectory(std::string path) const {
  if (path.empty() || path.starts_with('/')) return path;
  return fmt::format("{}/{}", Text("dir"), path);
}

std::vector<std::string> Config::Words(TextKey key) const { return ListWords(Text(key)); }

std::vector<SavePoint> Config::SavePoints() const { return ParseSavePoints(Text("save")); }

std::string Config::StoreDirectory() const {
  const std::string directory = Text("dir");
  const std::lock_guard lock(text_mutex_);
  return private_folder_.empty() ? directory : fmt::format("{}/{}", directory, private_folder_);
}

void Config::SetPrivateFolder(const std::string& name) {
  const std::lock_guard lock(text_mutex_);
  private_folder_ = name;
}

OutputBufferLimit Config::OutputLimit(ClientClass client) const {
  const size_t at = static_cast<size_t>(client) * 3;
  HF_CHECK(at + 2 < output_limits_.size());
  return OutputBufferLimit{
      output_limits_[at].load(std::memory_order_relaxed),
      output_limits_[at + 1].load(std::memory_order_relaxed),
      static_cast<int64_t>(output_limits_[at + 2].load(std::memory_order_relaxed))};
}

Value Config::ValueAt(size_t index) const {
  HF_CHECK(index < kRowCount);
  if (!HoldsText(kRows[index].kind)) {
    return Value{scalars_[index].load(std::memory_order_relaxed), {}};
  }
  const std::lock_guard lock(text_mutex_);
  return Value{scalars_[index].load(std::memory_order_relaxed), texts_[index]};
}

void Config::Store(size_t index, const Value& value) {
  HF_CHECK(index < kRowCount);
  scalars_[index].store(value.scalar, std::memory_order_relaxed);
  if (!HoldsText(kRows[index].kind)) return;
  if (index == kOutputLimitRow) {
    for (size_t i = 0; i < kClientClasses; ++i) {
      const auto limit = ParseOutputBufferLimit(value.text, static_cast<ClientClass>(i));
      output_limits_[3 * i].store(limit.hard_bytes, std::memory_order_relaxed);
      output_limits_[3 * i + 1].store(limit.soft_bytes, std::memory_order_relaxed);
      output_limits_[3 * i + 2].store(static_cast<uint64_t>(limit.soft_seconds),
                                      std::memory_order_relaxed);
    }
  }
  const std::lock_guard lock(text_mutex_);
  texts_[index] = value.text;
}

std::vector<std::pair<std::string, std::string>> Config::Get(
    std::span<const std::string_view> patterns) const {
  std::vector<std::pair<std::string, std::string>> found;
  const auto add = [&](std::string_view name, size_t index) {
    const bool known = std::ranges::any_of(
        found, [&](const auto& pair) { return EqualIgnoringCase(pair.first, name); });
    if (!known) found.emplace_back(name, ValueText(kRows[index], ValueAt(index)));
  };
  for (const std::string_view pattern : patterns) {
    if (!HasGlobCharacter(pattern)) {
      if (const auto row = FindRow(pattern)) add(pattern, row->index);
      continue;
    }
    for (size_t i = 0; i < kRowCount; ++i) {
      if ((kRows[i].flags & kHidden) != 0) continue;
      for (const std::string_view name : {kRows[i].name, kRows[i].alias}) {
        if (!name.empty() && GlobMatch(pattern, name, GlobCase::kIgnore)) add(name, i);
      }
    }
  }
  return found;
}

bool Config::IsSensitive(std::string_view name) {
  const auto row = FindRow(name);
  return row && (kRows[row->index].flags & kSensitive) != 0;
}

// What can be said before any value is looked at; the first that is wrong is named.
Status Config::Check(std::span<const Setting> settings, SetContext context,
                     std::vector<RowMatch>& rows) const {
  const auto allowed = Enum<Permission>("enable-protected-configs");
  const bool may_set_protected =
      allowed == Permission::kYes || (allowed == Permission::kLocal && context.local_client);
  for (const Setting& setting : settings) {
    const auto row = FindRow(setting.name);
    if (!row) {
      return Refuse(fmt::format("ERR Unknown option or number of arguments for CONFIG SET - '{}'",
                                setting.name.substr(0, setting.name.find('\0'))));
    }
    const uint16_t flags = kRows[row->index].flags;
    if ((flags & kProtected) != 0 && !may_set_protected) {
      return Refuse(SetFailed(setting.name, "can't set protected config"));
    }
    if ((flags & kImmutable) != 0 && !context.own_command) {
      return Refuse(SetFailed(setting.name, "can't set immutable config"));
    }
    if ((flags & kNotLoading) != 0 && context.loading) {
      return MakeError(ErrorCode::kUnavailable, "LOADING Redis is loading the dataset in memory");
    }
    const bool twice = std::ranges::any_of(
        rows, [&](const RowMatch& earlier) { return earlier.name == row->name; });
    if (twice) return Refuse(SetFailed(setting.name, "duplicate parameter"));
    rows.push_back(*row);
  }
  return {};
}

// Nothing is in place yet: no other thread sees a value of a command that is refused for its words.
Status Config::Parse(std::span<const Setting> settings, std::span<const RowMatch> rows,
                     std::vector<Change>& changes) const {
  HF_CHECK(rows.size() == settings.size());
  for (size_t i = 0; i < rows.size(); ++i) {
    const ConfigRow& row = kRows[rows[i].index];
    std::vector<std::string> words = WordsOfSetting(row, settings[i].value);
    ReplaceLaterValues(row, words);
    const auto other_name = std::ranges::find(
        changes, rows[i].index, [](const Change& change) { return change.row.index; });
    const bool again = other_name != changes.end();
    const Value before = again ? other_name->new_value : ValueAt(rows[i].index);
    const auto parsed = ParseValue(row, words, before);
    if (!parsed) return Refuse(SetFailed(rows[i].name, parsed.error()));
    if (again) {
      other_name->new_value = *parsed;
    } else if (*parsed != before || (row.flags & kFile) != 0 || row.name == kPasswordParameter) {
      changes.push_back(Change{rows[i], before, *parsed});
    }
  }
  return {};
}

Status Config::Set(std::span<const Setting> settings, SetContext context) {
  const std::lock_guard turn(set_mutex_);
  std::vector<RowMatch> rows;
  HF_TRY_STATUS(Check(settings, context, rows));
  std::vector<Change> changes;
  HF_TRY_STATUS(Parse(settings, rows, changes));
  HF_TRY_STATUS(Apply(rows, changes));
  ReportInert(changes);
  for (size_t i = 0; i < rows.size() && logger_ != nullptr; ++i)
    ReportLaterValues(kRows[rows[i].index], settings[i].value, *logger_);
  return {};
}

void Config::ReportTo(Logger& logger) {
  const std::lock_guard turn(set_mutex_);
  logger_ = &logger;
}

// The client hears OK, as from redis-server: who relies on the setting has to learn of it.
void Config::ReportInert(std::span<const Change> changes) const {
  if (logger_ == nullptr) return;
  for (const Change& change : changes) {
    const ConfigRow& row = kRows[change.row.index];
    const Value standard{default_scalars_[change.row.index], std::string(row.default_text)};
    if ((row.flags & kInert) == 0 || change.new_value == standard) continue;
    logger_->Write(holdfast::LogLevel::kWarning,
                   fmt::format("this parameter is accepted but has no effect: '{}'",
                               Shown(row, change.new_value)));
  }
}

// Each who watches a changed row, once, in the order of the settings: redis-server applies them so.
std::vector<Config::Call> Config::Concerned(std::span<const Change> changes) const {
  std::vector<Call> calls;
  for (const Change& change : changes) {
    for (const Watch& watch : watches_) {
      if (std::ranges::find(watch.rows, change.row.index) != watch.rows.end() &&
          std::ranges::find(calls, &watch, &Call::watch) == calls.end())
        calls.push_back({&watch, change.row.name});
    }
  }
  return calls;
}

Status Config::Apply(std::span<const RowMatch> rows, std::span<const Change> changes) {
  for (const Change& change : changes) Store(change.row.index, change.new_value);
  Status agreed = Ask(changes);
  // The meaning of a parameter also changes when it is first set, and when its default does.
  std::vector<Change> followed(changes.begin(), changes.end());
  for (const RowMatch& row : rows) {
    if (agreed && (kRows[row.index].flags & kKeptIfSet) != 0 && !set_[row.index].exchange(true))
      followed.push_back({row, {}, {}});
  }
  std::array<int64_t, kRowCount> underived{};
  std::ranges::copy(scalars_, underived.begin());
  DeriveDefaults();
  for (size_t i = 0; i < kRowCount; ++i) {
    if (scalars_[i] != underived[i])
      followed.push_back({{static_cast<uint16_t>(i), kRows[i].name}, {}, {}});
  }
  for (const Call& call : Concerned(followed)) {
    if (call.watch->follower && (agreed || call.reason != kPasswordParameter))
      call.watch->follower(*this);
  }
  return agreed;
}

// If one refuses, everything goes back as it was.
Status Config::Ask(std::span<const Change> changes) {
  std::vector<const Watch*> asked;
  for (const Call& call : Concerned(changes)) {
    if (!call.watch->listener) continue;
    asked.push_back(call.watch);
    const Status applied = call.watch->listener(*this);
    if (applied) continue;
    for (const Change& undo : changes) Store(undo.row.index, undo.old_value);
    // They took the old values before; should one refuse them now, there is nothing better to do.
    for (const Watch* undone : asked) static_cast<void>(undone->listener(*this));
    return Refuse(SetFailed(call.reason, applied.error().message));
  }
  return {};
}

std::expected<void, std::string> Config::SetAtStart(std::string_view name,
                                                    std::span<const std::string> words) {
  const std::lock_guard turn(set_mutex_);
  const auto row = FindRow(name);
  if (!row) {
    const std::string_view meant = SuggestName(name);
    return std::unexpected(
        fmt::format("unknown parameter '{}'{}", name,
                    FindRow(meant) ? fmt::format("; did you mean '{}'?", meant) : ""));
  }
  // The first `save` replaces the default, the others add to it.
  const bool append = row->index == kSaveRow && set_[row->index];
  const ConfigRow& parameter = kRows[row->index];
  std::vector<std::string> known(words.begin(), words.end());
  const std::vector<std::string> notes = ReplaceLaterValuesAtStart(parameter, known);
  auto value = ParseValue(parameter, known, ValueAt(row->index), append);
  if (!value) return std::unexpected(value.error() + MemoryAdvice(parameter, words));
  // The notes on an earlier line no longer apply.
  const std::string prefix = fmt::format("{} ", parameter.name);
  std::vector<std::string>& ignored = directives_.without_effect;
  std::erase_if(ignored, [&prefix](const std::string& note) { return note.starts_with(prefix); });
  ignored.insert(ignored.end(), notes.begin(), notes.end());
  set_[row->index] = true;
  Store(row->index, *value);
  DeriveDefaults();
  return {};
}

std::expected<void, std::string> Config::SetFromEnvironment(RowKey key,
                                                            std::span<const std::string> words) {
  HF_CHECK(EnvironmentValueAt(key.index) == nullptr);
  auto set = SetAtStart(kRows[key.index].name, words);
  if (set) from_environment_.emplace_back(key.index, ValueAt(key.index));
  return set;
}

const Value* Config::EnvironmentValueAt(size_t index) const {
  const auto found = std::ranges::find(from_environment_, index, &std::pair<size_t, Value>::first);
  return found != from_environment_.end() ? &found->second : nullptr;
}

Subscription Config::OnChange(std::initializer_list<RowKey> keys, Listener listener) {
  return Add(keys, std::move(listener), {});
}

Subscription Config::AfterChange(std::initializer_list<RowKey> keys, Follower follower) {
  return Add(keys, {}, std::move(follower));
}

Subscription Config::Add(std::initializer_list<RowKey> keys, Listener listener, Follower follower) {
  const std::lock_guard turn(set_mutex_);
  std::vector<uint16_t> rows;
  for (const RowKey key : keys) rows.push_back(key.index);
  const uint64_t id = next_watch_++;
  watches_.push_back(Watch{id, std::move(rows), std::move(listener), std::move(follower)});
  return Subscription(this, id);
}

void Config::Unsubscribe(uint64_t id) {
  const std::lock_guard turn(set_mutex_);
  std::erase_if(watches_, [&](const Watch& watch) { return watch.id == id; });
}

std::vector<std::string> Config::InertSettings() const {
  std::vector<std::string> settings;
  for (size_t i = 0; i < kRowCount; ++i) {
    if ((kRows[i].flags & kInert) == 0) continue;
    const Value value = ValueAt(i);
    if (value == DefaultAt(i)) continue;
    settings.push_back(Shown(kRows[i], value));
  }
  settings.insert(settings.end(), directives_.without_effect.begin(),
                  directives_.without_effect.end());
  return settings;
}

std::string Config::ConfPath() const {
  const std::lock_guard lock(text_mutex_);
  return conf_path_;
}

void Config::SetConfPath(const std::string& path) {
  std::string absolute = AbsolutePath(path);
  const std::lock_guard lock(text_mutex_);
  conf_path_ = std::move(absolute);
}

}  // namespace holdfast::config
