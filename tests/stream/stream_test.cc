// Numbered streams, step by step.
#include <gtest/gtest.h>

#include "cluster/stream/receiver.h"
#include "cluster/stream/sender.h"
#include "tests/base/text.h"

namespace tern::stream {
namespace {

constexpr StreamId kStream{7};
constexpr Term kTerm{3};
constexpr Writer kWriter{5, 0};

std::string ToText(const SharedBytes& bytes) {
  return {bytes.bytes().begin(), bytes.bytes().end()};
}

// The next frame, sent.
Frame Take(Sender& sender) {
  const std::optional<Frame> frame = sender.Next();
  EXPECT_TRUE(frame.has_value());
  sender.Sent();
  return frame.value_or(Frame{});
}

// Opens `sender` at `receiver`.
void Meet(Sender& sender, Receiver& receiver, Term term = kTerm) {
  sender.Connected(term);
  const auto answer = receiver.Receive(std::get<Open>(Take(sender)));
  ASSERT_TRUE(std::holds_alternative<Opened>(answer));
  ASSERT_TRUE(sender.Receive(std::get<Opened>(answer)));
}

Receiver::Verdict Give(Sender& sender, Receiver& receiver) {
  return receiver.Receive(std::get<Record>(Take(sender)), 100);
}

using Verdict = Receiver::Verdict;

class Stream : public testing::Test {
 protected:
  Sender sender_{kStream, kWriter, SenderLimits{4, 100}};
  Receiver receiver_{kStream, kTerm, Mark{}, Receiver::Memory::kEvery};
};

TEST_F(Stream, RecordsGoInOrderAndAreAnsweredTogether) {
  EXPECT_EQ(sender_.Push(Text("a")), Number(1));
  Meet(sender_, receiver_);
  EXPECT_EQ(sender_.Push(Text("b")), Number(2));
  const auto first = std::get<Record>(Take(sender_));
  EXPECT_EQ(ToText(first.bytes), "a");
  EXPECT_EQ(receiver_.Receive(first, 0), Verdict::kTake);
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  EXPECT_FALSE(sender_.Next());
  EXPECT_FALSE(receiver_.TakeAnswer());
  receiver_.Applied(Number(2));
  const auto answer = receiver_.TakeAnswer();
  ASSERT_TRUE(answer);
  EXPECT_FALSE(receiver_.TakeAnswer());
  EXPECT_TRUE(sender_.Receive(*answer));
  EXPECT_EQ(sender_.Answered(), Number(2));
  EXPECT_EQ(sender_.KeptRecords(), 0u);
  EXPECT_EQ(sender_.KeptBytes(), 0u);
}

TEST_F(Stream, NothingIsSentBeforeItIsOpen) {
  ASSERT_TRUE(sender_.Push(Text("a")));
  EXPECT_FALSE(sender_.Next());
  sender_.Connected(kTerm);
  EXPECT_TRUE(std::holds_alternative<Open>(Take(sender_)));
  EXPECT_FALSE(sender_.Next());
}

// Rule 6: everything unanswered goes again, in order, before anything new.
TEST_F(Stream, WhatIsUnansweredGoesAgainBeforeAnythingNew) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")) && sender_.Push(Text("b")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(1));  // the answer is lost
  sender_.Disconnected();
  receiver_.Close();
  ASSERT_TRUE(sender_.Push(Text("c")));
  EXPECT_FALSE(sender_.Next());
  Meet(sender_, receiver_);
  EXPECT_EQ(sender_.Answered(), Number(1));
  EXPECT_EQ(ToText(std::get<Record>(*sender_.Next()).bytes), "b");
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kDuplicate);  // it is under way here
  EXPECT_EQ(ToText(std::get<Record>(*sender_.Next()).bytes), "c");
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(3));
  EXPECT_EQ(receiver_.TakeAnswer()->through, Number(3));
}

TEST_F(Stream, WhatIsAppliedMeanwhileIsADuplicate) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  sender_.Disconnected();
  Meet(sender_, receiver_);
  receiver_.Applied(Number(1));
  EXPECT_FALSE(receiver_.TakeAnswer());  // not taken in this opening yet
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kDuplicate);
  EXPECT_EQ(receiver_.TakeAnswer()->through, Number(1));
}

