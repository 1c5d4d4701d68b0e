#include "cluster/wire/stream_port.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "storage/base/check.h"

namespace tern::wire {

using stream::Frame;

namespace {

// Refusals that wait for a lane to their node. A sender whose refusal is dropped asks again when
// the lane breaks or it hears of another term, so this exceeds the streams of 1,024 shards.
constexpr std::size_t kRefusalsMax = 8192;
// Delayed answers to a node are sent when one of these is reached.
constexpr std::size_t kDelayedBytesMax = std::size_t{64} << 10U;
constexpr std::uint64_t kAnswerDelayMs = 50;

}  // namespace

StreamPort::StreamPort(peer::Channel& channel, peer::Lane lane, Post post)
    : channel_(channel), lane_(lane), post_(std::move(post)) {
  channel_.SetOwner(lane.kind, this);
}

stream::Sender& StreamPort::OpenSender(const std::string& node, stream::StreamId stream,
                                       const stream::Writer& writer,
                                       const stream::SenderLimits& limits) {
  const auto [made, is_new] = nodes_[node].outgoing.try_emplace(
      stream, Outgoing{stream::Sender(stream, writer, limits), stream::Term(0)});
  TERN_CHECK(is_new, "a node has one stream of a name to another");
  made->second.sender.SkipAttempts(nodes_[node].closed_attempt);
  made->second.sender.SetDirectoryIndex(directory_index_);
  made->second.sender.ReportPushes(nodes_[node].may_send);
  return made->second.sender;
}

void StreamPort::SetTerm(const std::string& node, stream::StreamId stream, stream::Term term) {
  Node& to = nodes_[node];
  const auto found = to.outgoing.find(stream);
  TERN_CHECK(found != to.outgoing.end(), "a term is set of a stream that was opened");
  found->second.term = term;
  Connect(to, found->second);
}

void StreamPort::CloseSender(const std::string& node, stream::StreamId stream) {
  Node& to = nodes_[node];
  if (const auto closed = to.outgoing.extract(stream))
    to.closed_attempt = std::max(to.closed_attempt, closed.mapped().sender.attempt());
}

void StreamPort::Listen(const std::string& node, stream::StreamId stream,
                        const stream::Receiver& receiver, Taker& taker) {
  Resign(node, stream);
  nodes_[node].incoming.try_emplace(stream, Incoming{receiver, &taker, {}});
}

void StreamPort::Resign(const std::string& node, stream::StreamId stream) {
  Node& from = nodes_[node];
  const auto found = from.incoming.find(stream);
  if (found == from.incoming.end()) return;
  // A sender waits for the response to its Open for as long as the lane is up.
  for (const Frame& unsent : found->second.owed) {
    if (std::holds_alternative<stream::Refused>(unsent)) from.resigned.push_back(unsent);
  }
  if (const auto refused = found->second.receiver.Resign()) from.resigned.emplace_back(*refused);
  from.incoming.erase(found);
}

void StreamPort::Applied(const std::string& node, stream::StreamId stream, stream::Number through,
                         bool tell) {
  Node& from = nodes_[node];
  const auto found = from.incoming.find(stream);
  if (found != from.incoming.end()) found->second.receiver.Applied(through, tell);
  from.may_answer = true;
}

void StreamPort::Tell(const std::string& node, stream::StreamId stream) {
  Node& from = nodes_[node];
  const auto found = from.incoming.find(stream);
  if (found != from.incoming.end()) found->second.receiver.Tell();
  from.may_answer = true;
}

void StreamPort::AnswerLater(const std::string& node, const stream::Record& record) {
  Node& from = nodes_[node];
  const auto found = from.incoming.find(record.stream);
  if (found == from.incoming.end()) return;
  found->second.receiver.Applied(record.number, /*tell=*/false);
  found->second.has_delayed_answer = true;
  from.delayed_bytes += record.bytes.size();
}

void StreamPort::ReleaseDelayedAnswers(std::uint64_t now_ms) {
  for (auto& [name, node] : nodes_) {
    if (node.delayed_bytes == 0) continue;
    if (node.answer_due_ms == 0) node.answer_due_ms = now_ms + kAnswerDelayMs;
    // Beside records they need no write of their own.
    const std::uint64_t due_ms = node.answer_due_ms - (node.may_send ? kAnswerDelayMs / 5 : 0);
    if (node.delayed_bytes < kDelayedBytesMax && now_ms < due_ms) continue;
    node.may_answer = true;
    node.delayed_bytes = node.answer_due_ms = 0;
    for (auto& [stream, incoming] : node.incoming) {
      if (std::exchange(incoming.has_delayed_answer, false)) incoming.receiver.Tell();
    }
  }
}

void StreamPort::SetDirectoryIndex(std::uint64_t index) {
  if (std::exchange(directory_index_, index) == index) return;
  for (auto& [name, node] : nodes_) {
    for (auto& [stream, outgoing] : node.outgoing) outgoing.sender.SetDirectoryIndex(index);
    Work(name, node);
  }
}

void StreamPort::Flush() {
  for (auto& [name, node] : nodes_) Pump(node);
}

// Peer thread, these four.
void StreamPort::OnFrames(peer::Batch batch) {
  post_([this, shared = std::make_shared<peer::Batch>(std::move(batch))] { Received(shared); });
}

void StreamPort::OnUp(const peer::Identity& peer, peer::Lane, peer::Direction direction) {
  post_([this, name = peer.node, direction] { Changed(name, direction, true); });
}

void StreamPort::OnDown(const peer::Identity& peer, peer::Lane, peer::Direction direction) {
  post_([this, name = peer.node, direction] { Changed(name, direction, false); });
}

void StreamPort::OnRoom(const peer::Identity&, peer::Lane) {
  post_([] {});
}

void StreamPort::Changed(const std::string& name, peer::Direction direction, bool up) {
  Node& node = nodes_[name];
  (direction == peer::Direction::kTo ? node.up_to : node.up_from) = up;
  if (!up) {
    for (auto& [stream, outgoing] : node.outgoing) outgoing.sender.Disconnected();
    if (direction == peer::Direction::kFrom) {
      for (auto& [stream, incoming] : node.incoming) {
        incoming.receiver.Close();
        incoming.owed.clear();
      }
      node.inbox.clear();
      node.inbox_at = 0;
      node.resigned.clear();
    }
    return;
  }
  if (direction == peer::Direction::kTo) node.link = channel_.Find(name);
  for (auto& [stream, outgoing] : node.outgoing) Connect(node, outgoing);
}

void StreamPort::Connect(Node& node, Outgoing& outgoing) {
  if (!node.up_to || !node.up_from || outgoing.term == stream::Term(0)) return;
  outgoing.sender.Connected(outgoing.term);
  node.may_send = true;
}

void StreamPort::Received(const std::shared_ptr<peer::Batch>& batch) {
  const std::string name = batch->from().node;
  Node& node = nodes_[name];
  node.inbox.push_back(std::move(*batch));
  Work(name, node);
}

void StreamPort::Work(const std::string& name, Node& node) {
  while (!node.inbox.empty()) {
    const std::vector<peer::Frame>& frames = node.inbox.front().frames();
    while (node.inbox_at < frames.size()) {
      const peer::Frame& frame = frames[node.inbox_at];
      std::optional<Frame> decoded;
      if (frame.kind == kStreamFrame) decoded = stream::Decode(frame.bytes);
      if (!decoded) {
        counters_.broken.Add();
      } else if (!Take(name, node, *decoded)) {
        return;
      }
      ++node.inbox_at;
    }
    node.inbox.pop_front();
    node.inbox_at = 0;
  }
}

bool StreamPort::Take(const std::string& name, Node& node, const Frame& frame) {
  if (const auto* record = std::get_if<stream::Record>(&frame)) {
    return TakeRecord(name, node, *record);
  }
  if (const auto* open = std::get_if<stream::Open>(&frame)) TakeOpen(node, *open);
  if (const auto* opened = std::get_if<stream::Opened>(&frame)) TakeAnswer(node, *opened);
  if (const auto* refused = std::get_if<stream::Refused>(&frame)) TakeAnswer(node, *refused);
  if (const auto* applied = std::get_if<stream::Applied>(&frame)) TakeAnswer(node, *applied);
  return true;
}

bool StreamPort::TakeRecord(const std::string& name, Node& node, const stream::Record& record) {
  const auto found = node.incoming.find(record.stream);
  if (found == node.incoming.end()) {
    counters_.stray.Add();
    return true;
  }
  switch (found->second.receiver.Receive(record, directory_index_)) {
    case stream::Receiver::Verdict::kTake:
      counters_.records.Add();
      found->second.taker->Take(name, record);
      return true;
    case stream::Receiver::Verdict::kDuplicate:
      counters_.duplicates.Add();
      node.may_answer = true;
      return true;
    case stream::Receiver::Verdict::kBehind:
      counters_.waits.Add();
      return false;
    case stream::Receiver::Verdict::kNotOpen:
      counters_.stray.Add();
      return true;
    case stream::Receiver::Verdict::kBroken:
      counters_.broken.Add();
      found->second.receiver.Close();
      return true;
  }
  return true;
}

void StreamPort::TakeOpen(Node& node, const stream::Open& open) {
  const auto found = node.incoming.find(open.stream);
  if (found == node.incoming.end()) {
    // Nobody holds that office here. It may begin, so the sender asks again when it is told.
    counters_.stray.Add();
    if (node.resigned.size() >= kRefusalsMax) return;
    node.resigned.emplace_back(
        stream::Refused{open.stream, open.attempt, stream::Reason::kOtherTerm, stream::Term(0)});
    return;
  }
  node.may_answer = true;
  Incoming& incoming = found->second;
  incoming.owed.clear();
  const auto answer = incoming.receiver.Receive(open);
  if (const auto* opened = std::get_if<stream::Opened>(&answer)) {
    incoming.owed.emplace_back(*opened);
  } else {
    incoming.owed.emplace_back(std::get<stream::Refused>(answer));
  }
}

template <typename Answer>
void StreamPort::TakeAnswer(Node& node, const Answer& answer) {
  const auto found = node.outgoing.find(answer.stream);
  if (found == node.outgoing.end()) return counters_.stray.Add();
  stream::Sender& sender = found->second.sender;
  const auto before = sender.state();
  if (!sender.Receive(answer)) {
    counters_.broken.Add();
    sender.Disconnected();
  } else if (sender.state() != before) {
    node.may_send = true;
    (sender.state() == stream::Sender::State::kOpen ? counters_.opened : counters_.refused).Add();
  }
}

void StreamPort::SendAnswers(Node& node) {
  for (auto& [stream, incoming] : node.incoming) {
    while (!incoming.owed.empty() && Send(node, incoming.owed.front())) incoming.owed.pop_front();
    if (incoming.owed.empty()) {
      const auto answer = incoming.receiver.TakeAnswer();
      if (answer && !Send(node, *answer)) incoming.owed.emplace_back(*answer);
    }
    if (!incoming.owed.empty()) node.may_answer = true;
  }
}

void StreamPort::SendRecords(Node& node) {
  for (auto& [stream, outgoing] : node.outgoing) {
    while (const auto frame = outgoing.sender.Next()) {
      if (!Send(node, *frame)) {
        node.may_send = true;
        break;
      }
      outgoing.sender.Sent();
    }
  }
}

// Answers first: they free what others hold for us.
void StreamPort::Pump(Node& node) {
  if (!node.up_to || !node.link) return;
  while (!node.resigned.empty() && Send(node, node.resigned.front())) node.resigned.pop_front();
  if (std::exchange(node.may_answer, false)) SendAnswers(node);
  if (std::exchange(node.may_send, false)) SendRecords(node);
  if (std::exchange(node.needs_flush, false)) node.link->Flush(lane_);
}

bool StreamPort::Send(Node& node, const Frame& frame) {
  node.needs_flush = true;
  return node.link->Send(lane_, kStreamFrame, stream::Encode(frame)) == peer::SendResult::kQueued;
}

}  // namespace tern::wire
