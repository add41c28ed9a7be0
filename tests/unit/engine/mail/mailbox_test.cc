// Letters from thread to thread: none is lost, each sender's come in order, and an owner that rests
// is woken for them.
#include "engine/mail/mailbox.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <semaphore>
#include <thread>
#include <vector>

namespace holdfast::engine_test {
namespace {

using mail::Letter;

class WokenMailbox final : public mail::Mailbox {
 public:
  void Wake() override { woken_.release(); }
  void Sleep() { woken_.acquire(); }

 private:
  std::counting_semaphore<> woken_{0};
};

TEST(MailboxTest, TheFirstLetterToWhoRestsAsksForAWakeUp) {
  WokenMailbox mailbox;
  EXPECT_TRUE(mailbox.Empty());
  EXPECT_TRUE(mailbox.Put({.kind = Letter::Kind::kReady, .session = 1}));
  EXPECT_FALSE(mailbox.Put({.kind = Letter::Kind::kClose, .session = 2})) << "somebody does it";
  mailbox.Attend();
  std::vector<Letter> letters;
  mailbox.Take(letters);
  ASSERT_EQ(letters.size(), 2u);
  EXPECT_EQ(letters[0].session, 1u);
  EXPECT_EQ(letters[1].kind, Letter::Kind::kClose);
  EXPECT_FALSE(mailbox.Put({.kind = Letter::Kind::kReady, .session = 3})) << "it is awake";
  EXPECT_FALSE(mailbox.Rest()) << "there is a letter";
  letters.clear();
  mailbox.Take(letters);
  EXPECT_TRUE(mailbox.Rest());
  EXPECT_TRUE(mailbox.Put({.kind = Letter::Kind::kReady, .session = 4}));
}

TEST(MailboxTest, NoLetterIsLostWhenThreadsRace) {
  constexpr uint64_t kSenders = 3;
  constexpr uint64_t kLetters = 50'000;
  WokenMailbox mailbox;
  std::vector<std::thread> senders;
  for (uint64_t sender = 0; sender < kSenders; ++sender) {
    senders.emplace_back([&mailbox, sender] {
      for (uint64_t number = 1; number <= kLetters; ++number)
        mailbox.Send({.kind = Letter::Kind::kReady, .session = sender, .log_position = number});
    });
  }
  std::array<uint64_t, kSenders> newest{};
  std::vector<Letter> letters;
  for (uint64_t taken = 0; taken < kSenders * kLetters;) {
    mailbox.Attend();
    mailbox.Take(letters);
    for (const Letter& letter : letters) ASSERT_EQ(letter.log_position, ++newest[letter.session]);
    taken += letters.size();
    letters.clear();
    if (taken < kSenders * kLetters && mailbox.Rest()) mailbox.Sleep();
  }
  for (std::thread& sender : senders) sender.join();
  EXPECT_TRUE(mailbox.Empty());
}

}  // namespace
}  // namespace holdfast::engine_test
