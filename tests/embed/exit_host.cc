// A program that uses and closes a store at an awkward moment of its life. exit_test.py runs it and
// describes its arguments, which are environment variables so that constructors can read them.
// Compiled with HF_THROUGH_DLOPEN, it is not linked to Holdfast. Linked as a shared object, it is a
// plugin that such a program loads.
#include <dlfcn.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <initializer_list>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "holdfast/c.h"
#include "holdfast/c_cluster.h"
#include "holdfast/c_listen.h"

namespace {

constexpr int kKeys = 300;

const char* Argument(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets one
  return value != nullptr ? value : "";
}

bool Is(std::string_view mode) { return mode == Argument("MODE"); }

void Require(bool condition, std::string_view what) {
  if (condition) return;
  std::fprintf(stderr, "failed: %s\n", std::string(what).c_str());
  _exit(1);
}

[[noreturn]] void Exit() { std::exit(0); }  // NOLINT(concurrency-mt-unsafe): it is under test

#ifdef HF_THROUGH_DLOPEN
void* library = nullptr;
#define HF_CALL(name) reinterpret_cast<decltype(&(name))>(dlsym(library, #name))
#else
#define HF_CALL(name) name
#endif

// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): globals are under test
hf_db* db = nullptr;
hf_session* session = nullptr;
hf_listener* listener = nullptr;
std::atomic<bool> callbacks_are_gone = false;
thread_local bool logger_exits = false;
std::atomic<bool> logger_blocks = false;
std::atomic<bool> logger_is_blocked = false;
thread_local bool logger_is_slow = false;

// Returns the text of the reply, with a minus sign before an error.
std::string Run(hf_session* on, std::initializer_list<std::string_view> words) {
  std::vector<const char*> args;
  std::vector<size_t> lengths;
  for (const std::string_view word : words) {
    args.push_back(word.data());  // NOLINT(bugprone-suspicious-stringview-data-usage)
    lengths.push_back(word.size());
  }
  hf_reply* reply = HF_CALL(hf_execute)(on, args.data(), lengths.data(), args.size());
  size_t size = 0;
  const char* bytes = HF_CALL(hf_reply_text)(reply, &size);
  std::string text = HF_CALL(hf_reply_type_of)(reply) == HF_REPLY_ERROR ? "-" : "";
  if (size != 0) text.append(bytes, size);
  HF_CALL(hf_reply_free)(reply);
  return text;
}

void Expect(std::initializer_list<std::string_view> words, std::string_view beginning) {
  const std::string reply = Run(session, words);
  Require(reply.starts_with(beginning), std::string(*words.begin()) + " returned " + reply);
}

std::string Key(int number) { return "key:" + std::to_string(number); }
std::string Value(int number) { return std::to_string(number) + std::string(1000, 'x'); }

// A message may be on its way when the program's destructors end, so only those of closing count.
void Log(void*, int, const char*) {
  std::array<char, 16> thread = {};
  pthread_getname_np(pthread_self(), thread.data(), thread.size());
  Require(std::string_view(thread.data()) != "hf-exit", "closing at exit does not log");
  if (logger_exits) Exit();
  if (std::exchange(logger_is_slow, false)) {
    logger_is_blocked = true;
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
    logger_is_blocked = false;
  }
  if (!logger_blocks || gettid() == getpid()) return;
  logger_is_blocked = true;
  for (;;) pause();
}

hf_db* TryOpen(char** error) {
  const char* settings[] = {
      "appendonly",      Argument("APPENDONLY"), "appendfsync",          "no",
      "eviction-action", Argument("ACTION"),     "enable-debug-command", "yes"};
  if (*Argument("PEER_PORT") == '\0')
    return HF_CALL(hf_open_with_log)(Argument("DIRECTORY"), settings, 4, Log, nullptr, error);
  const std::string files = std::string(Argument("DIRECTORY")) + "/certificates";
  if (HF_CALL(hf_cluster_make_certificates)(files.c_str(), 1, error) != 0) return nullptr;
  const std::string certificate = files + "/node-1.crt";
  const std::string key = files + "/node-1.key";
  const std::string authority = files + "/ca.crt";
  hf_cluster_options node = {};
  node.certificate_file = certificate.c_str();
  node.key_file = key.c_str();
  node.ca_file = authority.c_str();
  node.size = sizeof(node);
  node.peer_port = std::stoi(Argument("PEER_PORT"));
  node.found = 1;
  node.log = Log;
  node.on_follower = [](void*) { Require(!callbacks_are_gone, "no callback after the globals"); };
  return HF_CALL(hf_cluster_open)(Argument("DIRECTORY"), settings + 4, 2, &node, error);
}

void Open() {
  char* error = nullptr;
  db = TryOpen(&error);
  Require(db != nullptr, error != nullptr ? error : "");
  session = HF_CALL(hf_session_new)(db);
  if (*Argument("LISTEN") == '\0') return;
  hf_listen_options options = {};
  options.size = sizeof(options);
  options.on_shutdown = [](void*) { Exit(); };
  listener = HF_CALL(hf_listen)(db, &options, &error);
  Require(listener != nullptr, error != nullptr ? error : "");
}

// The connection stays open.
void SendToListener(std::string_view request, std::string_view reply) {
  const int socket = HF_CALL(hf_listener_connect)(listener, nullptr);
  Require(write(socket, request.data(), request.size()) == std::ssize(request), "write");
  std::string received(reply.size(), ' ');
  Require(read(socket, received.data(), received.size()) >= 0 && received == reply, request);
}

void Spill() {
  if (std::string_view(Argument("ACTION")) == "spill") Expect({"DEBUG", "SPILL"}, "");
}

void ReadAll() {
  for (int i = 0; i < kKeys; ++i) Expect({"GET", Key(i)}, Value(i));
}

// A script needs OpenSSL for its digest, and a cold key needs RocksDB.
void Fill() {
  Open();
  for (int i = 0; i < kKeys; ++i) Expect({"SET", Key(i), Value(i)}, "OK");
  Spill();
  ReadAll();
  Spill();
  Expect({"EVAL", "return redis.sha1hex('')", "0"}, "da39a3ee");
  Expect({"SET", "last", "early"}, "OK");
  if (listener != nullptr) SendToListener("PING\r\nBLPOP none 0\r\n", "+PONG\r\n");
}

void Close() {
  HF_CALL(hf_listener_free)(std::exchange(listener, nullptr));
  HF_CALL(hf_session_free)(session);
  Require(HF_CALL(hf_close)(db, nullptr) == 0, "hf_close");
}

void UseAndClose() {
  ReadAll();
  Expect({"EVAL", "return redis.sha1hex('a')", "0"}, "86f7e437");
  Expect({"SET", "last", "late"}, "OK");
  if (listener != nullptr) SendToListener("PING\r\n", "+PONG\r\n");
  Close();
}

void FillAndClose() {
  Fill();
  UseAndClose();
}

// Holdfast's own exit handler has run before this one.
[[maybe_unused]] void FindClosed() {
  Expect({"GET", Key(0)}, "-CLOSED");
  Close();
  char* error = nullptr;
  Require(TryOpen(&error) == nullptr && std::strstr(error, "exiting") != nullptr, "no late open");
  HF_CALL(hf_text_free)(error);
}

struct Finally {
  ~Finally() {
    if (action != nullptr) action();
  }
  void (*action)() = nullptr;
};

struct Global {
  Global() {
#ifndef HF_THROUGH_DLOPEN
    if (!Is("static_constructor")) return;
    Fill();
    finally.action = UseAndClose;
#endif
  }
  Finally finally;
} global;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void KeepBusy() {
  global.finally.action = [] { callbacks_are_gone = true; };
  std::atomic<int> started = 0;
  for (const char* command : {"BGSAVE", "BGREWRITEAOF"}) {
    std::thread([command, &started] {
      hf_session* own = HF_CALL(hf_session_new)(db);
      ++started;
      for (int i = 0; !Run(own, {"GET", Key(i % kKeys)}).starts_with("-CLOSED"); ++i) {
        Run(own, {"SET", "busy", Value(i)});
        Run(own, {"EVAL", "return " + std::to_string(i), "0"});
        if (i % 20 == 0) Run(own, {command});
      }
      pause();
    }).detach();
  }
  while (started < 2) std::this_thread::yield();
  ReadAll();
}

// exit() flushes this stream after all of its handlers. The store's threads get time to run then.
void DelayEndOfExit() {
  const auto write = [](void*, const char*, size_t size) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1200));
    return static_cast<ssize_t>(size);
  };
  FILE* stream = fopencookie(nullptr, "w", {.read = {}, .write = write, .seek = {}, .close = {}});
  Require(stream != nullptr && std::fputc('x', stream) != EOF, "fopencookie");
}

