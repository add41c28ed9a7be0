#include "engine/embed/exit_registration.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/embed/library_cleanup.h"
#include "engine/embed/loaded_object.h"
#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

struct ExitRegistration::Entry {
  enum class Phase { kOpen, kStoppingClients, kSaving, kClosed };

  const Steps steps;
  Phase phase = Phase::kOpen;  // The mutex of OpenStores guards it.
};

namespace {

// This is longer than a listener's default stop_timeout.
constexpr auto kExitPatience = std::chrono::seconds(5);

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): the exit handler reads it
thread_local const ExitRegistration::Entry* entry_being_closed = nullptr;

// A thread of a store calls exit() only from a callback of the program, such as its clock. The
// main thread has the name of the program, which may begin like ours.
bool IsThreadOfStore() {
  std::array<char, 16> name = {};
  return gettid() != getpid() &&
         pthread_getname_np(pthread_self(), name.data(), name.size()) == 0 &&
         std::string_view(name.data()).starts_with("hf-");
}

class OpenStores {
 public:
  using Entry = ExitRegistration::Entry;
  using Phase = Entry::Phase;

  // The object is never destroyed, because a store may be destroyed after the exit handler.
  static OpenStores& OfProcess() {
    static OpenStores& stores = *new OpenStores;
    return stores;
  }

  Status CheckNotExiting() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    return CheckNotExitingLocked();
  }
  void BeginOpening() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    ++opens_in_progress_;
  }
  void EndOpening() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    --opens_in_progress_;
    changed_.NotifyAll();
  }
  Status Add(std::shared_ptr<Entry> entry) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    HF_TRY_STATUS(CheckNotExitingLocked());
    entries_.push_back(std::move(entry));
    return {};
  }
  void Remove(const std::shared_ptr<Entry>& entry) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    while (entry->phase != Phase::kOpen && entry->phase != Phase::kClosed) changed_.Wait(mutex_);
    std::erase(entries_, entry);
  }

 private:
  OpenStores() {
    // Other libraries and the C library keep pointers to this code from now on.
    LoadedObject::OfHoldfast().KeepLoaded();
    RedirectLibraryCleanup();
    HF_CHECK(pthread_atfork(BeforeFork, AfterForkInParent, AfterForkInChild) == 0);
    HF_CHECK(std::atexit(AtExit) == 0);
  }

  static void AtExit() {
    if (!OfProcess().CloseAll()) KeepRocksDbUntilExitEnds();
  }
  // The analysis cannot follow a lock from one handler to the next.
  static void BeforeFork() HF_THREAD_ANNOTATION(no_thread_safety_analysis) {
    OfProcess().mutex_.Lock();
  }
  static void AfterForkInParent() HF_THREAD_ANNOTATION(no_thread_safety_analysis) {
    OfProcess().mutex_.Unlock();
  }
  static void AfterForkInChild() HF_THREAD_ANNOTATION(no_thread_safety_analysis) {
    OfProcess().entries_.clear();
    OfProcess().opens_in_progress_ = 0;
    OfProcess().mutex_.Unlock();
  }

  Status CheckNotExitingLocked() const HF_REQUIRES(mutex_) {
    if (!exiting_) return {};
    return MakeError(ErrorCode::kUnavailable, "the process is exiting");
  }

  // Returns false if a store stays open.
  bool CloseAll() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    exiting_ = true;
    const std::vector<std::shared_ptr<Entry>> entries = entries_;
    std::vector<std::thread> threads(entries.size());
    for (size_t i = 0; i < entries.size(); ++i) {
      if (StartThread(threads[i], [this, entry = entries[i]] { Close(*entry); }))
        entries[i]->phase = Phase::kStoppingClients;
    }
    const auto deadline = std::chrono::steady_clock::now() + kExitPatience;
    for (size_t i = 0; i < entries.size(); ++i) {
      if (AwaitClosed(*entries[i], deadline)) threads[i].join();
      if (threads[i].joinable()) threads[i].detach();
    }
    // These opens fail when they try to register, and then close their stores themselves.
    while (opens_in_progress_ > 0 && std::chrono::steady_clock::now() < deadline)
      changed_.WaitUntil(mutex_, deadline);
    return opens_in_progress_ == 0 && std::ranges::all_of(entries, [](const auto& entry) {
             return entry->phase == Phase::kClosed;
           });
  }
  // Saving takes as long as it needs, unless it may be waiting for the calling thread.
  bool AwaitClosed(const Entry& entry, std::chrono::steady_clock::time_point deadline)
      HF_REQUIRES(mutex_) {
    const bool may_need_this_thread = &entry == entry_being_closed || IsThreadOfStore();
    while (entry.phase != Phase::kOpen && entry.phase != Phase::kClosed) {
      if (entry.phase == Phase::kSaving && !may_need_this_thread) {
        changed_.Wait(mutex_);
      } else if (std::chrono::steady_clock::now() < deadline) {
        changed_.WaitUntil(mutex_, deadline);
      } else {
        break;
      }
    }
    return entry.phase == Phase::kClosed;
  }
  void Close(Entry& entry) HF_EXCLUDES(mutex_) {
    NameThisThread("exit");
    entry.steps.stop_clients();
    Advance(entry, Phase::kSaving);
    entry.steps.save();
    Advance(entry, Phase::kClosed);
  }
  void Advance(Entry& entry, Phase phase) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    entry.phase = phase;
    changed_.NotifyAll();
  }

  Mutex mutex_;
  CondVar changed_;
  std::vector<std::shared_ptr<Entry>> entries_ HF_GUARDED_BY(mutex_);
  int opens_in_progress_ HF_GUARDED_BY(mutex_) = 0;
  bool exiting_ HF_GUARDED_BY(mutex_) = false;
};

// The priority makes this run before the constructors of the program's globals, also when Holdfast
// is linked statically. Priority 101 is for objects that the exit handler needs.
[[gnu::constructor(102)]] void RegisterExitHandler() { OpenStores::OfProcess(); }

}  // namespace

ExitRegistration::Opening::Opening() { OpenStores::OfProcess().BeginOpening(); }

ExitRegistration::Opening::~Opening() { OpenStores::OfProcess().EndOpening(); }

ExitRegistration::Closing::Closing(const ExitRegistration& registration)
    : outer_(std::exchange(entry_being_closed, registration.entry_.get())) {}

ExitRegistration::Closing::~Closing() { entry_being_closed = outer_; }

ExitRegistration::~ExitRegistration() {
  if (entry_ != nullptr) OpenStores::OfProcess().Remove(entry_);
}

Status ExitRegistration::CheckNotExiting() { return OpenStores::OfProcess().CheckNotExiting(); }

Status ExitRegistration::Register(Steps steps) {
  HF_CHECK(entry_ == nullptr && steps.stop_clients && steps.save);
  entry_ = std::make_shared<Entry>(Entry{.steps = std::move(steps)});
  return OpenStores::OfProcess().Add(entry_);
}

}  // namespace holdfast
