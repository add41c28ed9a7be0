// MODULE and Db::LoadModule: commands in shared objects (tests/modules, holdfast/module.h).
#include <dlfcn.h>
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

#include "engine/commands/scripts.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/shop.h"

namespace holdfast::commands {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string ModuleFolder() {
  const char* build = std::getenv("HOLDFAST_BUILD");
  const std::filesystem::path folder = build != nullptr ? build : std::filesystem::current_path();
  return folder / "tests/modules";
}
std::string Shop() { return ModuleFolder() + "/shop.so"; }
std::string LuaShop() {
  const char* source = std::getenv("HOLDFAST_SOURCE");
  const std::filesystem::path folder = source != nullptr ? source : std::filesystem::current_path();
  return folder / "tests/modules/shop.lua";
}

// The reply of MODULE LIST. `loaded` is empty, or ends with a comma and a space.
std::string ModuleListWith(const std::string& loaded = {}) {
  return "[" + loaded +
         R"({"name": "ReJSON", "ver": 80800, "path": "", "args": []}, )"
         R"({"name": "bf", "ver": 80800, "path": "", "args": []}])";
}

constexpr std::string_view kFailed =
    "ERR Error loading the extension. Please check the server logs.";

class ModulesTest : public CommandTest {
 protected:
  ModulesTest()
      : CommandTest({{"enable-module-command", "local"}, {"module-directory", ModuleFolder()}}) {}

  std::string ErrorOf(const std::string& path, const std::vector<std::string>& args = {}) {
    const Status loaded = db().LoadModule(path, args);
    return loaded ? "" : loaded.error().message;
  }
};

TEST_F(ModulesTest, CommandsInCDoWhatThoseOfAProgramDo) {
  const std::string count = Run("COMMAND COUNT");
  ASSERT_EQ(ErrorOf(Shop()), "");
  for (const auto& [line, reply] : kShopExchanges) EXPECT_EQ(Run(line), reply) << line;
  EXPECT_EQ(Run("COMMAND DOCS shop.reserve"),
            "{\"shop.reserve\": {\"summary\": \"Moves some of the stock into a basket.\", "
            "\"group\": \"module\", \"module\": \"shop\"}}");
  EXPECT_EQ(Run("COMMAND LIST FILTERBY MODULE shop"),
            "[\"shop.reserve\", \"shop.total\", \"shop.cheat\", \"shop.show\", \"shelf\", "
            "\"shelf|clear\", \"shelf|size\"]");
  EXPECT_THAT(Run("INFO modules"), HasSubstr("module:name=shop,ver=3,api=1,"));
  EXPECT_THAT(Run("HELLO"), HasSubstr("\"modules\": [{\"name\": \"shop\", \"ver\": 3,"));
  ASSERT_TRUE(db().UnloadModule("shop"));
  EXPECT_EQ(Run("COMMAND COUNT"), count);
  EXPECT_THAT(Run("shop.show"), HasSubstr("ERR unknown command"));
  EXPECT_EQ(db().UnloadModule("shop").error().code, ErrorCode::kNotFound);
}

TEST_F(ModulesTest, CommandsInLuaDoWhatThoseOfAProgramDo) {
  const std::string count = Run("COMMAND COUNT");
  ASSERT_EQ(ErrorOf(LuaShop()), "");
  for (const auto& [line, reply] : kShopExchanges) EXPECT_EQ(Run(line), reply) << line;
  EXPECT_EQ(Run("MODULE LIST"),
            ModuleListWith(fmt::format(
                R"({{"name": "shop", "ver": 0, "path": "{}", "args": []}}, )", LuaShop())));
  ASSERT_TRUE(db().UnloadModule("shop"));
  EXPECT_EQ(Run("COMMAND COUNT"), count);
}

TEST_F(ModulesTest, SayNothingByNull) {
  ASSERT_EQ(ErrorOf(ModuleFolder() + "/careless.so"), "");
  EXPECT_EQ(Run("careless"),
            "[\"\", , ERR, nil, ERR empty command, "
            "ERR The command announced a reply that is too long, or too deep]");
}

// A file in the temporary folder, which a newer one replaces as `cp` or as `mv` does.
class ReplacedModuleTest : public ModulesTest {
 protected:
  ~ReplacedModuleTest() override { std::filesystem::remove(path_); }
  enum class How : uint8_t { kCopied, kMoved };
  void Put(const std::string& module, How how) const {
    const std::string from = ModuleFolder() + "/" + module;
    const std::string to = how == How::kCopied ? path_ : path_ + ".new";
    std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
    std::filesystem::last_write_time(to, std::filesystem::file_time_type::clock::now() + ++age_);
    if (how == How::kMoved) std::filesystem::rename(to, path_);
  }
  const std::string path_ =
      testing::TempDir() + "/holdfast-module-" + std::to_string(getpid()) + ".so";

