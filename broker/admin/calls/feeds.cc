#include "broker/admin/calls/feeds.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/tenancy/names.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

session::TapBatch DrainFeedSource(const Feeds::Source& source, const std::string& id,
                                  const session::TapOptions& options) {
  session::TapBatch all;
  for (session::MessageTaps* taps : source.taps) {
    session::TapBatch batch = taps->Drain(id, options, source.loop->now_ms());
    std::ranges::move(batch.messages, std::back_inserter(all.messages));
    all.skipped += batch.skipped;
  }
  return all;
}

}  // namespace

Feeds::Feeds(net::Loop& loop, std::vector<Source> sources)
    : loop_(loop), sources_(std::move(sources)), timer_(*this) {}

std::vector<std::future<session::TapBatch>> Feeds::Read(const std::string& id,
                                                        const session::TapOptions& options) {
  if (!deadlines_ms_.contains(id)) {
    // Each prefix has its own limit, so that read tokens cannot use up the feeds of write tokens.
    const std::string prefix = id.substr(0, id.find('/') + 1);
    const auto open = std::ranges::count_if(
        deadlines_ms_, [&prefix](const auto& feed) { return feed.first.starts_with(prefix); });
    if (std::cmp_greater_equal(open, kOpenMax)) return {};
    const auto has_tenant = [](const std::string& name) {
      return !tenancy::SplitStream(name).tenant.empty();
    };
    const auto in_tenants = std::ranges::count_if(
        deadlines_ms_, [&](const auto& feed) { return has_tenant(feed.first); });
    if (has_tenant(id) && open > 0 && std::cmp_greater_equal(in_tenants, kOpenInTenantsMax))
      return {};
    log::Info("live feed opened",
              {{"filter", options.filter},
               {"payloads", options.only_retained_payloads ? "retained" : "all"}});
  }
  deadlines_ms_[id] = loop_.now_ms() + kIdleMs;
  ScheduleExpiry();

  std::vector<std::future<session::TapBatch>> batches;
  batches.reserve(sources_.size());
  for (const Source& source : sources_) {
    std::promise<session::TapBatch> promise;
    batches.push_back(promise.get_future());
    source.loop->PostCall([&source, id, options, promise = std::move(promise)]() mutable {
      promise.set_value(DrainFeedSource(source, id, options));
    });
  }
  return batches;
}

void Feeds::OnTimer(net::Timer& /*timer*/, std::uint64_t now_ms) {
  for (auto feed = deadlines_ms_.begin(); feed != deadlines_ms_.end();) {
    if (feed->second > now_ms) {
      ++feed;
      continue;
    }
    for (const Source& source : sources_) {
      source.loop->PostCall([&source, id = feed->first] {
        for (session::MessageTaps* taps : source.taps) taps->Close(id);
      });
    }
    feed = deadlines_ms_.erase(feed);
  }
  ScheduleExpiry();
}

void Feeds::ScheduleExpiry() {
  open_.Set(static_cast<std::int64_t>(deadlines_ms_.size()));
  std::uint64_t next_ms = UINT64_MAX;
  for (const auto& [id, deadline_ms] : deadlines_ms_) next_ms = std::min(next_ms, deadline_ms);
  if (next_ms != UINT64_MAX) loop_.timers().Arm(timer_, next_ms);
}

}  // namespace tern::admin
