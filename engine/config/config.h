// The configuration of one store: every parameter's present value, CONFIG GET and CONFIG SET.
//
// Owned by the Db; lives as long as it does. Any thread may read: numbers are atomics (one relaxed
// load), texts are copied under a lock. Set, SetAtStart and OnChange take turns behind one mutex.
// Errors are Redis's replies, ready to be sent.
//
//   Config config;
//   auto watch = config.OnChange({"port", "bind"}, [&](const Config& now) {
//     return listeners.Listen(now.Words("bind"), now.Integer("port"));
//   });
//   auto level = config.AfterChange({"loglevel"}, [&](const Config& now) { ... });
//   const int64_t budget_bytes = config.Integer("maxmemory");
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <expected>
#include <functional>
#include <initializer_list>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/config/config_table.h"
#include "engine/config/value_text.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"

namespace holdfast::config {

class Config;

// Keeps a listener registered; destroying it takes the listener out and waits for a Set under way,
// so it must not be destroyed inside a listener. The Config must outlive it.
class Subscription {
 public:
  Subscription() = default;
  Subscription(Subscription&& other) noexcept
      : config_(std::exchange(other.config_, nullptr)), id_(other.id_) {}
  Subscription& operator=(Subscription&& other) noexcept {
    std::swap(config_, other.config_);
    std::swap(id_, other.id_);
    return *this;
  }
  ~Subscription();

 private:
  friend class Config;
  Subscription(Config* config, uint64_t id) : config_(config), id_(id) {}
  Config* config_ = nullptr;
  uint64_t id_ = 0;
};

struct Setting {
  std::string_view name;
  std::string_view value;
};

struct SetContext {
  bool local_client = true;  // over loopback or a unix socket; counts for enable-protected-configs
  bool loading = false;      // the log is being replayed
  bool own_command = false;  // not CONFIG SET, but REPLICAOF: it may set what is immutable
};

// Lines of the conf file that are no parameters. Who acts on them reads them when the store opens.
struct Directives {
  struct RenamedCommand {
    std::string name;
    std::string new_name;  // empty: it is to be gone
  };
  std::vector<RenamedCommand> renamed_commands;   // rename-command
  std::vector<std::vector<std::string>> users;    // user: the name, then rules
  std::vector<std::vector<std::string>> modules;  // loadmodule: the path, then arguments
  std::vector<std::string> without_effect;        // names of parameters that came after Redis 7.2
  std::vector<std::string> user_places;           // where each of `users` stands: "redis.conf:12"
};

// What a store knows about the memory of its process. See memory_rules.h.
struct ProcessMemory {
  uint64_t available_bytes = 0;  // The cgroup's limit, or else the machine's size. 0 means unknown.
  bool has_cgroup_limit = false;
  uint32_t embedded_stores = 0;  // So many stores share the memory. It is 0 in a server.

  bool operator==(const ProcessMemory&) const = default;
};

// As seen from the directory that the process is in, without . and ..
std::string AbsolutePath(const std::string& path);

class Config {
 public:
  // Called after values changed, with the new ones in place, by the thread inside Set: when it
  // returns they are applied. An error (its message is shown to the client) makes Set restore the
  // old values and call the listener again. Must not call Set or OnChange.
  using Listener = std::function<Status(const Config&)>;
  // Called when nobody can refuse any more: what cannot be taken back (keys that are evicted) must
  // not begin before. After a refusal it is called as well, with the old values in place.
  using Follower = std::function<void(const Config&)>;

  // All parameters have their defaults.
  Config();

  int64_t Integer(ScalarKey key) const {
    return scalars_[key.index].load(std::memory_order_relaxed);
  }
  bool Bool(ScalarKey key) const { return Integer(key) != 0; }
  template <typename E>
  E Enum(ScalarKey key) const {
    return static_cast<E>(Integer(key));
  }
  std::string Text(TextKey key) const;
  // Of a file beside the data: what is relative is so to `dir`, as in Redis, whose process goes
  // there. Empty stays empty.
  std::string Path(TextKey key) const;
  std::vector<std::string> Paths(TextKey key) const;
  std::vector<std::string> Words(TextKey key) const;
  std::vector<SavePoint> SavePoints() const;
  // The directory of the store's own files. It is `dir`, or a private folder in it.
  std::string StoreDirectory() const;
  void SetPrivateFolder(const std::string& name);
  // Lock-free. The three numbers are read one by one: beside a Set they may mix old and new.
  OutputBufferLimit OutputLimit(ClientClass client) const;