 private:
  mutable std::chrono::seconds age_{0};
};

TEST_F(ReplacedModuleTest, IsTheNewOneOnceItIsLoadedAgain) {
  for (const How how : {How::kCopied, How::kMoved}) {
    Put("foreign.so", how);
    EXPECT_THAT(ErrorOf(path_), HasSubstr("a Redis module"));
    Put("shop.so", how);
    ASSERT_EQ(ErrorOf(path_), "");
    EXPECT_EQ(Run("shop.total k"), "0");
    ASSERT_TRUE(db().UnloadModule("shop"));
  }
}

TEST_F(ReplacedModuleTest, IsRefusedWhereTheOldOneCannotLeave) {
  Put("staying.so", How::kMoved);
  ASSERT_EQ(ErrorOf(path_), "");
  ASSERT_TRUE(db().UnloadModule("staying"));
  EXPECT_EQ(ErrorOf(path_), "") << "it has not changed";
  ASSERT_TRUE(db().UnloadModule("staying"));
  Put("shop.so", How::kMoved);
  EXPECT_THAT(ErrorOf(path_), HasSubstr("the file has changed"));
}

TEST_F(ReplacedModuleTest, IsRefusedIfTheOldOneWasFirstLoadedThroughALink) {
  // The other test's module stays in memory under `path_`, so this one needs names of its own.
  const std::string file = path_ + ".real";
  const std::string link = path_ + ".link";
  Put("shop.so", How::kMoved);
  std::filesystem::rename(path_, file);
  std::filesystem::create_symlink(file, link);
  EXPECT_EQ(ErrorOf(link), "");
  // From now on, the object cannot leave the process.
  EXPECT_NE(::dlopen(link.c_str(), RTLD_NOW | RTLD_NOLOAD | RTLD_NODELETE), nullptr);
  EXPECT_TRUE(db().UnloadModule("shop"));
  EXPECT_EQ(ErrorOf(file), "");
  EXPECT_TRUE(db().UnloadModule("shop"));
  Put("shop.so", How::kMoved);
  std::filesystem::rename(path_, file);
  EXPECT_THAT(ErrorOf(file), HasSubstr("the file has changed"));
  std::filesystem::remove(link);
  std::filesystem::remove(file);
}

std::string InFile(std::string_view code) {
  const std::string path =
      testing::TempDir() + "/holdfast-module-" + std::to_string(getpid()) + ".lua";
  std::ofstream(path) << code;
  return path;
}

TEST_F(ModulesTest, WhatIsWrongInLuaIsNamed) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "line 1: a Lua module must begin with '#!lua name=NAME'"},
      {"#!lua name=a\nredis.register_function('f', function() end)",
       "ERR Error registering functions: ERR user_function:2: Script attempted to access "
       "nonexistent "
       "global variable 'register_function'"},
      {"#!lua name=a\nredis.register_command{name='f'}",
       "ERR Error registering functions: ERR redis.register_command requires a name and a "
       "callback"},
      {"#!lua name=a\nredis.register_command{name='f', keys='k', callback=function() end}",
       "ERR Error registering functions: ERR redis.register_command got an unknown argument "
       "'keys', or an invalid value for it"},
      {"#!lua name=a\nredis.register_command{name='f', keys={first=1}, callback=function() end}",
       "ERR Error registering functions: ERR redis.register_command got an unknown argument "
       "'keys', or an invalid value for it"},
      {"#!lua name=a\nredis.register_command{name='get', callback=function() end}",
       "the command 'get' already exists"}};
  for (const auto& [code, error] : cases) EXPECT_EQ(ErrorOf(InFile(code)), error) << code;
  EXPECT_EQ(ErrorOf(LuaShop(), {"x"}), "a Lua module does not accept arguments or settings");
  EXPECT_THAT(ErrorOf("/no/such.lua"), HasSubstr("/no/such.lua"));
  const std::string folder = testing::TempDir() + "/folder-" + std::to_string(getpid()) + ".lua";
  std::filesystem::create_directory(folder);
  EXPECT_EQ(ErrorOf(folder), folder + " cannot be read");
  std::filesystem::remove(folder);
  EXPECT_EQ(Run("MODULE LIST"), ModuleListWith());
}