// ATTACKS.md 15: a leader that is elected again finds an old record in its inbox.
TEST_F(Stream, ReelectedWithAnOldInbox) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")) && sender_.Push(Text("b")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  const auto in_the_inbox = std::get<Record>(Take(sender_));
  Receiver again(kStream, Term(5), receiver_.mark(), Receiver::Memory::kEvery);
  EXPECT_EQ(again.Receive(in_the_inbox, 100), Verdict::kNotOpen);
  Meet(sender_, again, Term(5));
  EXPECT_EQ(ToText(std::get<Record>(*sender_.Next()).bytes), "a");
}

TEST_F(Stream, AnotherTermIsRefusedAndNamed) {
  sender_.Connected(Term(2));
  const auto answer = receiver_.Receive(std::get<Open>(Take(sender_)));
  const auto& refused = std::get<Refused>(answer);
  EXPECT_EQ(refused.reason, Reason::kOtherTerm);
  EXPECT_TRUE(sender_.Receive(refused));
  EXPECT_EQ(sender_.state(), Sender::State::kIdle);
  EXPECT_EQ(sender_.refused_term(), kTerm);
  Meet(sender_, receiver_);
}

TEST_F(Stream, AReceiverThatLosesItsOfficeSaysSo) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  const std::optional<Refused> resigned = receiver_.Resign();
  ASSERT_TRUE(resigned);
  EXPECT_FALSE(receiver_.open());
  EXPECT_TRUE(sender_.Receive(*resigned));
  EXPECT_EQ(sender_.state(), Sender::State::kIdle);
  EXPECT_EQ(sender_.KeptRecords(), 1u);
  EXPECT_FALSE(receiver_.Resign());
}

// Rule 6: dead incarnations are refused, and stay dead.
TEST_F(Stream, ADeadIncarnationIsRefusedForGood) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")));
  const auto late = std::get<Record>(Take(sender_));
  receiver_.SetIncarnationMin(6);
  EXPECT_EQ(receiver_.Receive(late, 100), Verdict::kNotOpen);
  sender_.Disconnected();
  sender_.Connected(kTerm);
  const auto answer = receiver_.Receive(std::get<Open>(Take(sender_)));
  EXPECT_EQ(std::get<Refused>(answer).reason, Reason::kDead);
  EXPECT_TRUE(sender_.Receive(std::get<Refused>(answer)));
  EXPECT_EQ(sender_.state(), Sender::State::kDead);
  EXPECT_FALSE(sender_.Push(Text("b")));
  sender_.Connected(kTerm);
  EXPECT_FALSE(sender_.Next());
}

TEST_F(Stream, ANewerIncarnationBeginsAtOneAndShutsTheOlderOut) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(1));
  Sender newer(kStream, Writer{6, 0}, SenderLimits{});
  ASSERT_TRUE(newer.Push(Text("z")));
  Meet(newer, receiver_);
  EXPECT_EQ(Give(newer, receiver_), Verdict::kTake);
  EXPECT_EQ(receiver_.mark().writer, (Writer{6, 0}));
  sender_.Disconnected();
  sender_.Connected(kTerm);
  const auto answer = receiver_.Receive(std::get<Open>(Take(sender_)));
  EXPECT_EQ(std::get<Refused>(answer).reason, Reason::kOlder);
}

TEST_F(Stream, ASenderIsToldWhenThatIsAskedFor) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")) && sender_.Push(Text("b")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(1), /*tell=*/false);
  EXPECT_FALSE(receiver_.TakeAnswer());
  receiver_.Tell();
  EXPECT_EQ(receiver_.TakeAnswer()->through, Number(1));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(2), /*tell=*/false);
  EXPECT_FALSE(receiver_.TakeAnswer());
  // Whoever opens it anew hears of it at once.
  sender_.Disconnected();
  Meet(sender_, receiver_);
  EXPECT_EQ(sender_.Answered(), Number(2));
}

