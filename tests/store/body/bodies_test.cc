// Bodies between two nodes on the simulated net: sent once, in chunks, in order per connection.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/store/forward/event_stream.h"
#include "broker/store/forward/remote_leader.h"
#include "broker/store/forward/request_codec.h"
#include "broker/store/forward/shard_proxy.h"
#include "broker/store/protocol/backlog.h"
#include "tests/peer/simulated_net.h"
#include "tests/store/forward/event_sinks.h"

namespace tern::replica {
namespace {

// Those of a cluster's only shard.
constexpr stream::StreamId kRequestStream{2};
constexpr stream::StreamId kEventStream{3};
constexpr BodyLimits kSmallBodyLimits{4096, 8192, 200'000, 5000};

net::ConnectionHandle MakeHandle(std::uint32_t slot) {
  return {0, slot, 1};
}

session::MessageRef MakePatternMessage(std::string_view topic, std::size_t bytes,
                                       std::size_t seed = 0) {
  std::vector<std::uint8_t> payload(bytes);
  for (std::size_t i = 0; i < bytes; ++i) payload[i] = static_cast<std::uint8_t>((i + seed) % 251);
  mqtt::MessageView view;
  view.topic = topic;
  view.payload = payload;
  view.qos = mqtt::QoS::k1;
  return session::MessageRef(view);
}

struct EventRecorder final : session::StoreEvents {
  void OnClaimed(net::ConnectionHandle, const session::ClaimAnswer&) override {}
  void OnTakenOver(net::ConnectionHandle) override {}
  void OnEnded(net::ConnectionHandle) override { order.emplace_back("ended"); }
  void OnSubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnUnsubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnPublished(session::Ticket, bool) override { order.emplace_back("published"); }
  void OnRetainedSet(session::Ticket, mqtt::Reason) override {}
  void OnQos2Released(net::ConnectionHandle, std::uint16_t, mqtt::Reason) override {}
  void OnDelivery(net::ConnectionHandle, const session::Delivery& delivery) override {
    Keep(delivery.message);
  }
  void OnRelease(net::ConnectionHandle, std::uint64_t) override {}
  void OnRetainedPage(net::ConnectionHandle, std::uint32_t,
                      std::span<const session::MessageRef> page,
                      const std::optional<std::string>&) override {
    for (const session::MessageRef& message : page) Keep(message);
  }
  void Keep(const session::MessageRef& message) {
    order.emplace_back(message->view().topic);
    messages.push_back(message);
    buffers.insert(message->view().payload.data());
  }

  std::vector<std::string> order;
  std::vector<session::MessageRef> messages;
  std::set<const std::uint8_t*> buffers;
};

struct StreamEnd {
  StreamEnd(peer::SimulatedNet& net, const std::string& name, const std::string& other) {
    peer::ChannelOptions options;
    options.self = {"a", name, peer::Incarnation(1), {1, 1}};
    options.listen = name;
    channel = net.NewChannel(options);
    port = std::make_unique<wire::StreamPort>(
        *channel, peer::Lane{peer::LaneClass::kMessages},
        [this](std::function<void()> task) { tasks.push_back(std::move(task)); });
    channel->SetPeers({{other, other, {}}});
  }
  ~StreamEnd() { channel->Stop(); }
  void RunTasks() {
    for (const auto& task : std::exchange(tasks, {})) task();
  }

  std::deque<std::function<void()>> tasks;
  std::unique_ptr<peer::Channel> channel;
  std::unique_ptr<wire::StreamPort> port;
  BodyEnvironment bodies{kSmallBodyLimits, {}};
};

class BodyStreamTest : public testing::Test, private wire::Taker {
 protected:
  explicit BodyStreamTest(stream::StreamId id) {
    from_.channel->Start();
    to_.channel->Start();
    to_.port->Listen("from", id,
                     stream::Receiver(id, stream::Term(1), {}, stream::Receiver::Memory::kEvery),
                     *this);
  }
  virtual void Flush() = 0;
  virtual bool Read(std::span<const std::uint8_t> record) = 0;

  void Step() {
    net_.Step();
    ++now_ms_;
    from_.RunTasks();
    Flush();
    from_.port->Flush();
    to_.RunTasks();
    to_.port->Flush();
  }
  void Settle() {
    for (int i = 0; i < 600; ++i) Step();
  }
  void RunUntilReceived(std::size_t bytes) {
    for (int i = 0; i < 600 && received_bytes_ < bytes; ++i) Step();
    ASSERT_GE(received_bytes_, bytes);
  }

  peer::SimulatedNet net_{1};
  StreamEnd from_{net_, "from", "to"};
  StreamEnd to_{net_, "to", "from"};
  BodyReceiver receiver_{to_.bodies};
  EventRecorder events_;
  std::uint64_t now_ms_ = 1000;
  std::size_t received_bytes_ = 0;

 private:
  void Take(const std::string& node, const stream::Record& record) override {
    received_bytes_ += record.bytes.size();
    receiver_.BeginRecord(record.number.raw());
    EXPECT_TRUE(Read(record.bytes.bytes()));
    to_.port->Applied(node, record.stream, record.number);
  }
};

class EventBodies : public BodyStreamTest {
 protected:
  EventBodies() : BodyStreamTest(kEventStream) { OpenStream(1); }
  void OpenStream(std::uint64_t epoch) {
    stream_.reset();
    stream_ = std::make_unique<EventStream>(
        *from_.port, "to", kEventStream, stream::Writer{1, epoch}, stream::Term(1), from_.bodies);
  }
  void Flush() override { stream_->Flush(now_ms_); }
  bool Read(std::span<const std::uint8_t> record) override {
    EventCaller caller(events_);
    return ReadEvents(record, caller, &receiver_);
  }
  void Deliver(std::uint32_t slot, const session::MessageRef& message) {
    session::Delivery delivery;
    delivery.message = message;
    stream_->OnDelivery(MakeHandle(slot), delivery);
  }
  [[nodiscard]] bool HasArrived(std::size_t index, const session::MessageRef& sent) const {
    return AsText(events_.messages.at(index)->view().payload) == AsText(sent->view().payload);
  }

  std::unique_ptr<EventStream> stream_;
};

TEST_F(EventBodies, ABodyCrossesOnceAndIsSharedAlthoughEachShardHasItsCopy_G9) {
  for (std::uint32_t wave = 0; wave < 3; ++wave) {
    const session::MessageRef copy = MakePatternMessage("firmware", 100'000);
    for (std::uint32_t slot = 0; slot < 100; ++slot) Deliver(wave * 100 + slot, copy);
    Settle();
  }
  ASSERT_EQ(events_.messages.size(), 300U);
  EXPECT_TRUE(HasArrived(299, MakePatternMessage("firmware", 100'000)));
  EXPECT_EQ(events_.buffers.size(), 1U);
  EXPECT_LT(received_bytes_, 120'000U);
}

TEST_F(EventBodies, PayloadsThatDifferInOneByteAreNotConfused) {
  const session::MessageRef first = MakePatternMessage("t", 3000);
  std::vector<std::uint8_t> payload(first->view().payload.begin(), first->view().payload.end());
  ++payload[700];
  mqtt::MessageView view = first->view();
  view.payload = payload;
  const session::MessageRef second(view);
  for (const session::MessageRef& message : {first, second, first}) Deliver(1, message);
  Settle();
  EXPECT_TRUE(HasArrived(0, first) && HasArrived(1, second) && HasArrived(2, first));
  EXPECT_EQ(events_.buffers.size(), 2U);
}

TEST_F(EventBodies, ASmallMessageIsWrittenOncePerRecord) {
  const session::MessageRef small = MakePatternMessage("small", 1000);
  Deliver(0, MakePatternMessage("large", 50'000));
  for (std::uint32_t slot = 0; slot < 100; ++slot) Deliver(slot, small);
  Settle();
  ASSERT_EQ(events_.order.size(), 101U);
  EXPECT_EQ(events_.order[99], "large");
  EXPECT_EQ(std::ranges::count(events_.order, "small"), 100);
  EXPECT_LT(received_bytes_, 60'000U);
}

TEST_F(EventBodies, OnlyOtherConnectionsAndAcknowledgementsOvertakeALargeBody_G4_G9) {
  Deliver(1, MakePatternMessage("huge", 150'000));
  Deliver(1, MakePatternMessage("after", 10));
  const net::ConnectionHandle successor(0, 1, 2);
  stream_->OnEnded(successor);
  RunUntilReceived(1);
  EXPECT_LT(stream_->GetBacklog({}), 2 * kSmallBodyLimits.window_bytes)
      << "so QoS 0 is not dropped";
  EXPECT_GT(stream_->GetBacklog(MakePatternMessage("t", 9000)->shared_payload()), 100'000U);
  Deliver(2, MakePatternMessage("large", 9000));
  Deliver(3, MakePatternMessage("other", 10));
  stream_->OnPublished({MakeHandle(1), 1}, true);
  Settle();
  EXPECT_THAT(events_.order,
              testing::ElementsAre("other", "published", "large", "huge", "after", "ended"));
}

TEST_F(EventBodies, ATransferContinuesAfterABrokenLink) {
  const session::MessageRef large = MakePatternMessage("large", 100'000);
  Deliver(1, large);
  RunUntilReceived(30'000);
  net_.Cut("from", "to");
  Settle();
  EXPECT_TRUE(events_.order.empty());
  net_.Heal("from", "to");
  Settle();
  EXPECT_TRUE(HasArrived(0, large));
  EXPECT_LT(received_bytes_, 101'000U);
}

TEST_F(EventBodies, ANewStreamReplacesTheBodiesOfTheOldOne) {
  Deliver(1, MakePatternMessage("old", 100'000));
  RunUntilReceived(30'000);
  OpenStream(2);
  const session::MessageRef fresh = MakePatternMessage("new", 50'000, 1);
  Deliver(1, fresh);
  Settle();
  EXPECT_THAT(events_.order, testing::ElementsAre("new"));
  EXPECT_TRUE(HasArrived(0, fresh));
  EXPECT_EQ(to_.bodies.counters.incoming_bytes.Value(), 50'000);
}

TEST_F(EventBodies, TheCacheIsBoundedKeepsALargeBodyAmongSmallOnesAndExpires_G9) {
  const session::MessageRef large = MakePatternMessage("large", 100'000);
  Deliver(1, large);
  for (std::size_t i = 0; i < 200; ++i) Deliver(1, MakePatternMessage("small", 3000, i));
  Settle();
  EXPECT_LE(to_.bodies.counters.incoming_bytes.Value(), 150'000);
  Deliver(2, large);
  Settle();
  EXPECT_EQ(from_.bodies.counters.reused.Value(), 1U);
  now_ms_ += kSmallBodyLimits.cache_ms;
  Settle();
  EXPECT_EQ(from_.bodies.counters.outgoing_bytes.Value(), 0);
  EXPECT_EQ(to_.bodies.counters.incoming_bytes.Value(), 0);
}

TEST_F(EventBodies, ARetainedPageWaitsForAllOfItsBodies) {
  const std::vector page{MakePatternMessage("a", 150'000), MakePatternMessage("b", 10),
                         MakePatternMessage("c", 3000), MakePatternMessage("d", 150'000, 1)};
  stream_->OnRetainedPage(MakeHandle(1), 1, page, {});
  Settle();
  for (std::size_t i = 0; i < page.size(); ++i) EXPECT_TRUE(HasArrived(i, page[i])) << i;
}

// The events streams of two shards between the same nodes.
class TwoShardsBodies : public EventBodies {
 protected:
  static constexpr stream::StreamId kSecondStream{5};

  struct SecondEnd final : wire::Taker {
    SecondEnd(StreamEnd& node, EventRecorder& recorder)
        : end(node), events(recorder), receiver(node.bodies) {}
    void Take(const std::string& node, const stream::Record& record) override {
      receiver.BeginRecord(record.number.raw());
      EventCaller caller(events);
      EXPECT_TRUE(ReadEvents(record.bytes.bytes(), caller, &receiver));
      end.port->Applied(node, record.stream, record.number);
    }

    StreamEnd& end;
    EventRecorder& events;
    BodyReceiver receiver;
  };

  TwoShardsBodies() {
    to_.port->Listen(
        "from", kSecondStream,
        stream::Receiver(kSecondStream, stream::Term(1), {}, stream::Receiver::Memory::kEvery),
        second_end_);
  }
  void Flush() override {
    stream_->Flush(now_ms_);
    if (second_ != nullptr) second_->Flush(now_ms_);
    for (StreamEnd* end : {&from_, &to_})
      end->bodies.pool->EvictExpired(now_ms_, end->bodies.limits);
  }
  void DeliverSecond(const session::MessageRef& message) {
    session::Delivery delivery;
    delivery.message = message;
    second_->OnDelivery(MakeHandle(9), delivery);
  }

  SecondEnd second_end_{to_, events_};
  std::unique_ptr<EventStream> second_ = std::make_unique<EventStream>(
      *from_.port, "to", kSecondStream, stream::Writer{1, 1}, stream::Term(1), from_.bodies);
};

TEST_F(TwoShardsBodies, OnePayloadIsAssembledInOneBufferWhichExpires_G9) {
  const session::MessageRef large = MakePatternMessage("large", 150'000);
  Deliver(1, large);
  RunUntilReceived(30'000);
  DeliverSecond(large);
  Settle();
  EXPECT_TRUE(HasArrived(0, large) && HasArrived(1, large));
  EXPECT_EQ(events_.buffers.size(), 1U);
  for (int round = 0; round < 2; ++round) {
    now_ms_ += kSmallBodyLimits.cache_ms;
    Settle();
  }
  EXPECT_EQ(from_.bodies.pool->CountBytes() + to_.bodies.pool->CountBytes(), 0U);
}

TEST_F(TwoShardsBodies, ATransferSurvivesTheEndOfTheOtherStream) {
  const session::MessageRef large = MakePatternMessage("large", 150'000);
  DeliverSecond(large);
  Deliver(1, large);
  RunUntilReceived(30'000);
  second_.reset();
  Settle();
  ASSERT_EQ(events_.messages.size(), 1U);
  EXPECT_TRUE(HasArrived(0, large));
}

TEST_F(TwoShardsBodies, PayloadsWithTheSameTagAreNotConfused) {
  const session::MessageRef first = MakePatternMessage("t", 50'000);
  std::vector<std::uint8_t> payload(first->view().payload.begin(), first->view().payload.end());
  ++payload[40'000];
  mqtt::MessageView view = first->view();
  view.payload = payload;
  const session::MessageRef second(view);
  for (const session::MessageRef& message : {first, second}) {
    from_.bodies.pool->SetFirstTag(7);
    Deliver(1, message);
    Settle();
  }
  EXPECT_TRUE(HasArrived(0, first) && HasArrived(1, second));
}

TEST_F(TwoShardsBodies, AllCachesTogetherKeepToTheNodesBudget_G9) {
  constexpr std::int64_t kBudget = 250'000;
  stream_.reset();
  second_.reset();
  for (StreamEnd* end : {&from_, &to_}) end->bodies.limits.node_cache_bytes = kBudget;
  OpenStream(2);
  second_ = std::make_unique<EventStream>(*from_.port, "to", kSecondStream, stream::Writer{1, 2},
                                          stream::Term(1), from_.bodies);
  for (std::size_t i = 0; i < 20; ++i) {
    Deliver(1, MakePatternMessage("t", 10'000, 2 * i));
    DeliverSecond(MakePatternMessage("t", 10'000, 2 * i + 1));
  }
  Settle();
  ASSERT_EQ(events_.messages.size(), 40U);
  EXPECT_EQ(to_.bodies.counters.incoming_bytes.Value(), kBudget / 5);
  EXPECT_LE(to_.bodies.pool->CountBytes(), std::size_t{kBudget / 5 + kBudget / 10});
}

// A proxy and the receiving end of its leader.
class RequestBodies : public BodyStreamTest {
 protected:
  RequestBodies() : BodyStreamTest(kRequestStream) {
    streams_.incarnation = 1;
    remote_.emplace(streams_, "to", /*term=*/1);
    proxy_.SetLeader(&*remote_);
  }
  // A new stream stands for a new leader.
  void ChangeLeader() {
    proxy_.SetLeader(nullptr);
    remote_->Reconnect();
    proxy_.SetLeader(&*remote_);
  }
  static request::Publish MakePublish(std::uint32_t slot, std::uint64_t ticket,
                                      const session::MessageRef& message, RequestNumber number) {
    return {{}, {}, message, {MakeHandle(slot)}, {}, {MakeHandle(slot), ticket}, number};
  }
  void Publish(std::uint32_t slot, std::uint64_t ticket, const session::MessageRef& message) {
    proxy_.Submit(MakePublish(slot, ticket, message, {}));
  }
  // Returns how many messages have been dropped so far.
  std::uint64_t RetainQos0(const session::MessageRef& message) {
    proxy_.Submit(request::SetRetained{
        .message = message, .ticket = {MakeHandle(1), 0}, .may_repeat = false});
    return counters_.dropped[static_cast<std::size_t>(session::DropReason::kHandoffFull)].Value();
  }
  void Flush() override { remote_->Flush(now_ms_); }
  bool Read(std::span<const std::uint8_t> record) override {
    return DecodeRequests(
        record, [this](Request&& request) { EncodeRequest(leader_, request); }, &receiver_);
  }

  // What the leader has read, and what it should have, both encoded with inline payloads.
  OperationWriter leader_;
  OperationWriter expected_;
  void Expect(std::uint32_t slot, std::uint64_t ticket, const session::MessageRef& message,
              std::uint64_t number) {
    EncodeRequest(expected_, MakePublish(slot, ticket, message, {number, 1}));
  }

  const session::MessageRef large_ = MakePatternMessage("large", 100'000);
  const session::MessageRef small_ = MakePatternMessage("small", 10);

 private:
  struct NoEvents final : wire::Taker {
    void Take(const std::string&, const stream::Record&) override { ADD_FAILURE(); }
  };

  session::Counters counters_;
  std::vector<Event> client_events_;
  ShardProxy proxy_{NodeNumber(0), client_events_, counters_};
  NoEvents no_events_;
  ShardStreams streams_{0, 1, from_.port.get(), no_events_, from_.bodies};
  std::optional<RemoteLeader> remote_;
};

TEST_F(RequestBodies, NumbersRiseAlthoughOthersOvertakeALargeRequest_G1_G4) {
  Publish(1, 1, large_);
  Publish(1, 2, small_);
  Publish(2, 1, small_);
  Settle();
  EncodeRequest(expected_, request::Resumed{NodeNumber(0)});
  Expect(2, 1, small_, 1);
  Expect(1, 1, large_, 2);
  Expect(1, 2, small_, 3);
  EXPECT_TRUE(leader_.Take() == expected_.Take());
  EXPECT_EQ(to_.bodies.counters.incoming_bytes.Value(), 0);
}

TEST_F(RequestBodies, RetainedQos0ForASlowLeaderIsBounded_G9) {
  const std::string payload(kBacklogMax / 4 + 1, 'x');
  mqtt::MessageView view;
  view.topic = "t";
  view.payload = AsBytes(payload);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(RetainQos0(session::MessageRef(view)), 0U);
  EXPECT_EQ(RetainQos0(session::MessageRef(view)), 1U);
  EXPECT_EQ(RetainQos0(small_), 1U) << "large values do not push out small ones";
  while (received_bytes_ < 2 * payload.size() && now_ms_ < 100'000) Step();
  EXPECT_EQ(RetainQos0(session::MessageRef(view)), 1U) << "the leader has made room";
}

TEST_F(RequestBodies, ANewLeaderGetsWhatWasInTransfer_G1_G4) {
  Publish(1, 1, large_);
  Publish(1, 2, small_);
  Publish(2, 1, small_);
  RunUntilReceived(30'000);
  ChangeLeader();
  static_cast<void>(leader_.Take());
  Settle();
  Expect(2, 1, small_, 1);
  Expect(1, 1, large_, 2);
  Expect(1, 2, small_, 3);
  EncodeRequest(expected_, request::Resumed{NodeNumber(0)});
  EXPECT_TRUE(leader_.Take() == expected_.Take());
}

TEST(BodyRecords, InvalidOperationsMakeARecordUnreadable) {
  const auto encode = [](BodyKind kind, std::uint32_t size = 0, std::string_view chunk = {}) {
    FieldWriter out;
    out.Put(static_cast<std::uint8_t>(kind));
    out.Put(std::uint64_t{1});
    const bool begins = kind == BodyKind::kBegin || kind == BodyKind::kBeginTagged;
    if (kind == BodyKind::kBeginTagged) out.Put(std::uint64_t{7});
    if (begins) out.Put(size);
    if (begins || kind == BodyKind::kChunk) out.PutBytes(AsBytes(chunk));
    return std::string(out.text());
  };
  EventWriter writer;
  writer.DetachAbove(0);
  session::Delivery delivery;
  delivery.message = MakePatternMessage("t", 4);
  writer.OnDelivery(MakeHandle(1), delivery);
  const std::string detached(AsText(writer.Take()));
  const std::string half = encode(BodyKind::kBegin, 4, "ab");
  const std::string attach = encode(BodyKind::kAttach);
  const std::string whole = half + encode(BodyKind::kChunk, 0, "cd");
  const auto is_readable = [](const std::string& record) {
    BodyEnvironment environment;
    BodyReceiver receiver(environment);
    EventRecorder events;
    EventCaller caller(events);
    return ReadEvents(AsBytes(record), caller, &receiver);
  };
  EXPECT_TRUE(is_readable(whole + attach + detached + encode(BodyKind::kRelease)));
  const std::string tagged = encode(BodyKind::kBeginTagged, 4, "abcd");
  EXPECT_TRUE(is_readable(tagged + attach + detached));
  EXPECT_FALSE(is_readable(tagged.substr(0, 12))) << "cut off in the tag";
  EXPECT_FALSE(is_readable(half + tagged)) << "begun twice";
  EXPECT_FALSE(is_readable(whole + detached)) << "not attached";
  EXPECT_FALSE(is_readable(half + attach)) << "incomplete";
  EXPECT_FALSE(is_readable(half + half)) << "begun twice";
  EXPECT_FALSE(is_readable(half + encode(BodyKind::kChunk, 0, "cde"))) << "too long";
  EXPECT_FALSE(is_readable(whole + encode(BodyKind::kRelease) + attach)) << "released";
  EXPECT_FALSE(is_readable(encode(BodyKind::kChunk, 0, "ab"))) << "unknown";
  EXPECT_FALSE(is_readable(encode(BodyKind::kBegin, UINT32_MAX, "ab"))) << "larger than a packet";
}

TEST(BodyPool, LendsABufferOnlyOnceItIsFull) {
  BodyPool pool;
  const BodyPool::Handle buffer = pool.Open(1, 4, {});
  ASSERT_TRUE(buffer->Write(0, AsBytes("ab")));
  EXPECT_FALSE(pool.FindComplete(4));
  ASSERT_TRUE(buffer->Write(2, AsBytes("cd")));
  EXPECT_EQ(pool.FindComplete(4).bytes().data(), buffer->bytes().bytes().data());
  EXPECT_FALSE(pool.FindComplete(5));
}

}  // namespace
}  // namespace tern::replica