void ExitInCommand() {
  Fill();
  DelayEndOfExit();
  logger_exits = true;
  Run(session, {"EVAL", "redis.log(3, 'x')", "0"});
  Require(false, "the logger ends the process");
}

// A logger blocks like this if it needs a lock that the exiting thread holds.
void BlockLogger() {
  Fill();
  logger_blocks = true;
  Expect({"BGSAVE"}, "Background");
  while (!logger_is_blocked) std::this_thread::yield();
}

// The closing thread gets the signal when it writes to a file.
void ExitWhileClosing() {
  Fill();
  std::signal(SIGXFSZ, [](int) { Exit(); });
  const rlimit no_writes = {};
  Require(setrlimit(RLIMIT_FSIZE, &no_writes) == 0, "setrlimit");
  Close();
  Require(false, "a signal interrupts closing");
}

// A daemon may do this: it reads a store, forks, and then opens the store again.
void FillInChild() {
  Open();
  Close();
  const pid_t child = fork();
  int status = 0;
  if (child == 0) Fill();
  if (child != 0) Require(waitpid(child, &status, 0) == child && status == 0, "the child succeeds");
}

// The logger delays the other thread inside its open, while this thread goes on to exit.
void ExitWhileOpening() {
  Fill();
  Close();
  static std::atomic<bool> open_has_returned = false;
  std::thread([] {
    logger_is_slow = true;
    db = TryOpen(nullptr);
    Require(!logger_is_slow, "opening logs a message");
    open_has_returned = true;
  }).detach();
  while (!logger_is_blocked && !open_has_returned) std::this_thread::yield();
}