// The full set on a new handshake: a receiver that has lost what was answered.
TEST_F(Stream, AReceiverThatForgotMakesItsSenderBeginAgain) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("a")) && sender_.Push(Text("b")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(1));
  ASSERT_TRUE(sender_.Receive(*receiver_.TakeAnswer()));
  Receiver fresh(kStream, Term(9), Mark{}, Receiver::Memory::kEvery);
  sender_.Connected(Term(9));
  const auto answer = fresh.Receive(std::get<Open>(Take(sender_)));
  EXPECT_EQ(std::get<Refused>(answer).reason, Reason::kGap);
  EXPECT_TRUE(sender_.Receive(std::get<Refused>(answer)));
  EXPECT_EQ(sender_.state(), Sender::State::kGap);
  EXPECT_EQ(sender_.Restart(), 1u);
  EXPECT_EQ(sender_.writer(), (Writer{5, 1}));
  EXPECT_EQ(sender_.Push(Text("full")), Number(1));
  Meet(sender_, fresh, Term(9));
  EXPECT_EQ(ToText(std::get<Record>(*sender_.Next()).bytes), "full");
}

// A shard leaves no mark of a publish that matched nothing; its next leader goes on behind it.
TEST_F(Stream, ALogWithoutAMarkOfEveryRecordGoesOn) {
  Meet(sender_, receiver_);
  ASSERT_TRUE(sender_.Push(Text("matches nothing")));
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(1));
  ASSERT_TRUE(sender_.Receive(*receiver_.TakeAnswer()));
  ASSERT_TRUE(sender_.Push(Text("b")));
  Receiver next(kStream, Term(9), Mark{}, Receiver::Memory::kSome);
  Meet(sender_, next, Term(9));
  const auto record = std::get<Record>(Take(sender_));
  EXPECT_EQ(record.number, Number(2));
  EXPECT_EQ(next.Receive(record, 100), Verdict::kTake);
}

TEST_F(Stream, AReceiverBehindInTheDirectoryWaits) {
  Meet(sender_, receiver_);
  sender_.SetDirectoryIndex(50);
  ASSERT_TRUE(sender_.Push(Text("a")));
  const auto record = std::get<Record>(Take(sender_));
  EXPECT_EQ(receiver_.Receive(record, 49), Verdict::kBehind);
  EXPECT_EQ(receiver_.Receive(record, 49), Verdict::kBehind);
  EXPECT_EQ(receiver_.Receive(record, 50), Verdict::kTake);
  EXPECT_EQ(receiver_.Receive(record, 50), Verdict::kDuplicate);
}

// [G9] The resend buffer is bounded and pushes back.
TEST_F(Stream, ASenderThatIsNotAnsweredPushesBack) {
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(sender_.Push(Text("x")));
  EXPECT_FALSE(sender_.Push(Text("x")));
  Meet(sender_, receiver_);
  EXPECT_EQ(Give(sender_, receiver_), Verdict::kTake);
  receiver_.Applied(Number(1));
  ASSERT_TRUE(sender_.Receive(*receiver_.TakeAnswer()));
  EXPECT_TRUE(sender_.Push(Text("x")));
  EXPECT_FALSE(sender_.Push(Text("x")));

  Sender bytes(kStream, kWriter, SenderLimits{1000, 100});
  ASSERT_TRUE(bytes.Push(Text(std::string(99, 'x'))));
  ASSERT_TRUE(bytes.Push(Text(std::string(500, 'x'))));
  EXPECT_FALSE(bytes.Push(Text("")));
}

TEST_F(Stream, AnswersToEarlierAttemptsMeanNothing) {
  sender_.Connected(kTerm);
  const auto first = receiver_.Receive(std::get<Open>(Take(sender_)));
  sender_.Disconnected();
  sender_.Connected(kTerm);
  EXPECT_TRUE(sender_.Receive(std::get<Opened>(first)));
  EXPECT_EQ(sender_.state(), Sender::State::kOpening);
  EXPECT_TRUE(sender_.Receive(Refused{kStream, 1, Reason::kDead, kTerm}));
  EXPECT_TRUE(sender_.Receive(Applied{kStream, 1, Number(9)}));
  EXPECT_EQ(sender_.state(), Sender::State::kOpening);
}

