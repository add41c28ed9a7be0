// holdfast/subscription.h and its C functions, and classes that were derived from Db and DbSession
// before those had batches and subscriptions.
#include "holdfast/subscription.h"

#include <gtest/gtest.h>
#include <poll.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/embed/c_handles.h"
#include "holdfast/c.h"
#include "tests/unit/engine/embed/embedded_fixture.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

constexpr std::chrono::milliseconds kNoWait{0};

std::string NextText(Subscription& subscription, std::chrono::milliseconds timeout = kNoWait) {
  const Result<std::optional<Message>> next = subscription.Next(timeout);
  if (!next) return next.error().message;
  if (!*next) return "none";
  return (*next)->pattern + "|" + (*next)->channel + "|" + (*next)->payload;
}

bool IsReadable(int descriptor) {
  pollfd watched{.fd = descriptor, .events = POLLIN, .revents = 0};
  return poll(&watched, 1, 0) == 1 && watched.revents == POLLIN;
}

class SubscriptionTest : public testing::Test {
 protected:
  std::unique_ptr<Db> db_ = OpenTransient("drop");
  std::unique_ptr<DbSession> publisher_ = db_->NewSession();
};

TEST_F(SubscriptionTest, ReceivesEachKindInOrderUntilItIsDestroyed) {
  EXPECT_EQ(db_->Subscribe({}).error().code, ErrorCode::kInvalidArgument);
  auto subscription =
      db_->Subscribe({.channels = {"a", "b"}, .patterns = {"p*"}, .shard_channels = {"s"}}).value();
  for (const char* line : {"PUBLISH b 1", "PUBLISH other 2", "PUBLISH pq 3", "SPUBLISH s 4"})
    Execute(*publisher_, line);
  EXPECT_EQ(NextText(*subscription), "|b|1");
  EXPECT_EQ(NextText(*subscription), "p*|pq|3");
  EXPECT_EQ(NextText(*subscription), "|s|4");
  EXPECT_EQ(NextText(*subscription, std::chrono::milliseconds(1)), "none");
  auto next = std::async(std::launch::async,
                         [&] { return NextText(*subscription, std::chrono::milliseconds::max()); });
  Execute(*publisher_, "PUBLISH a 5");
  EXPECT_EQ(next.get(), "|a|5");
  subscription.reset();
  EXPECT_EQ(Execute(*publisher_, "PUBLISH a 6"), "0");
}

TEST_F(SubscriptionTest, TheDescriptorIsReadableWhileThereIsSomethingToReturn) {
  const auto subscription = db_->Subscribe({.channels = {"a"}}).value();
  Execute(*publisher_, "PUBLISH a early");
  const int descriptor = subscription->descriptor();
  EXPECT_TRUE(IsReadable(descriptor));
  EXPECT_EQ(NextText(*subscription), "|a|early");
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(IsReadable(descriptor));
    Execute(*publisher_, "PUBLISH a 1");
    Execute(*publisher_, "PUBLISH a 2");
    for (const char* expected : {"|a|1", "|a|2"}) {
      EXPECT_TRUE(IsReadable(descriptor));
      EXPECT_EQ(NextText(*subscription), expected);
    }
  }
  EXPECT_TRUE(HoldsInForkedChild([&] {
    return NextText(*subscription).starts_with("FORKED") && subscription->descriptor() == -1;
  }));
  EXPECT_FALSE(IsReadable(descriptor));
  db_.reset();
  EXPECT_TRUE(IsReadable(descriptor));
  EXPECT_EQ(subscription->Next(kNoWait).error().code, ErrorCode::kUnavailable);
}

TEST_F(SubscriptionTest, CloseEndsAWait) {
  const auto subscription = db_->Subscribe({.channels = {"a"}}).value();
  auto next = std::async(std::launch::async,
                         [&] { return NextText(*subscription, std::chrono::milliseconds(-1)); });
  EXPECT_TRUE(db_->Close());
  EXPECT_EQ(next.get(), "CLOSED The store was closed");
  EXPECT_EQ(db_->Subscribe({.channels = {"a"}}).error().code, ErrorCode::kUnavailable);
}

TEST_F(SubscriptionTest, FailsForGoodAfterTheMessagesThatItKept) {
  const auto subscription = db_->Subscribe({.channels = {"a"}}).value();
  const int descriptor = subscription->descriptor();
  const Command publish = {"PUBLISH", "a", std::string(1 << 20, 'm')};
  for (int i = 0; i < 36; ++i) Execute(*publisher_, publish);
  int received = 0;
  while (IsReadable(descriptor) && subscription->Next(kNoWait).value_or(std::nullopt)) ++received;
  EXPECT_EQ(received, 32);
  EXPECT_TRUE(IsReadable(descriptor));
  EXPECT_EQ(subscription->Next(kNoWait).error().code, ErrorCode::kNoSpace);
}