// Holdfast's own exit handler has run before this one.
[[maybe_unused]] void FindOpenEnded() { Require(!logger_is_blocked, "exit waits for an open"); }

void ForkAndExit() {
  const pid_t child = fork();
  if (child == 0) {
    alarm(30);  // A child that hangs must not outlive the test.
    Exit();
  }
  int status = 0;
  Require(waitpid(child, &status, 0) == child && status == 0, "the child exits");
}

void EndMainThread() {
  FillAndClose();
#ifndef __SANITIZE_THREAD__  // The sanitizer's own thread would keep the process alive.
  pthread_exit(nullptr);
#endif
}

void InThreadLocal() {
  thread_local Finally finally;
  finally.action = UseAndClose;
  Fill();
}

// The key is younger than RocksDB's, so its destructor runs later.
void InThreadKey() {
  Fill();
  pthread_key_t key = 0;
  Require(pthread_key_create(&key, [](void*) { UseAndClose(); }) == 0, "pthread_key_create");
  pthread_setspecific(key, &global);
}

void InFunctionStatic() {
  static Finally finally;
  finally.action = UseAndClose;
  Fill();
}

struct Mode {
  std::string_view name;
  void (*run)();
};

// clang-format off
constexpr Mode kModes[] = {
    {"global", [] { Fill(); global.finally.action = UseAndClose; }},
    {"static_constructor", [] {}},
    {"function_static", InFunctionStatic},
    {"atexit_before_open", [] { std::atexit(UseAndClose); Fill(); }},
    {"atexit_after_open", [] { Fill(); std::atexit(UseAndClose); }},
    {"opened_during_exit", [] { global.finally.action = FillAndClose; }},
    {"reopened_during_exit",
     [] { Fill(); Close(); global.finally.action = [] { Open(); UseAndClose(); }; }},
    {"main_thread_local", InThreadLocal},
    {"other_thread_local", [] { std::thread(InThreadLocal).join(); }},
    {"thread_key", [] { std::thread(InThreadKey).join(); }},
    {"exit_in_other_thread",
     [] { Fill(); global.finally.action = UseAndClose; std::thread(Exit).join(); }},
    {"left_open", [] { Fill(); KeepBusy(); }},
    {"exit_in_command", ExitInCommand},
    {"exit_on_shutdown", [] { Fill(); SendToListener("SHUTDOWN\r\n", ""); pause(); }},
    {"blocked_logger", BlockLogger},
    {"exit_while_closing", ExitWhileClosing},
    {"left_open_in_child", FillInChild},
    {"exit_while_opening", ExitWhileOpening},
    {"fork_in_atexit", [] { std::atexit(ForkAndExit); Fill(); }},
    {"pthread_exit", EndMainThread},
    {"only_fill", Fill},
    {"check_only", [] { Open(); ReadAll(); Expect({"GET", "last"}, Argument("LAST")); Close(); }},
    {"atexit_before_dlopen", Fill},
};
// clang-format on

}  // namespace

int main() {
#ifdef HF_THROUGH_DLOPEN
  if (Is("atexit_before_dlopen")) std::atexit(FindClosed);
  if (Is("exit_while_opening")) std::atexit(FindOpenEnded);
  library = dlopen(Argument("LIBRARY"), RTLD_NOW);
  Require(library != nullptr, "dlopen");
  if (*Argument("SECOND_LIBRARY") != '\0')
    Require(dlopen(Argument("SECOND_LIBRARY"), RTLD_NOW) != nullptr, "second dlopen");
#endif
  for (const Mode& mode : kModes) {
    if (!Is(mode.name)) continue;
    mode.run();
#ifdef HF_THROUGH_DLOPEN
    if (*Argument("DLCLOSE") == '\0') return 0;
    Require(dlclose(library) == 0, "dlclose");
    // The plugin's destructors must have run by now.
    if (Is("static_constructor")) _exit(0);
#endif
    return 0;
  }
  return 2;
}