TEST_F(Stream, WhatCannotBeBreaksTheConnection) {
  sender_.Connected(kTerm);
  EXPECT_FALSE(sender_.Receive(Opened{kStream, 1, Number(0)}));  // Open is not sent yet
  Take(sender_);
  EXPECT_FALSE(sender_.Receive(Opened{kStream, 1, Number(1)}));  // nothing was numbered
  EXPECT_TRUE(sender_.Receive(Opened{kStream, 1, Number(0)}));
  ASSERT_TRUE(sender_.Push(Text("a")));
  EXPECT_FALSE(sender_.Receive(Applied{kStream, 1, Number(1)}));  // not sent yet

  Meet(sender_, receiver_);
  EXPECT_EQ(receiver_.Receive(Record{kStream, Number(2), 0, {}}, 0), Verdict::kBroken);
  EXPECT_EQ(receiver_.Receive(Record{StreamId(8), Number(1), 0, {}}, 0), Verdict::kBroken);
}

TEST(Mark, AdvancesOncePerRecordAndNeverBack) {
  Mark mark;
  EXPECT_TRUE(mark.Advance({5, 0}, Number(3)));
  EXPECT_FALSE(mark.Advance({5, 0}, Number(3)));
  EXPECT_FALSE(mark.Advance({5, 0}, Number(2)));
  EXPECT_TRUE(mark.Advance({5, 0}, Number(5)));
  EXPECT_TRUE(mark.Advance({5, 1}, Number(1)));
  EXPECT_FALSE(mark.Advance({5, 0}, Number(9)));
  EXPECT_FALSE(mark.Advance({4, 9}, Number(9)));
  EXPECT_EQ(mark, (Mark{{5, 1}, Number(1)}));
}

TEST(StreamFrame, EachKindComesBack) {
  const Frame frames[] = {
      Open{kStream, 2, {3, 4}, Term(5), Number(6)},
      Opened{kStream, 2, Number(3)},
      Refused{kStream, 2, Reason::kGap, Term(4)},
      Record{kStream, Number(2), 3, Text("four")},
      Record{kStream, Number(2), 3, {}},
      Applied{kStream, 2, Number(UINT64_MAX)},
  };
  for (const Frame& frame : frames) {
    const SharedBytes bytes = Encode(frame);
    const std::optional<Frame> back = Decode(bytes);
    ASSERT_TRUE(back);
    ASSERT_EQ(back->index(), frame.index());
    const SharedBytes again = Encode(*back);
    EXPECT_EQ(ToText(again), ToText(bytes));
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      // A record may be cut within its bytes: the lane's frame says how long it is.
      const bool record = std::holds_alternative<Record>(frame) && size >= 32;
      EXPECT_EQ(Decode(SharedBytes::Copy(bytes.bytes().first(size))).has_value(), record);
    }
  }
  std::vector<std::uint8_t> bytes(32);
  EXPECT_FALSE(Decode(SharedBytes::Copy(bytes)));  // kind 0
  bytes[0] = 6;
  EXPECT_FALSE(Decode(SharedBytes::Copy(bytes)));
  bytes[0] = 3;
  EXPECT_FALSE(Decode(SharedBytes::Copy(bytes)));  // no reason
  bytes[1] = 5;
  EXPECT_FALSE(Decode(SharedBytes::Copy(bytes)));
  bytes[1] = 4;
  EXPECT_TRUE(Decode(SharedBytes::Copy(bytes)));
  bytes[2] = 1;
  EXPECT_FALSE(Decode(SharedBytes::Copy(bytes)));  // reserved
}

TEST(StreamSender, MayRefuseToRepeatEverythingToAReceiverThatHasNothing) {
  for (const std::uint64_t received : {0U, 1U}) {
    Sender sender(StreamId(1), {1, 1}, {});
    sender.ForbidFullRepeat();
    for (int i = 0; i < 2; ++i) ASSERT_TRUE(sender.Push(SharedBytes::Copy({})));
    sender.Connected(Term(1));
    sender.Sent();
    ASSERT_TRUE(sender.Receive(Opened{StreamId(1), 1, Number(0)}));
    ASSERT_EQ(sender.state(), Sender::State::kOpen);
    sender.Sent();
    sender.Connected(Term(1));
    sender.Sent();
    ASSERT_TRUE(sender.Receive(Opened{StreamId(1), 2, Number(received)}));
    EXPECT_EQ(sender.state(), received == 0 ? Sender::State::kGap : Sender::State::kOpen);
  }
}

}  // namespace
}  // namespace tern::stream
