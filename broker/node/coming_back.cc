#include "broker/node/coming_back.h"

#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "broker/node/card_file.h"
#include "broker/node/founding_of.h"
#include "broker/node/joining_of.h"
#include "cluster/life/admission.h"
#include "cluster/peer/meeting.h"
#include "storage/base/log.h"
#include "storage/home/set_aside.h"

namespace tern::node {
namespace {

using peer::Meeting;

// What the cluster says of this disk; kNone: nothing yet.
life::Loss AskForLoss(const config::Cluster& cluster, Meeting& meeting, const life::Card& card) {
  const life::Newcomer self{card.self, card.record->shards, FormatsOf(cluster),
                            card.record->cluster};
  std::vector<Meeting::Place> places = Resolve(cluster.seeds);
  for (const life::Founder& other : card.record->founders) places.push_back(PlaceAt(other.address));
  for (const Meeting::Place& place : places) {
    const std::optional<life::Admission> admission = AskToJoin(meeting, place, self);
    if (!admission || admission->loss == life::Loss::kNone) continue;
    if (admission->loss == life::Loss::kReplaced) RefuseDirectory(admission->refusal);
    return admission->loss;
  }
  return life::Loss::kNone;
}

// Asks in rounds until `done`, and logs now and then `what` it waits for.
void Await(const std::function<bool()>& done, const std::string& what,
           const std::function<bool()>& stopped) {
  auto tell_at = std::chrono::steady_clock::now();
  while (!done()) {
    if (stopped()) throw Stopped();
    if (std::chrono::steady_clock::now() >= tell_at) {
      tell_at += kMeetingTellEvery;
      log::Info(what);
    }
    std::this_thread::sleep_for(kMeetingPause);
  }
}

}  // namespace

void KeepThatItLeft(disk::Files& files, const std::string& instance) {
  std::optional<life::Card> card = RecallCard(files);
  if (!card) RefuseDirectory(files.Describe(kCardFile) + ": is missing");
  card->left = instance;
  KeepCard(files, *card);
}

void BeginAnew(const config::Settings& settings, disk::Files& files, const life::Card& card,
               const std::function<bool()>& stopped) {
  const std::string who = "node " + card.self.name + " has left its cluster";
  // Whoever runs it starts it again whenever it ends, and has not heard that it is not wanted. To
  // end, with whatever code, would be a crash loop, for which Helm gives up the upgrade.
  const bool restarted = !card.left->empty() && *card.left == settings.node.instance;
  Await(
      [restarted] { return !restarted; },
      who + " and is waiting to be stopped; it rejoins when started with a different node.instance",
      stopped);
  std::unique_ptr<Meeting> meeting;
  if (const Status open = Meeting::OpenToAsk(TlsFilesOf(settings.cluster), meeting); !open.ok()) {
    throw std::runtime_error(open.sentence());
  }
  Await([&] { return AskForLoss(settings.cluster, *meeting, card) != life::Loss::kNone; },
        who +
            " and rejoins as a new node once the cluster confirms the removal; its data is "
            "untouched until then",
        stopped);
  const Status status = home::SetAside(files, card.self.disk, kCardFile);
  if (!status.ok()) RefuseDirectory(status.sentence());
  log::Info(who + ": moved its old data aside; rejoining as a new, empty node");
}

}  // namespace tern::node
