// What nodes say of their lives and of clients, on any bytes: cards, words of members, the
// directory as a checkpoint keeps it, requests and events of the store, routes and forwarded
// messages. The first byte says which.
//
// Demands: nothing is read outside the bytes; what is taken comes back as it was read.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/store/forward/event_codec.h"
#include "broker/store/forward/request_codec.h"
#include "broker/store/retained/retained_usage_exchange.h"
#include "broker/store/routes/peer_records.h"
#include "broker/store/routes/route_table.h"
#include "broker/store/state/message_fields.h"
#include "broker/tenancy/usage/ledger.h"
#include "cluster/directory/directory.h"
#include "cluster/life/admission.h"
#include "cluster/life/link_probe.h"
#include "cluster/life/record.h"
#include "cluster/life/words.h"
#include "tests/fuzz/expect.h"
#include "tests/store/forward/event_sinks.h"

using namespace tern;  // NOLINT: a program of its own
using tern::fuzz::Expect;

namespace {

void Words(std::span<const std::uint8_t> bytes) {
  const SharedBytes shared = SharedBytes::Copy(bytes);
  if (const auto word = life::DecodeWord(shared)) {
    const SharedBytes again = life::EncodeWord(*word);
    Expect(std::ranges::equal(again.bytes(), bytes), "a word comes back");
  }
  if (auto probe = life::DecodeLinkProbe(bytes)) {
    const auto unpadded = bytes.first(bytes.size() - probe->padding_bytes);
    probe->padding_bytes = 0;
    Expect(std::ranges::equal(life::EncodeLinkProbe(*probe).bytes(), unpadded),
           "a probe comes back");
  }
  if (const auto card = life::DecodeCard(bytes)) {
    Expect(life::DecodeCard(life::EncodeCard(*card)) == card, "a card comes back");
  }
  if (const auto newcomer = life::DecodeNewcomer(bytes)) {
    Expect(std::ranges::equal(life::EncodeNewcomer(*newcomer), bytes), "a newcomer comes back");
  }
  if (const auto request = life::DecodeSurveyRequest(bytes)) {
    Expect(std::ranges::equal(life::EncodeSurveyRequest(*request), bytes), "a survey comes back");
  }
  if (const auto report = life::DecodeSurveyReport(bytes)) {
    Expect(std::ranges::equal(life::EncodeSurveyReport(*report), bytes), "a report comes back");
  }
  if (const auto admission = life::DecodeAdmission(bytes)) {
    Expect(life::DecodeAdmission(life::EncodeAdmission(*admission)) == admission,
           "an admission comes back");
  }
}

void RetainedReport(std::span<const std::uint8_t> bytes) {
  replica::RetainedBudget budget;
  replica::RetainedUsageExchange exchange(budget, life::ShardRange(3));
  budget.Configure({3, 1}, {100, 10'000});
  budget.SetLed(0, true);
  const bool readable = exchange.ReadReport(bytes);
  Expect(budget.GetUsage(0) == replica::RetainedUsage(), "a led shard ignores reports");
  Expect(readable || budget.HasRoom(0, 100), "a damaged report changes nothing");
}

void TenantReport(std::span<const std::uint8_t> bytes) {
  const tenancy::Tenant tenant{"a", 1, {1, 1, 1, 1, 1, 1}};
  const tenancy::Tenant* const row = &tenant;
  tenancy::Ledger ledger(1);
  ledger.SetTenants(1, {&row, 1});
  ledger.SetNodes(1, {{2, true}}, 0);
  Expect(ledger.ReadReport(bytes, 0) || ledger.Read("a").totals == tenancy::Figures(),
         "a damaged report changes nothing");
  for (const auto& reply : ledger.Poll(0)) {
    Expect(tenancy::DecodeReport(reply.second).has_value(), "a reply can be read");
  }
  ledger.SetNodes(1, {}, 0);
  Expect(ledger.Read("a").connections == 0, "a node's connections end with it");
}

void State(std::span<const std::uint8_t> bytes) {
  directory::Directory directory;
  if (!directory.Decode(bytes).ok()) return;
  directory::Directory again;
  Expect(again.Decode(directory.Encode()).ok(), "a directory comes back");
}

// Keeps announced sizes within the fuzzer's memory.
constexpr std::size_t kBodyBytesMax = 65536;

// Writes what it reads.
void Requests(std::span<const std::uint8_t> bytes) {
  replica::OperationWriter writer;
  const auto encode = [&writer](replica::Request&& request) { EncodeRequest(writer, request); };
  replica::BodyEnvironment environment;
  replica::BodyReceiver bodies(environment, kBodyBytesMax);
  const bool whole = replica::DecodeRequests(bytes, encode, &bodies);
  const std::vector<std::uint8_t> written = writer.Take();
  Expect(replica::DecodeRequests(written, encode), "requests that were read can be read again");
  Expect(writer.Take() == written, "and are the same");
  static_cast<void>(whole);
}

void Events(std::span<const std::uint8_t> bytes) {
  replica::EventWriter writer;
  replica::BodyEnvironment environment;
  const replica::BodyCounters& counters = environment.counters;
  replica::BodyReceiver bodies(environment, kBodyBytesMax);
  static_cast<void>(replica::ReadEvents(bytes, writer, &bodies));
  bodies.Clear();
  Expect(counters.incoming_bytes.Value() == 0, "every body is accounted for");
  const std::vector<std::uint8_t> written = writer.Take();
  replica::EventWriter again;
  Expect(replica::ReadEvents(written, again), "events that were read can be read again");
}

// Encodes what it is given, and applies the routes to an index.
class PeerRecordCopier final : public replica::PeerRecordHandler {
 public:
  void OnRoutesBegin(replica::RouteOwner owner, std::uint64_t term) override {
    replica::EncodeRoutesBegin(out_, owner, term);
    table_.ReceiveBegin(kPeer, owner, term);
  }
  void OnRoute(replica::RouteOwner owner, const replica::Route& route) override {
    replica::EncodeRoute(out_, owner, route);
    table_.ReceiveRoute(kPeer, owner, route);
  }
  void OnRoutesEnd(replica::RouteOwner owner) override {
    replica::EncodeRoutesEnd(out_, owner);
    if (owner.is_shard()) table_.ReceiveEnd(kPeer, owner.shard());
  }
  void OnMessage(const replica::Envelope& envelope, const mqtt::MessageView& message,
                 const SharedBytes&) override {
    replica::EncodeEnvelope(out_, envelope);
    replica::Write(out_, message);
  }
  std::vector<std::uint8_t> Finish() {
    table_.RemovePeer(kPeer);
    while (table_.busy()) table_.Sweep();
    return out_.Take();
  }

 private:
  static constexpr replica::NodeNumber kPeer{1};

  FieldWriter out_;
  routing::EpochDomain epochs_;
  routing::Index index_{epochs_};
  replica::RouteTable table_{index_, {2}, /*slice_items=*/4};
};

void PeerRecords(std::span<const std::uint8_t> bytes) {
  replica::BodyEnvironment environment;
  replica::BodyReceiver bodies(environment, kBodyBytesMax);
  PeerRecordCopier copier;
  static_cast<void>(replica::DecodePeerRecord(bytes, bodies, copier));
  bodies.Clear();
  const std::vector<std::uint8_t> written = copier.Finish();
  PeerRecordCopier again;
  Expect(replica::DecodePeerRecord(written, bodies, again) != replica::PeerRecordContent::kInvalid,
         "routes and messages that were read can be read again");
  Expect(again.Finish() == written, "and are the same");
}

// A first byte that no input of the other decoders in the corpus has.
constexpr std::uint8_t kPeerRecords = 'R';

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::span<const std::uint8_t> bytes(data + 1, size - 1);
  if (data[0] == kPeerRecords) {
    PeerRecords(bytes);
    return 0;
  }
  switch (data[0] % 4) {
    case 0:
      Words(bytes);
      RetainedReport(bytes);
      TenantReport(bytes);
      break;
    case 1:
      State(bytes);
      break;
    case 2:
      Requests(bytes);
      break;
    default:
      Events(bytes);
  }
  return 0;
}
