#include "cluster/life/admission.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "storage/base/fields.h"

namespace tern::life {
namespace {

constexpr std::uint8_t kAdmissionVersion = 1;
// Part of the protocol: a joining node reads the number that follows.
constexpr std::string_view kWrittenFormatText = "the cluster writes ";

std::string Text(const directory::Node& node) {
  return life::Text({node.name, node.disk, node.address, node.id});
}

Record RecordOf(const directory::Directory& directory, std::uint16_t sections,
                bool spreads_retained) {
  Record record;
  record.sections = sections;
  record.spreads_retained = spreads_retained;
  record.cluster = directory.cluster();
  record.shards = directory.placement().bootstrap_shards();
  for (const auto& [id, node] : directory.nodes().all()) {
    if (!node.Gone()) record.founders.push_back({node.name, node.disk, node.address, id});
  }
  std::ranges::sort(record.founders, {}, &Founder::name);
  return record;
}

}  // namespace

std::vector<std::uint8_t> EncodeNewcomer(const Newcomer& newcomer) {
  FieldWriter out;
  out.Put(kAdmissionVersion);
  out.PutText(newcomer.self.name);
  out.Append(newcomer.self.disk);
  out.PutText(newcomer.self.address);
  out.Put(newcomer.shards);
  out.Put(newcomer.version.raw());
  out.Append(newcomer.cluster);
  return out.Take();
}

std::optional<Newcomer> DecodeNewcomer(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  in.Demand(in.Get<std::uint8_t>() == kAdmissionVersion);
  Newcomer newcomer;
  newcomer.self.name = in.GetText();
  in.Fill(newcomer.self.disk);
  newcomer.self.address = in.GetText();
  newcomer.shards = in.Get<std::uint16_t>();
  newcomer.version = directory::FormatVersion(in.Get<std::uint16_t>());
  in.Fill(newcomer.cluster);
  in.Demand(!newcomer.self.name.empty() && !newcomer.self.address.empty());
  if (!in.Complete()) return std::nullopt;
  return newcomer;
}

std::vector<std::uint8_t> EncodeAdmission(const Admission& admission) {
  FieldWriter out;
  out.Put(kAdmissionVersion);
  out.PutText(admission.refusal);
  out.Put(static_cast<std::uint8_t>(admission.loss));
  out.Put(static_cast<std::uint8_t>(admission.record.has_value()));
  if (admission.record) PutRecord(out, *admission.record);
  return out.Take();
}

std::optional<Admission> DecodeAdmission(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  in.Demand(in.Get<std::uint8_t>() == kAdmissionVersion);
  Admission admission;
  admission.refusal = in.GetText();
  admission.loss = static_cast<Loss>(in.Get<std::uint8_t>());
  in.Demand(admission.loss <= Loss::kLeft);
  if (in.Get<std::uint8_t>() != 0) admission.record = GetRecord(in, true);
  if (!in.Complete()) return std::nullopt;
  return admission;
}

std::optional<directory::FormatVersion> FindWrittenFormat(std::string_view refusal) {
  const std::size_t found = refusal.find(kWrittenFormatText);
  if (found == std::string_view::npos) return std::nullopt;
  refusal.remove_prefix(found + kWrittenFormatText.size());
  std::uint16_t format = 0;
  std::from_chars(refusal.data(), refusal.data() + refusal.size(), format);
  return directory::FormatVersion(format);
}

Admission Receive(const directory::Directory& directory, std::uint16_t sections,
                  const Newcomer& newcomer, bool spreads_retained) {
  const directory::Nodes& nodes = directory.nodes();
  const std::string who = Text(newcomer.self);
  const auto refuse = [&](const std::string& because) {
    return Admission{who + " cannot join: " + because, Loss::kNone, std::nullopt};
  };
  if (!directory.founded()) return {};
  if (newcomer.cluster != directory::ClusterId() && newcomer.cluster != directory.cluster()) {
    return refuse("its data directory belongs to another cluster");
  }
  const directory::Node* const known = nodes.FindDisk(newcomer.self.disk);
  if (known != nullptr && known->Gone()) {
    return {who + ": " + std::string(Sentence(directory::NodeRefusal::kGone)),
            known->life == directory::Node::Life::kLeft ? Loss::kLeft : Loss::kReplaced,
            std::nullopt};
  }
  const directory::FormatVersion written = directory.GetFormat();
  if (newcomer.version < written) {
    return refuse("it supports data formats up to " + std::to_string(newcomer.version.raw()) +
                  ", but " + std::string(kWrittenFormatText) + std::to_string(written.raw()) +
                  "; upgrade the node, and remove its cluster.formats");
  }
  if (known != nullptr) return {{}, Loss::kNone, RecordOf(directory, sections, spreads_retained)};
  // Twice as many prepare a split.
  const std::uint32_t shards = directory.placement().GetTargetShards();
  if (newcomer.shards != shards && (newcomer.shards != 2 * shards || written < kSplitsShards)) {
    return refuse("its cluster.shards is " + std::to_string(newcomer.shards) +
                  ", but the cluster has " + std::to_string(shards));
  }
  const directory::Node* const namesake = nodes.FindName(newcomer.self.name);
  if (namesake != nullptr && namesake->life != directory::Node::Life::kDown) {
    return refuse(Text(*namesake) +
                  " has the same name and is not down yet; if it has stopped, wait a few seconds. "
                  "Otherwise stop it to replace it, or set a unique node.name");
  }
  return {};
}

std::vector<std::uint8_t> FrontDesk::Answer(std::span<const std::uint8_t> question) {
  if (const auto survey = DecodeSurveyRequest(question)) return surveys_.Answer(*survey);
  const std::optional<Newcomer> newcomer = DecodeNewcomer(question);
  if (!newcomer) return {};
  const std::scoped_lock lock(mutex_);
  if (asked_.size() < directory::kNodesMax) asked_[newcomer->self.disk] = *newcomer;
  const auto answer = answers_.find(newcomer->self.disk);
  Admission admission = answer == answers_.end() ? Admission() : answer->second;
  if (!quorum_problem_.empty() && !admission.record &&
      newcomer->cluster == directory::ClusterId()) {
    admission.refusal = Text(newcomer->self) + " cannot join: " + quorum_problem_;
  }
  return EncodeAdmission(admission);
}

void FrontDesk::SetQuorumProblem(std::string problem) {
  const std::scoped_lock lock(mutex_);
  quorum_problem_ = std::move(problem);
}

std::vector<Newcomer> FrontDesk::TakeAsked() {
  const std::scoped_lock lock(mutex_);
  std::vector<Newcomer> asked;
  for (auto& [disk, newcomer] : std::exchange(asked_, {})) asked.push_back(std::move(newcomer));
  return asked;
}

void FrontDesk::Tell(const Newcomer& newcomer, Admission admission) {
  const std::scoped_lock lock(mutex_);
  // Whoever asks still is told anew soon.
  if (answers_.size() >= directory::kNodesMax) answers_.clear();
  answers_[newcomer.self.disk] = std::move(admission);
}

}  // namespace tern::life