  // CONFIG GET: (name, value) pairs. A name without glob characters is echoed as it was typed; each
  // name comes once, in the first case it was asked in.
  std::vector<std::pair<std::string, std::string>> Get(
      std::span<const std::string_view> patterns) const;
  // CONFIG SET: all or nothing. The error's message is the whole reply ("ERR CONFIG SET failed...",
  // or "LOADING ...").
  Status Set(std::span<const Setting> settings, SetContext context = {});
  // Whether SLOWLOG, MONITOR and logs must hide this parameter's value.
  static bool IsSensitive(std::string_view name);

  // A conf line, an option of the command line or of an embedder, before the Db opens: immutable
  // parameters may be set, no listener is called. The error is the reason alone.
  std::expected<void, std::string> SetAtStart(std::string_view name,
                                              std::span<const std::string> words);
  // SetAtStart for a value that the process's environment supplies. CONFIG REWRITE does not save
  // such a value, because the next start may get another one.
  std::expected<void, std::string> SetFromEnvironment(RowKey key,
                                                      std::span<const std::string> words);
  // The value that SetFromEnvironment gave the parameter, or null. Set does not change it.
  const Value* EnvironmentValueAt(size_t index) const;
  // Whether SetAtStart gave the parameter a value, or Set if it is kKeptIfSet. It takes no lock.
  bool IsSet(RowKey key) const { return IsSetAt(key.index); }
  bool IsSetAt(size_t index) const { return set_[index].load(std::memory_order_relaxed); }
  // Whether the parameter is set or has left its default. It takes no lock.
  bool IsChosen(ScalarKey key) const {
    return IsSetAt(key.index) || Integer(key) != default_scalars_[key.index];
  }
  // Before the Db opens: what it is in this store if nothing sets it.
  void SetDefault(ScalarKey key, int64_t value);
  Value DefaultAt(size_t index) const;
  // Defaults are derived from it, and followers learn of their changes. The call has no effect
  // while another thread is inside Set, which may be waiting for the caller.
  void TrySetProcessMemory(const ProcessMemory& memory);
  ProcessMemory process_memory() const;
  // Who is registered is called for changes of any of `keys`, once per Set.
  [[nodiscard]] Subscription OnChange(std::initializer_list<RowKey> keys, Listener listener);
  [[nodiscard]] Subscription AfterChange(std::initializer_list<RowKey> keys, Follower follower);

  // Before the Db opens; nothing changes them later.
  Directives& directives() { return directives_; }
  const Directives& directives() const { return directives_; }

  // Where Set tells of values that have no effect. The logger outlives the Config's use.
  void ReportTo(Logger& logger);
  // "name value" of parameters that are set but that nothing reads yet; start-up logs them.
  std::vector<std::string> InertSettings() const;

  Value ValueAt(size_t index) const;
  // The conf file, for CONFIG REWRITE and INFO; empty if there is none.
  std::string ConfPath() const;
  void SetConfPath(const std::string& path);  // made absolute

 private:
  friend class Subscription;
  struct Watch {
    uint64_t id;
    std::vector<uint16_t> rows;
    Listener listener;  // either this
    Follower follower;  // or this
  };
  struct Change {
    RowMatch row;
    Value old_value;
    Value new_value;
  };
  struct Call {
    const Watch* watch;
    std::string_view reason;  // the changed parameter, under the name that was used
  };

  std::string InDirectory(std::string path) const;
  Status Check(std::span<const Setting> settings, SetContext context,
               std::vector<RowMatch>& rows) const;
  Status Parse(std::span<const Setting> settings, std::span<const RowMatch> rows,
               std::vector<Change>& changes) const;
  void Store(size_t index, const Value& value);
  void DeriveDefaults();
  Status Apply(std::span<const RowMatch> rows, std::span<const Change> changes);
  Status Ask(std::span<const Change> changes);
  std::vector<Call> Concerned(std::span<const Change> changes) const;
  void ReportInert(std::span<const Change> changes) const;
  Subscription Add(std::initializer_list<RowKey> keys, Listener listener, Follower follower);
  void Unsubscribe(uint64_t id);

  std::array<std::atomic<int64_t>, kRowCount> scalars_;
  std::array<std::atomic<uint64_t>, 3 * kClientClasses> output_limits_;
  std::array<std::atomic<bool>, kRowCount> set_{};
  mutable std::mutex text_mutex_;  // guards texts_, conf_path_, private_folder_
  std::array<std::string, kRowCount> texts_;
  std::string conf_path_;
  std::string private_folder_;
  ProcessMemory process_memory_;  // text_mutex_ guards it too.
  mutable std::mutex set_mutex_;  // guards the rest; taken before text_mutex_
  std::array<std::atomic<int64_t>, kRowCount> default_scalars_;
  std::vector<Watch> watches_;
  uint64_t next_watch_ = 1;
  Logger* logger_ = nullptr;
  Directives directives_;
  std::vector<std::pair<size_t, Value>> from_environment_;  // It is constant once the Db opens.
};

}  // namespace holdfast::config
