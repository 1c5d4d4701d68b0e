#include "cluster/question/questions.h"

#include <algorithm>
#include <random>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/fields.h"

namespace tern::question {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kQuestion};
constexpr peer::FrameKind kQuestion(1);
constexpr peer::FrameKind kAnswer(2);

// An answer to an earlier process of this node must not fit a question of this one.
std::uint64_t AnyNumber() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

}  // namespace

Questions::Questions(peer::Channel& channel, std::size_t bytes_max)
    : channel_(channel), bytes_max_(bytes_max), last_number_(AnyNumber()) {
  channel.SetOwner(peer::LaneClass::kQuestion, this);
}

Questions::~Questions() {
  EndAnswering();
}

// ---- Asking -----------------------------------------------------------------------------------

std::vector<Reply> Questions::Ask(const std::vector<Question>& questions,
                                  std::chrono::milliseconds patience) {
  const Clock::time_point until = Clock::now() + patience;
  std::vector<Reply> replies(questions.size());
  std::vector<std::uint64_t> numbers;
  for (std::size_t i = 0; i < questions.size(); ++i) {
    TERN_CHECK(questions[i].bytes.size() <= bytes_max_, "a question fits into a frame");
    std::uint64_t number = 0;
    {
      const std::lock_guard lock(mutex_);
      number = ++last_number_;
      awaited_.emplace(number, Awaited{questions[i].node, &replies[i]});
    }
    numbers.push_back(number);
    FieldWriter frame;
    frame.Put(number);
    frame.Put(static_cast<std::uint32_t>(patience.count()));
    frame.Append(questions[i].bytes);
    if (Send(questions[i].node, kQuestion, frame.Take())) continue;
    const std::lock_guard lock(mutex_);
    replies[i].kind = Reply::Kind::kUnreached;
    awaited_.erase(number);
  }
  std::unique_lock lock(mutex_);
  replied_.wait_until(lock, until, [&] {
    return std::ranges::none_of(numbers,
                                [this](std::uint64_t number) { return awaited_.contains(number); });
  });
  for (const std::uint64_t number : numbers) awaited_.erase(number);
  return replies;
}

bool Questions::Send(const std::string& node, peer::FrameKind kind, Bytes frame) {
  const std::shared_ptr<peer::Link> link = channel_.Find(node);
  if (link == nullptr) return false;
  if (link->Send(kLane, kind, SharedBytes::Copy(frame)) != peer::SendResult::kQueued) return false;
  link->Flush(kLane);
  return true;
}

void Questions::TakeAnswer(const std::string& node, std::span<const std::uint8_t> frame) {
  FieldReader reader(frame);
  const auto number = reader.Get<std::uint64_t>();
  if (!reader.ok()) return;
  const std::lock_guard lock(mutex_);
  const auto awaited = awaited_.find(number);
  if (awaited == awaited_.end() || awaited->second.node != node) return;
  const auto bytes = frame.subspan(sizeof(number));
  *awaited->second.reply = {Reply::Kind::kAnswered, {bytes.begin(), bytes.end()}};
  awaited_.erase(awaited);
  replied_.notify_all();
}

void Questions::OnUp(const peer::Identity&, peer::Lane, peer::Direction) {
  const std::lock_guard lock(mutex_);
  arrived_.notify_all();
}

// What was on the broken lane, there or back, is lost. The other end knows that as well, and waits
// for no answer any more.
void Questions::OnDown(const peer::Identity& peer, peer::Lane, peer::Direction) {
  std::deque<Received> unanswered;  // ends without the lock: its credit goes to the channel
  const std::lock_guard lock(mutex_);
  for (Received& each : std::exchange(received_, {})) {
    (each.batch->from().node == peer.node ? unanswered : received_).push_back(std::move(each));
  }
  for (auto each = awaited_.begin(); each != awaited_.end();) {
    if (each->second.node != peer.node) {
      ++each;
      continue;
    }
    each->second.reply->kind = Reply::Kind::kUnreached;
    each->second.reply->lost = true;
    each = awaited_.erase(each);
  }
  replied_.notify_all();
}

// ---- Answering --------------------------------------------------------------------------------

void Questions::OnFrames(peer::Batch batch) {
  const auto shared = std::make_shared<const peer::Batch>(std::move(batch));
  const std::vector<peer::Frame>& frames = shared->frames();
  for (std::size_t i = 0; i < frames.size(); ++i) {
    if (frames[i].kind == kAnswer) TakeAnswer(shared->from().node, frames[i].bytes.bytes());
    if (frames[i].kind != kQuestion) continue;
    const std::lock_guard lock(mutex_);
    if (ending_) continue;
    received_.push_back({shared, i, Clock::now()});
    arrived_.notify_one();
  }
}

void Questions::BeginAnswering(Answer answer) {
  for (std::size_t i = 0; i < kThreads; ++i) {
    threads_.emplace_back([this, answer] { Work(answer); });
  }
}

void Questions::EndAnswering() {
  std::deque<Received> unanswered;  // ends without the lock: its credit goes to the channel
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
    unanswered.swap(received_);
    arrived_.notify_all();
  }
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

std::deque<Questions::Received>::iterator Questions::NextToServe() {
  return std::ranges::find_if(received_, [this](const Received& each) {
    const std::shared_ptr<peer::Link> link = channel_.Find(each.batch->from().node);
    return link != nullptr && link->Up(kLane);
  });
}

void Questions::Work(const Answer& answer) {
  for (;;) {
    std::unique_lock lock(mutex_);
    auto next = received_.end();
    arrived_.wait(lock, [&] { return ending_ || (next = NextToServe()) != received_.end(); });
    if (ending_) return;
    const Received received = std::move(*next);
    received_.erase(next);
    lock.unlock();
    Serve(received, answer);
  }
}

void Questions::Serve(const Received& received, const Answer& answer) {
  const std::span<const std::uint8_t> frame =
      received.batch->frames()[received.frame].bytes.bytes();
  FieldReader reader(frame);
  const auto number = reader.Get<std::uint64_t>();
  const std::chrono::milliseconds patience(reader.Get<std::uint32_t>());
  // Nobody waits any more: doing it now would surprise.
  if (!reader.ok() || Clock::now() > received.at + patience) return;
  const Bytes bytes = answer(frame.last(reader.left()));
  TERN_CHECK(bytes.size() <= bytes_max_, "an answer fits into a frame");
  FieldWriter reply;
  reply.Put(number);
  reply.Append(bytes);
  // Not sent: who asked has gone, or learns it by waiting.
  static_cast<void>(Send(received.batch->from().node, kAnswer, reply.Take()));
}

}  // namespace tern::question