TEST_F(ModulesTest, LuaMayBeSavedByAnyEditor) {
  EXPECT_EQ(ErrorOf(InFile("\uFEFF#!lua name=a\r\n"
                           "redis.register_command{name='two', callback=function() return 2 end}")),
            "");
  EXPECT_EQ(Run("two"), "2");
}

TEST_F(ModulesTest, CommandsInLuaEndAndDoNotCallThemselves) {
  ASSERT_EQ(ErrorOf(InFile("#!lua name=a\n"
                           "redis.register_command{name='again', callback=function(args) "
                           "return redis.call('again') end}\n"
                           "redis.register_command{name='ends_not', callback=function() "
                           "while true do end end}")),
            "");
  EXPECT_THAT(Run("again"), HasSubstr("ERR A Lua command cannot be called by another command"));
  std::thread other([this] {
    EXPECT_THAT(RunIn(*NewSession(), "ends_not"), HasSubstr("Script killed by user"));
  });
  while (Run("SCRIPT KILL") != "OK") std::this_thread::yield();
  other.join();
}

// A kill is meant for what a client runs, however deep: a script that went on might call it again.
TEST_F(ModulesTest, KilledInLuaEndTheScriptThatHasCalledThem) {
  ASSERT_EQ(ErrorOf(InFile("#!lua name=a\n"
                           "redis.register_command{name='ends_not', callback=function() "
                           "while true do end end}\n")),
            "");
  std::thread other([this] {
    EXPECT_THAT(RunIn(*NewSession(), "EVAL \"while true do redis.pcall('ends_not') end\" 0"),
                HasSubstr("on @user_script:1."));
  });
  while (Run("SCRIPT KILL") != "OK") std::this_thread::yield();
  other.join();
}

TEST_F(ModulesTest, MemoryOfLuaCounts) {
  constexpr int64_t kBytes = 10'000'000;
  const auto used = [this] { return static_cast<int64_t>(store().keyspace().budget().used()); };
  const int64_t before = used();
  ASSERT_EQ(ErrorOf(InFile("#!lua name=a\n"
                           "local kept = {('x'):rep(1e7)}\n"
                           "redis.register_command{name='keep', callback=function() "
                           "kept[#kept + 1] = ('y'):rep(1e7) return #kept end}\n")),
            "");
  EXPECT_GT(used(), before + kBytes);
  EXPECT_EQ(Run("keep"), "2");
  EXPECT_GT(used(), before + 2 * kBytes);
  EXPECT_GT(store().services().script_control->Figures().machine_bytes, 2 * kBytes);
  ASSERT_TRUE(db().UnloadModule("a"));
  EXPECT_LT(used(), before + kBytes);
}

TEST_F(ModulesTest, ClientsLoadAndUnload) {
  EXPECT_EQ(Run("MODULE LIST"), ModuleListWith());
  EXPECT_THAT(Run("MODULE HELP"), HasSubstr("UNLOAD <name>"));
  EXPECT_EQ(Run("MODULE LOAD shop.so a b"), "OK");
  EXPECT_EQ(
      Run("MODULE LIST"),
      ModuleListWith(R"({"name": "shop", "ver": 3, "path": "shop.so", "args": ["a", "b"]}, )"));
  EXPECT_EQ(Run("MODULE LOAD " + Shop()), kFailed) << "it is there already";
  EXPECT_EQ(Run("shelf size k"), "0");
  EXPECT_EQ(Run("MODULE UNLOAD nosuch"),
            "ERR Error unloading module: no such module with that name");
  EXPECT_EQ(Run("MODULE UNLOAD shop"), "OK");
  EXPECT_EQ(Run("MODULE LIST"), ModuleListWith());
  EXPECT_EQ(Run("MODULE LOADEX shop.so CONFIG shop.greeting hello ARGS x"), "OK");
  EXPECT_THAT(Run("MODULE LIST"), HasSubstr("\"args\": [\"x\"]"));
  EXPECT_EQ(Run("MULTI"), "OK");
  EXPECT_EQ(Run("MODULE UNLOAD shop"), "QUEUED");
  EXPECT_EQ(Run("MODULE LOAD shop.so"), "QUEUED");
  EXPECT_EQ(Run("EXEC"), "[OK, OK]");
  EXPECT_EQ(Run("shop.total k"), "0");
}

