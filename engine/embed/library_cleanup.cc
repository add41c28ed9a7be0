#include "engine/embed/library_cleanup.h"

#include <cxxabi.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <memory>
#include <new>
#include <optional>
#include <utility>

#include "engine/embed/loaded_object.h"

namespace holdfast {
namespace {

using CleanupFunction = void (*)(void*);

// An element of a list that has the newest cleanup first.
struct Cleanup {
  CleanupFunction function;
  void* argument;
  Cleanup* older;
};

// It has no lock, so that a forked child can use it.
struct PostponedCleanups {
  pthread_key_t of_thread = 0;  // The value of this key is a thread's list.
  // RocksDB creates one key of its own.
  std::atomic<CleanupFunction> key_destructor = nullptr;
  pthread_key_t key = 0;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): the state of the process
constinit PostponedCleanups postponed_cleanups;

void RunCleanups(void* newest) {
  std::unique_ptr<Cleanup> cleanup(static_cast<Cleanup*>(newest));
  for (; cleanup != nullptr; cleanup.reset(cleanup->older)) cleanup->function(cleanup->argument);
}

// Replaces __cxa_atexit, which atexit and the constructors of static objects call.
int IgnoreProcessCleanup(CleanupFunction /*function*/, void* /*argument*/, void* /*library*/) {
  return 0;
}

// Replaces __cxa_thread_atexit, which the constructors of thread_local objects call. The original
// takes the dynamic linker's lock. A thread of the store would wait for that lock for ever if a
// plugin opened or closed the store during dlopen or dlclose.
int AddThreadCleanup(CleanupFunction function, void* argument, void* /*library*/) {
  auto* older = static_cast<Cleanup*>(pthread_getspecific(postponed_cleanups.of_thread));
  std::unique_ptr<Cleanup> cleanup(new (std::nothrow) Cleanup{function, argument, older});
  if (cleanup == nullptr) return -1;
  return pthread_setspecific(postponed_cleanups.of_thread, cleanup.release());
}

// RocksDB uses freed memory if a thread calls it after the destructor of its key. A value that is
// set again is destroyed in the next round, after the values of the program's keys.
void DestroyInSecondRound(void* value) {
  thread_local bool is_second_round = false;
  if (std::exchange(is_second_round, true)) {
    postponed_cleanups.key_destructor.load()(value);
  } else {
    pthread_setspecific(postponed_cleanups.key, value);
  }
}

// Replaces pthread_key_create.
int CreateLateKey(pthread_key_t* key, CleanupFunction destructor) {
  CleanupFunction none = nullptr;
  if (destructor == nullptr ||
      !postponed_cleanups.key_destructor.compare_exchange_strong(none, destructor))
    return pthread_key_create(key, destructor);
  const int error = pthread_key_create(key, DestroyInSecondRound);
  if (error == 0) postponed_cleanups.key = *key;
  return error;
}

void EndProcess(int status, void* /*argument*/) {
  std::fflush(nullptr);
  _exit(status);
}

// Replaces __cxa_finalize, which destroys the static objects of a library. Their destructors stay
// registered, so exit() would run them after the last library. A newer handler runs before them.
void SkipStaticDestructors(void* library) {
  if (on_exit(EndProcess, nullptr) != 0) abi::__cxa_finalize(library);
}

}  // namespace

void KeepRocksDbUntilExitEnds() {
  if (const std::optional<LoadedObject> rocksdb = LoadedObject::LibraryWith("rocksdb_open"))
    rocksdb->Redirect("__cxa_finalize", reinterpret_cast<void*>(SkipStaticDestructors));
}

void RedirectLibraryCleanup() {
  if (const std::optional<LoadedObject> openssl = LoadedObject::LibraryWith("OPENSSL_cleanup")) {
    openssl->KeepLoaded();
    openssl->Redirect("__cxa_atexit", reinterpret_cast<void*>(IgnoreProcessCleanup));
  }
  if (const std::optional<LoadedObject> rocksdb = LoadedObject::LibraryWith("rocksdb_open")) {
    rocksdb->KeepLoaded();
    rocksdb->Redirect("__cxa_atexit", reinterpret_cast<void*>(IgnoreProcessCleanup));
    rocksdb->Redirect("pthread_key_create", reinterpret_cast<void*>(CreateLateKey));
    if (pthread_key_create(&postponed_cleanups.of_thread, RunCleanups) == 0)
      rocksdb->Redirect("__cxa_thread_atexit", reinterpret_cast<void*>(AddThreadCleanup));
  }
}

}  // namespace holdfast
