#include "cluster/bootstrap/rejoin.h"

#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "cluster/bootstrap/cluster_file.h"
#include "cluster/bootstrap/discovery.h"
#include "cluster/life/admission.h"
#include "cluster/peer/meeting.h"
#include "storage/base/log.h"
#include "storage/home/set_aside.h"

namespace tern::bootstrap {
namespace {

using peer::Meeting;

// Whether the cluster has removed this disk; kNone if no node says so yet.
life::Loss QueryRemoval(const Options& options, Meeting& meeting, const life::Card& card) {
  const life::Newcomer self{card.self, card.record->shards, options.formats, card.record->cluster};
  std::vector<Meeting::Place> places = ResolveSeeds(options.seeds);
  for (const life::Founder& other : card.record->founders)
    places.push_back(MakePlace(other.address));
  for (const Meeting::Place& place : places) {
    const std::optional<life::Admission> admission = RequestAdmission(meeting, place, self);
    if (!admission || admission->loss == life::Loss::kNone) continue;
    if (admission->loss == life::Loss::kReplaced) RejectDataDirectory(admission->refusal);
    return admission->loss;
  }
  return life::Loss::kNone;
}

// Polls `done`, and logs `what` every kLogInterval.
void Await(const std::function<bool()>& done, const std::string& what,
           const std::function<bool()>& stopped) {
  auto log_at = std::chrono::steady_clock::now();
  while (!done()) {
    if (stopped()) throw Stopped();
    if (std::chrono::steady_clock::now() >= log_at) {
      log_at += kLogInterval;
      log::Info(what);
    }
    std::this_thread::sleep_for(kRetryPause);
  }
}

}  // namespace

void RecordDeparture(disk::Files& files, const std::string& instance) {
  std::optional<life::Card> card = ReadClusterFile(files);
  if (!card) RejectDataDirectory(files.Describe(kClusterFile) + ": is missing");
  card->left = instance;
  WriteClusterFile(files, *card);
}

void PrepareRejoin(const Options& options, disk::Files& files, const life::Card& card,
                   const std::function<bool()>& stopped) {
  const std::string who = "node " + card.self.name + " has left its cluster";
  // The supervisor restarts the process whenever it exits. With any exit code that is a crash loop,
  // which fails a Helm upgrade.
  const bool restarted = !card.left->empty() && *card.left == options.instance;
  Await(
      [restarted] { return !restarted; },
      who + " and is waiting to be stopped; it rejoins when started with a different node.instance",
      stopped);
  std::unique_ptr<Meeting> meeting;
  if (const Status open = Meeting::OpenToAsk(options.tls, meeting); !open.ok()) {
    throw std::runtime_error(open.sentence());
  }
  Await([&] { return QueryRemoval(options, *meeting, card) != life::Loss::kNone; },
        who +
            " and rejoins as a new node once the cluster confirms the removal; its data is "
            "untouched until then",
        stopped);
  const Status status = home::SetAside(files, home::NameLeftCopy(card.self.disk), kClusterFile);
  if (!status.ok()) RejectDataDirectory(status.sentence());
  log::Info(who + ": moved its old data aside; rejoining as a new, empty node");
}

}  // namespace tern::bootstrap
