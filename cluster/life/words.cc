#include "cluster/life/words.h"

#include "storage/base/fields.h"

namespace tern::life {
namespace {

using directory::LeaseAnswer;
using directory::LeaseQuestion;
using directory::PlaceChange;

constexpr std::uint8_t kSplitStepKind = 11;  // 10 is reserved.
constexpr unsigned kDiskDemoted = 1;
constexpr unsigned kDiskWantsReply = 2;

void Put(FieldWriter& out, const Wish& wish) {
  out.PutText(wish.name);
  out.Append(wish.disk);
  out.PutText(wish.address);
  out.Put(wish.boot.number);
  out.Put(wish.boot.nonce);
  out.Put(wish.version.raw());
}

void Put(FieldWriter& out, const LeaseQuestion& question) {
  out.Put(question.node.raw());
  out.Put(question.incarnation.raw());
  out.Put(question.number);
  out.Put(question.applied.raw());
  out.Put(static_cast<std::uint32_t>(question.unreachable.size()));
  for (const directory::NodeId node : question.unreachable) out.Put(node.raw());
}

void Put(FieldWriter& out, const LeaseAnswer& answer) {
  out.Put(answer.number);
  out.Put(static_cast<std::uint8_t>(answer.refusal));
  out.Put(answer.committed.raw());
  out.Put(answer.all_applied.raw());
}

void Put(FieldWriter& out, const Goodbye& goodbye) {
  out.Put(goodbye.node.raw());
  out.Put(goodbye.incarnation.raw());
}

void Put(FieldWriter& out, const Denial& denial) {
  out.Put(static_cast<std::uint8_t>(denial.refusal));
}

void Put(FieldWriter& out, const Order& order) {
  out.Put(order.node.raw());
  out.Put(static_cast<std::uint8_t>(order.duty));
}

void Put(FieldWriter& out, const PlaceChange& change) {
  out.Put(static_cast<std::uint8_t>(change.kind));
  out.Put(change.shard.raw());
  out.Put(change.node.raw());
  out.Put(change.replica.raw());
}

void Put(FieldWriter& out, const DiskReport& report) {
  out.Put(report.node.raw());
  out.Put(report.latency_ms);
  out.Put(static_cast<std::uint8_t>((report.demoted ? kDiskDemoted : 0U) |
                                    (report.wants_reply ? kDiskWantsReply : 0U)));
}

void Put(FieldWriter& out, const directory::ProfileEntry& entry) {
  out.Put(entry.node.raw());
  out.Put(entry.incarnation.raw());
  directory::PutProfile(out, entry.profile);
}

void Put(FieldWriter& out, const directory::SplitStep& step) {
  directory::PutSplitStep(out, step);
}

directory::ProfileEntry GetProfileEntry(FieldReader& in) {
  const directory::NodeId node(in.Get<std::uint64_t>());
  const directory::Incarnation incarnation(in.Get<std::uint64_t>());
  return {node, incarnation, directory::GetProfile(in)};
}

Wish GetWish(FieldReader& in) {
  Wish wish;
  wish.name = in.GetText();
  for (std::uint8_t& byte : wish.disk) byte = in.Get<std::uint8_t>();
  wish.address = in.GetText();
  wish.boot.number = in.Get<std::uint64_t>();
  wish.boot.nonce = in.Get<std::uint64_t>();
  wish.version = directory::FormatVersion(in.Get<std::uint16_t>());
  in.Demand(!wish.name.empty());
  return wish;
}

LeaseQuestion GetQuestion(FieldReader& in) {
  LeaseQuestion question;
  question.node = directory::NodeId(in.Get<std::uint64_t>());
  question.incarnation = directory::Incarnation(in.Get<std::uint64_t>());
  question.number = in.Get<std::uint64_t>();
  question.applied = raft::LogIndex(in.Get<std::uint64_t>());
  for (std::uint32_t left = in.GetCount(8); left > 0; --left) {
    question.unreachable.emplace_back(in.Get<std::uint64_t>());
  }
  in.Demand(question.unreachable.size() <= directory::kNodesMax);
  return question;
}

LeaseAnswer GetAnswer(FieldReader& in) {
  LeaseAnswer answer;
  answer.number = in.Get<std::uint64_t>();
  answer.refusal = static_cast<directory::LeaseRefusal>(in.Get<std::uint8_t>());
  in.Demand(answer.refusal <= directory::LeaseRefusal::kNotLinked);
  answer.committed = raft::LogIndex(in.Get<std::uint64_t>());
  answer.all_applied = raft::LogIndex(in.Get<std::uint64_t>());
  return answer;
}

Goodbye GetGoodbye(FieldReader& in) {
  const directory::NodeId node(in.Get<std::uint64_t>());
  return {node, directory::Incarnation(in.Get<std::uint64_t>())};
}

Denial GetDenial(FieldReader& in) {
  const auto refusal = static_cast<directory::NodeRefusal>(in.Get<std::uint8_t>());
  in.Demand(refusal <= directory::NodeRefusal::kLastVoters);
  return {refusal};
}

Order GetOrder(FieldReader& in) {
  const directory::NodeId node(in.Get<std::uint64_t>());
  const auto duty = static_cast<directory::Node::Duty>(in.Get<std::uint8_t>());
  in.Demand(duty <= directory::Node::Duty::kLeaving);
  return {node, duty};
}

PlaceChange GetChange(FieldReader& in) {
  PlaceChange change;
  change.kind = static_cast<PlaceChange::Kind>(in.Get<std::uint8_t>());
  in.Demand(change.kind == PlaceChange::Kind::kPromote ||
            change.kind == PlaceChange::Kind::kWithdraw);
  change.shard = directory::ShardNumber(in.Get<std::uint16_t>());
  change.node = directory::NodeId(in.Get<std::uint64_t>());
  change.replica = raft::ReplicaId(in.Get<std::uint64_t>());
  return change;
}

DiskReport GetDiskReport(FieldReader& in) {
  DiskReport report;
  report.node = directory::NodeId(in.Get<std::uint64_t>());
  report.latency_ms = in.Get<std::uint32_t>();
  const unsigned flags = in.Get<std::uint8_t>();
  in.Demand(flags <= (kDiskDemoted | kDiskWantsReply));
  report.demoted = (flags & kDiskDemoted) != 0;
  report.wants_reply = (flags & kDiskWantsReply) != 0;
  return report;
}

}  // namespace

SharedBytes EncodeWord(const Word& word) {
  FieldWriter out;
  const bool is_split = std::holds_alternative<directory::SplitStep>(word);
  out.Put(is_split ? kSplitStepKind : static_cast<std::uint8_t>(word.index() + 1));
  std::visit([&out](const auto& fields) { Put(out, fields); }, word);
  return SharedBytes::Copy(AsBytes(out.text()));
}

std::optional<Word> DecodeWord(const SharedBytes& bytes) {
  FieldReader in(bytes.bytes());
  std::optional<Word> word;
  switch (in.Get<std::uint8_t>()) {
    case 1:
      word = GetWish(in);
      break;
    case 2:
      word = GetQuestion(in);
      break;
    case 3:
      word = GetAnswer(in);
      break;
    case 4:
      word = GetGoodbye(in);
      break;
    case 5:
      word = GetDenial(in);
      break;
    case 6:
      word = GetOrder(in);
      break;
    case 7:
      word = GetChange(in);
      break;
    case 8:
      word = GetDiskReport(in);
      break;
    case 9:
      word = GetProfileEntry(in);
      break;
    case kSplitStepKind:
      word = directory::GetSplitStep(in);
      break;
    default:
      return std::nullopt;
  }
  if (!in.Complete()) return std::nullopt;
  return word;
}

std::optional<DiskReport> DecodeDiskReport(const SharedBytes& bytes) {
  const std::optional<Word> message = DecodeWord(bytes);
  if (!message || !std::holds_alternative<DiskReport>(*message)) return std::nullopt;
  return std::get<DiskReport>(*message);
}

}  // namespace tern::life