TEST_F(ModulesTest, WhatCannotBeLoadedLeavesNothing) {
  const std::string count = Run("COMMAND COUNT");
  EXPECT_THAT(ErrorOf("/no/such.so"), HasSubstr("/no/such.so"));
  EXPECT_EQ(ErrorOf("libm.so.6"), "it does not export the function hf_module_load");
  EXPECT_EQ(ErrorOf(ModuleFolder() + "/foreign.so"),
            "it is a Redis module, and Redis modules are not supported");
  EXPECT_EQ(ErrorOf(Shop(), {"fail"}), "initialization failed");
  Expect({{"MODULE LOAD nosuch.so", kFailed},
          {"MODULE LOAD foreign.so", kFailed},
          {"MODULE LOAD ../modules/../commands_test", kFailed},
          {"MODULE LOAD libm.so.6", kFailed},
          {"MODULE LOADEX shop.so CONFIG a", kFailed},
          {"MODULE LOADEX shop.so x", kFailed},
          {"MODULE LOADEX shop.so CONFIG shop.nosuch 1", kFailed},
          {"COMMAND COUNT", count}});
  EXPECT_EQ(Run("MODULE LIST"), ModuleListWith());
  ASSERT_TRUE(
      db().AddCommand({.name = "shop.show"}, [](CommandCall& call) { call.reply().Integer(1); }));
  EXPECT_EQ(ErrorOf(Shop()), "initialization failed") << "one of its names is taken";
  EXPECT_EQ(Run("shop.show"), "1");
  EXPECT_THAT(Run("shop.total k"), HasSubstr("unknown command"));
}

class GuardedModulesTest : public CommandTest {};

TEST_F(GuardedModulesTest, ClientsLoadNothingUnlessTheyMay) {
  EXPECT_THAT(Run("MODULE LOAD " + Shop()), HasSubstr("ERR MODULE command not allowed. If the "));
  EXPECT_THAT(Run("MODULE UNLOAD shop"), HasSubstr("ERR MODULE command not allowed. If the "));
  EXPECT_EQ(Run("MODULE LIST"), ModuleListWith());
  EXPECT_TRUE(db().LoadModule(Shop())) << "the program does what it likes";
}

// Users may have rules for commands of modules that the configuration loads.
TEST(LoadModuleTest, ComesBeforeUsers) {
  config::Config config;
  SystemClock clock;
  SystemRandom random;
  sim::SimulatedFileSystem disk;
  for (const auto& [name, value] : {std::pair("appendonly", "no"), std::pair("save", "")}) {
    const std::string words[] = {value};
    ASSERT_TRUE(config.SetAtStart(name, words));
  }
  config.directives().users = {{"clerk", "on", ">pw", "+shop.total"}};
  const StoreParts parts{.config = &config,
                         .clock = &clock,
                         .random = &random,
                         .file_system = &disk,
                         .in_memory = true};
  EXPECT_FALSE(Store::Open(parts)) << "nobody knows the command";
  config.directives().modules = {{Shop(), "a"}};
  const auto store = Store::Open(parts);
  ASSERT_TRUE(store) << store.error().message;
  EXPECT_EQ((*store)->modules().List().at(0).args, std::vector<std::string>{"a"});
  config.directives().modules = {{Shop(), "fail"}};
  const auto failed = Store::Open(parts);
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().message, "loadmodule " + Shop() + ": initialization failed");
}

TEST_F(ModulesTest, ComeAndGoUnderLoad) {
  std::atomic<bool> ends{false};
  std::atomic<int> served{0};
  std::vector<std::thread> callers;
  for (int i = 0; i < 2; ++i) {
    callers.emplace_back([&] {
      const auto session = NewSession();
      while (!ends) served += session->Execute({"shop.total", "k"}).IsError() ? 0 : 1;
    });
  }
  for (int i = 0; i < 50; ++i) {
    const std::string loaded = Run("MODULE LOAD shop.so");
    EXPECT_EQ(loaded, "OK");
    if (loaded != "OK") break;  // nobody would be served
    const int before = served;
    while (served == before) std::this_thread::yield();
    EXPECT_EQ(Run("MODULE UNLOAD shop"), "OK");
  }
  ends = true;
  for (std::thread& caller : callers) caller.join();
}

}  // namespace
}  // namespace holdfast::commands
