#include "cluster/bootstrap/membership_watch.h"

#include <memory>
#include <optional>
#include <utility>

#include "cluster/peer/hello.h"
#include "storage/base/damage.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/home/identity.h"

namespace tern::bootstrap {

using peer::Meeting;

peer::Identity MakeIdentity(const Membership& membership, peer::Boot boot) {
  const life::Record& record = membership.record;
  const directory::NodeId id = record.IdAt(*record.PlaceOf(membership.self.name));
  return {home::ToText(record.cluster), membership.self.name,
          peer::Incarnation(record.OfFounders() ? 1 : id.raw()), boot};
}

MembershipWatch::MembershipWatch(Options options, const Membership& membership, peer::Boot boot)
    : options_(std::move(options)), membership_(membership), boot_{boot.number, boot.nonce} {
  peer::Hello notice;
  notice.from = MakeIdentity(membership, boot);
  notice.address = membership.self.address;
  const SharedBytes bytes = peer::EncodeHello(notice);
  notice_.assign(bytes.bytes().begin(), bytes.bytes().end());
}

void MembershipWatch::RequireNotFenced(const std::vector<std::string>& addresses) const {
  std::unique_ptr<Meeting> meeting;
  if (!Meeting::OpenToAsk(options_.tls, meeting).ok()) return;
  const life::Record& record = membership_.record;
  const life::Newcomer self{membership_.self, record.shards, options_.formats, record.cluster};
  std::vector<Meeting::Place> places = ResolveSeeds(options_.seeds);
  for (const std::string& address : addresses) places.push_back(MakePlace(address));
  for (const Meeting::Place& place : places) {
    const std::optional<life::Admission> admission = RequestAdmission(*meeting, place, self);
    if (admission && admission->loss == life::Loss::kReplaced) {
      throw disk::DataDirError(disk::DataDirError::Kind::kOther, admission->refusal);
    }
  }
}

void MembershipWatch::CloseIdleConnections() {
  if (std::chrono::steady_clock::now() > next_ + Meeting::kIdleMax) meeting_.reset();
}

void MembershipWatch::ExitIfRolledBack(Meeting& meeting, const Meeting::Place& place) const {
  const std::optional<life::SurveyReport> report = RequestSurvey(
      meeting, place, {membership_.record.cluster, membership_.self.disk, boot_.nonce});
  if (!report || !life::ProvesRollback(*report, boot_)) return;
  ExitOnDamage(
      Damage::kStale,
      "this node's data is stale: its data directory was rolled back or is a copy (this is boot " +
          std::to_string(boot_.number) + ", but another process has registered boot " +
          std::to_string(report->boot.number) + ")");
}

std::vector<life::Record> MembershipWatch::Poll() {
  if (std::chrono::steady_clock::now() < next_) return {};
  if (!meeting_ && !Meeting::OpenToAsk(options_.tls, meeting_).ok()) return {};
  const life::Record& record = membership_.record;
  const life::Newcomer self{membership_.self, record.shards, options_.formats, record.cluster};
  std::vector<Meeting::Place> places = ResolveSeeds(options_.seeds);
  for (const life::Founder& other : record.founders) places.push_back(MakePlace(other.address));
  std::vector<life::Record> records;
  rejection_.clear();
  for (const Meeting::Place& place : places) {
    bool handshake_failed = false;
    const auto admission = RequestAdmission(*meeting_, place, self, &handshake_failed);
    if (uses_tls() && handshake_failed && rejection_.empty()) {
      rejection_ = "the TLS handshake with " + place.address +
                   " fails; check the clocks of the nodes, the certificates' validity dates and "
                   "names, and cluster.tls.ca";
    }
    if (!admission) continue;
    if (admission->loss != life::Loss::kNone) {
      throw disk::DataDirError(disk::DataDirError::Kind::kOther, admission->refusal);
    }
    ExitIfRolledBack(*meeting_, place);
    errors_.Log(place, admission->refusal);
    if (!admission->refusal.empty()) rejection_ = admission->refusal;
    // Answers are cached by disk, and a disk keeps its ID when it forces a new cluster.
    if (admission->record && admission->record->cluster == record.cluster) {
      records.push_back(*admission->record);
    }
    meeting_->Ask(place, Meeting::Subject::kNotice, notice_, kRequestTimeout);
  }
  next_ = std::chrono::steady_clock::now() + kPause;
  return records;
}

}  // namespace tern::bootstrap