TEST_F(SubscriptionTest, FailsIfItIsReadMoreSlowlyThanMessagesArrive) {
  auto subscription = db_->Subscribe({.channels = {"a"}}).value();
  const std::string message(1 << 20, 'x');
  bool failed = false;
  for (int round = 0; round < 150 && !failed; ++round) {
    for (int i = 0; i < 4; ++i) publisher_->Execute({"PUBLISH", "a", message});
    failed = !subscription->Next(kNoWait).has_value();
  }
  EXPECT_TRUE(failed);
}

TEST_F(SubscriptionTest, WorksFromC) {
  hf_db db;
  db.db = std::move(db_);
  const char* channels[] = {"a\0b"};
  const size_t lengths[] = {3};
  const char* patterns[] = {"p*"};
  hf_subscribe_options options{};
  options.channels = {channels, lengths, 1};
  options.patterns = {patterns, nullptr, 1};
  EXPECT_EQ(hf_subscribe(&db, &options, nullptr), nullptr) << "the size is missing";
  options.size = sizeof(options);
  EXPECT_EQ(hf_subscribe(nullptr, &options, nullptr), nullptr);
  EXPECT_EQ(hf_subscribe(&db, nullptr, nullptr), nullptr);
  hf_subscription* subscription = hf_subscribe(&db, &options, nullptr);
  ASSERT_NE(subscription, nullptr);
  const hf_message* message = nullptr;
  EXPECT_EQ(hf_subscription_next(subscription, 0, &message, nullptr), 0);
  Execute(*publisher_, Command{"PUBLISH", std::string("a\0b", 3), "first"});
  Execute(*publisher_, "PUBLISH pq second");
  EXPECT_TRUE(IsReadable(hf_subscription_descriptor(subscription)));
  EXPECT_EQ(hf_subscription_next(subscription, 0, nullptr, nullptr), -1);
  ASSERT_EQ(hf_subscription_next(subscription, 0, &message, nullptr), 1);
  EXPECT_EQ(message->channel_length, 3U);
  EXPECT_STREQ(message->payload, "first");
  ASSERT_EQ(hf_subscription_next(subscription, 0, &message, nullptr), 1);
  EXPECT_STREQ(message->pattern, "p*");
  db.db.reset();
  char* error = nullptr;
  EXPECT_EQ(hf_subscription_next(subscription, -1, &message, &error), -1);
  EXPECT_STREQ(error, "CLOSED The store was closed");
  hf_text_free(error);
  hf_subscription_free(subscription);
  EXPECT_EQ(hf_subscription_next(nullptr, 0, &message, nullptr), -1);
  EXPECT_EQ(hf_subscription_descriptor(nullptr), -1);
}

// These two classes override exactly the virtual functions of version 0.2.0. Do not add any.
class CountingSession final : public DbSession {
 public:
  CountingSession(std::unique_ptr<DbSession> inner, int& commands)
      : inner_(std::move(inner)), commands_(commands) {}
  Reply Execute(std::span<const std::string_view> args) override {
    ++commands_;
    return inner_->Execute(args);
  }
  void SetProtocol(int version) override { inner_->SetProtocol(version); }
  std::optional<Reply> NextMessage(int64_t timeout_ms) override {
    return inner_->NextMessage(timeout_ms);
  }
  void Interrupt() override { inner_->Interrupt(); }

 private:
  std::unique_ptr<DbSession> inner_;
  int& commands_;
};

class CountingDb final : public Db {
 public:
  explicit CountingDb(Db& inner) : inner_(inner) {}
  std::unique_ptr<DbSession> NewSession() override {
    return std::make_unique<CountingSession>(inner_.NewSession(), commands_);
  }
  Status Close() override { return inner_.Close(); }
  Status AddCommand(CommandDeclaration declaration, CommandHandler handler) override {
    return inner_.AddCommand(std::move(declaration), std::move(handler));
  }
  Status RemoveCommand(std::string_view name) override { return inner_.RemoveCommand(name); }
  Status LoadModule(const std::string& path, std::span<const std::string> args) override {
    return inner_.LoadModule(path, args);
  }
  Status UnloadModule(std::string_view name) override { return inner_.UnloadModule(name); }
  Store& store() override { return inner_.store(); }

  int commands() const { return commands_; }

 private:
  Db& inner_;
  int commands_ = 0;
};

TEST_F(SubscriptionTest, ClassesWrittenForAnEarlierVersionGetTheNewFunctions) {
  CountingDb db(*db_);
  const auto subscription = db.Subscribe({.channels = {"a"}}).value();
  const std::string_view increment[] = {"INCR", "n"};
  const std::string_view publish[] = {"PUBLISH", "a", "text"};
  const std::span<const std::string_view> batch[] = {increment, increment, publish};
  const std::vector<Reply> replies = db.NewSession()->ExecuteAll(batch);
  ASSERT_EQ(replies.size(), 3U);
  EXPECT_EQ(replies[1].integer, 2);
  EXPECT_EQ(NextText(*subscription), "|a|text");
  EXPECT_EQ(subscription->descriptor(), -1);
  EXPECT_EQ(db.commands(), 4);
}

}  // namespace
}  // namespace holdfast::engine_test
