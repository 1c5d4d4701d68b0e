#include "broker/store/leader/commit_pacer.h"

namespace tern::replica {
namespace {

constexpr unsigned kRecentClientBits = 11;

std::size_t CountRecentClients(const PacingOptions& options) {
  return options.interval_ns == 0 ? 0 : std::size_t{1} << kRecentClientBits;
}

std::size_t HashConnection(net::ConnectionHandle connection) {
  constexpr std::uint64_t kFibonacciHash = 0x9e3779b97f4a7c15;
  return connection.raw() * kFibonacciHash >> (64 - kRecentClientBits);
}

}  // namespace

std::uint64_t PacingOptions::GetNextTickNs(std::uint64_t now_ns) const {
  return now_ns + interval_ns - (now_ns + interval_ns - phase_ns % interval_ns) % interval_ns;
}

SporadicFilter::SporadicFilter(const PacingOptions& options)
    : silence_ns_(kSilentIntervals * options.interval_ns), recent_(CountRecentClients(options)) {}

bool SporadicFilter::IsSporadic(const session::Ticket& ticket, std::uint64_t now_ns) {
  if (recent_.empty() || ticket.number == 0) return false;
  Publisher& last = recent_[HashConnection(ticket.connection)];
  const auto number = static_cast<std::uint32_t>(ticket.number);
  const bool is_known = last.connection == ticket.connection;
  if (!is_known || last.ticket != number) {
    last = {ticket.connection, now_ns, number,
            !is_known || now_ns >= last.silent_from_ns + silence_ns_};
  }
  return last.was_sporadic;
}

AcknowledgementFilter::AcknowledgementFilter(const PacingOptions& options)
    : options_(options), recent_(CountRecentClients(options)) {}

bool AcknowledgementFilter::MayWait(net::ConnectionHandle connection, std::uint32_t slack,
                                    std::uint64_t now_ns) {
  if (recent_.empty()) return false;
  Subscriber& subscriber = recent_[HashConnection(connection)];
  if (now_ns >= subscriber.reset_ns) subscriber = {options_.GetNextTickNs(now_ns), 0};
  if (subscriber.waiting < slack) {
    ++subscriber.waiting;
    return true;
  }
  if (subscriber.waiting != UINT32_MAX) {
    subscriber = {now_ns + SporadicFilter::kSilentIntervals * options_.interval_ns, UINT32_MAX};
  }
  return false;
}

bool BatchTicker::Admit(std::size_t publishes, std::uint64_t now_ns) {
  const std::uint64_t window_ns = PacingOptions::kWindowIntervals * options_.interval_ns;
  if (now_ns >= window_end_ns_) {
    window_end_ns_ = now_ns + window_ns;
    publishes_ = 0;
  }
  publishes_ += publishes;
  if (publishes_ >= options_.publishes_min) active_until_ns_ = window_end_ns_ + window_ns;
  MaybeScheduleTick(now_ns);
  return due_ns_ != kNever;
}

bool BatchTicker::TakeTick(std::uint64_t now_ns) {
  if (now_ns < due_ns_) return false;
  due_ns_ = kNever;
  return true;
}

void BatchTicker::MaybeScheduleTick(std::uint64_t now_ns) {
  if (due_ns_ != kNever || now_ns >= active_until_ns_ || options_.interval_ns == 0) return;
  due_ns_ = options_.GetNextTickNs(now_ns);
}

bool CommitPacer::ShouldDelay(const session::Ticket& ticket) {
  if (!filter_.IsSporadic(ticket, now_ns_) || !ticker_.Admit(1, now_ns_)) return false;
  delayed_.Add();
  return true;
}

}  // namespace tern::replica
