// Two nodes on real ports that ask each other, and what an asker learns when nothing comes back.
#include "cluster/question/questions.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <string>

namespace tern::question {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kQuestion};
// Long enough for any machine; a test that passes does not wait for it.
constexpr auto kPatience = std::chrono::seconds(60);

Bytes ToBytes(std::string_view text) {
  return {text.begin(), text.end()};
}
std::string ToText(std::span<const std::uint8_t> bytes) {
  return {bytes.begin(), bytes.end()};
}

// Whether a lane of questions stands in the report. One that comes in does until its owner was told
// of its end.
bool HasLane(const peer::ChannelReport& report, peer::Direction direction) {
  return std::ranges::any_of(report.lanes, [direction](const peer::LaneReport& each) {
    return each.lane == kLane && each.direction == direction;
  });
}

struct Node {
  explicit Node(const std::string& name) {
    peer::ChannelOptions options;
    options.self = {"a", name, peer::Incarnation(1), {1, 1}};
    options.redial_first = std::chrono::milliseconds(5);
    options.redial_last = std::chrono::milliseconds(50);
    int port = 0;
    const Status status = peer::OpenChannel(options, channel, port);
    EXPECT_TRUE(status.ok()) << status.sentence();
    address = "127.0.0.1:" + std::to_string(port);
    questions = std::make_unique<Questions>(*channel);
  }
  ~Node() {
    questions->EndAnswering();
    channel->Stop();
    questions.reset();
  }
  Reply Ask(const std::string& node, std::string_view question,
            std::chrono::milliseconds patience = kPatience) const {
    return questions->Ask({{node, ToBytes(question)}}, patience).front();
  }

  std::unique_ptr<peer::Channel> channel;
  std::unique_ptr<Questions> questions;
  std::string address;
};

class QuestionsTest : public testing::Test {
 protected:
  QuestionsTest() {
    a_.channel->SetPeers({{"b", b_.address, {}}, {"gone", "127.0.0.1:1", {}}});
    b_.channel->SetPeers({{"a", a_.address, {}}});
    a_.channel->Start();
    b_.channel->Start();
    while (!a_.channel->Find("b")->Up(kLane) || !b_.channel->Find("a")->Up(kLane)) {
      std::this_thread::yield();
    }
  }

  Node a_{"a"};
  Node b_{"b"};
};

TEST_F(QuestionsTest, AnAnswerComesBack) {
  b_.questions->BeginAnswering(
      [](std::span<const std::uint8_t> question) { return ToBytes(ToText(question) + "!"); });
  const Reply reply = a_.Ask("b", "who");
  EXPECT_EQ(reply.kind, Reply::Kind::kAnswered);
  EXPECT_EQ(ToText(reply.bytes), "who!");
  EXPECT_EQ(ToText(a_.Ask("b", "").bytes), "!");
}

TEST_F(QuestionsTest, TheLongestFitBothWays) {
  b_.questions->BeginAnswering([](std::span<const std::uint8_t> question) {
    return Bytes(question.begin(), question.end());
  });
  const std::string longest(kBytesMax, 'x');
  EXPECT_EQ(ToText(a_.Ask("b", longest).bytes), longest);
}

TEST_F(QuestionsTest, RepliesStandInTheOrderOfTheQuestions) {
  // The first question is answered after the second.
  std::promise<void> second;
  std::shared_future<void> answered(second.get_future());
  b_.questions->BeginAnswering([&](std::span<const std::uint8_t> question) {
    const std::string text = ToText(question);
    if (text == "1") answered.wait();
    if (text == "2") second.set_value();
    return ToBytes(text);
  });
  const auto replies = a_.questions->Ask({{"b", ToBytes("1")},
                                          {"gone", ToBytes("x")},
                                          {"stranger", ToBytes("x")},
                                          {"b", ToBytes("2")}},
                                         kPatience);
  b_.questions->EndAnswering();  // It refers to what ends with this function.
  ASSERT_EQ(replies.size(), 4U);
  EXPECT_EQ(ToText(replies[0].bytes), "1");
  EXPECT_EQ(replies[1].kind, Reply::Kind::kUnreached);
  EXPECT_EQ(replies[2].kind, Reply::Kind::kUnreached);
  EXPECT_EQ(ToText(replies[3].bytes), "2");
}

TEST_F(QuestionsTest, WhoDoesNotAnswerIsLateAndItsAnswerFitsNoLaterQuestion) {
  std::promise<void> go_on;
  std::shared_future<void> gone_on(go_on.get_future());
  std::atomic<int> asked = 0;
  b_.questions->BeginAnswering([&](std::span<const std::uint8_t> question) {
    if (++asked == 1) gone_on.wait();
    return Bytes(question.begin(), question.end());
  });
  // It may have been over before the question arrived: then it was never asked.
  EXPECT_EQ(a_.Ask("b", "first", std::chrono::milliseconds(50)).kind, Reply::Kind::kLate);
  go_on.set_value();
  EXPECT_EQ(ToText(a_.Ask("b", "second").bytes), "second");
  b_.questions->EndAnswering();
}

// Each lane comes up by itself, so after a start one direction may be there and the other not.
TEST_F(QuestionsTest, AQuestionWaitsForTheWayBack) {
  b_.questions->BeginAnswering([](std::span<const std::uint8_t>) { return ToBytes("here"); });
  b_.channel->SetPeers({{"a", "127.0.0.1:1", {}}});
  while (HasLane(a_.channel->Report(), peer::Direction::kFrom)) std::this_thread::yield();
  auto reply = std::async(std::launch::async, [&] { return a_.Ask("b", "who"); });
  EXPECT_EQ(reply.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  b_.channel->SetPeers({{"a", a_.address, {}}});
  EXPECT_EQ(ToText(reply.get().bytes), "here");
}

TEST_F(QuestionsTest, ANodeThatEndsIsNotWaitedFor) {
  std::promise<void> arrived;
  std::promise<void> go_on;
  b_.questions->BeginAnswering([&](std::span<const std::uint8_t>) {
    arrived.set_value();
    go_on.get_future().wait();
    return Bytes();
  });
  auto reply =
      std::async(std::launch::async, [&] { return a_.Ask("b", "who", std::chrono::seconds(600)); });
  arrived.get_future().wait();
  b_.channel->Stop();
  EXPECT_EQ(reply.get().kind, Reply::Kind::kUnreached);
  go_on.set_value();
  b_.questions->EndAnswering();
}

TEST_F(QuestionsTest, MoreThanFitAreRefusedAtOnce) {
  // Nobody answers at b: what it holds, and what waits at a, has an end.
  const peer::LaneLimits limits = peer::Limits().Of(peer::LaneClass::kQuestion);
  const std::size_t room = limits.queue_frames + limits.window_frames;
  const std::vector<Question> questions(2 * room, {"b", ToBytes("who")});
  const auto replies = a_.questions->Ask(questions, std::chrono::milliseconds(100));
  const auto refused = std::count_if(replies.begin(), replies.end(), [](const Reply& reply) {
    return reply.kind == Reply::Kind::kUnreached;
  });
  EXPECT_GE(refused, static_cast<std::ptrdiff_t>(room));
}

}  // namespace
}  // namespace tern::question
