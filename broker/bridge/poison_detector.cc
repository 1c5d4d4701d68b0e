#include "broker/bridge/poison_detector.h"

#include <algorithm>
#include <utility>

namespace tern::bridge {

namespace {

// A later close is no answer to the message.
constexpr std::uint64_t kPromptCloseMs = 5000;
// The last test follows an idle period much longer than the message takes to fail. A line that
// breaks by itself is far more likely to break in that period.
constexpr unsigned kClosesBeforeIdle = 2;
constexpr std::uint64_t kIdleMsMin = 2000;
constexpr std::uint64_t kIdleFactor = 10;
constexpr std::uint64_t kLastCloseFactor = 4;
// The remote broker's backend gets this long to come back.
constexpr unsigned kUnspecifiedErrors = 12;
constexpr std::uint64_t kUnspecifiedErrorsMs = 300'000;

}  // namespace

// The standard allows only some of these codes in an acknowledgement, but brokers send others.
Evidence WeighReason(mqtt::Reason reason) {
  switch (reason) {
    case mqtt::Reason::kTopicNameInvalid:
    case mqtt::Reason::kPacketTooLarge:
    case mqtt::Reason::kPayloadFormatInvalid:
    case mqtt::Reason::kRetainNotSupported:
    case mqtt::Reason::kQosNotSupported:
      return Evidence::kCertain;
    case mqtt::Reason::kMalformedPacket:
    case mqtt::Reason::kProtocolError:
    case mqtt::Reason::kImplementationSpecificError:
    case mqtt::Reason::kNotAuthorized:
    case mqtt::Reason::kTopicFilterInvalid:
      return Evidence::kRejected;
    case mqtt::Reason::kUnspecifiedError:
      return Evidence::kUnspecifiedError;
    default:
      return Evidence::kNone;
  }
}

void PoisonDetector::RecordFailure(const Fingerprint& message, Evidence evidence,
                                   std::uint64_t sent_ms, std::uint64_t now_ms, std::string error) {
  if (std::exchange(suspect_, message) != message) tests_ = {};
  error_ = std::move(error);
  const std::uint64_t took_ms = now_ms - sent_ms;
  if (evidence == Evidence::kCertain) {
    tests_.certain = true;
  } else if (evidence == Evidence::kUnspecifiedError) {
    if (tests_.errors++ == 0) tests_.first_error_ms = now_ms;
    tests_.certain = tests_.errors >= kUnspecifiedErrors &&
                     now_ms - tests_.first_error_ms >= kUnspecifiedErrorsMs;
  } else if (evidence == Evidence::kRejected && took_ms <= kPromptCloseMs) {
    tests_.certain = took_ms * kLastCloseFactor < GetIdleMs();
    tests_.slowest_close_ms = std::max(tests_.slowest_close_ms, took_ms);
    ++tests_.closes;
  }
}

std::uint64_t PoisonDetector::GetIdleMs() const {
  if (tests_.closes < kClosesBeforeIdle) return 0;
  return std::max(kIdleMsMin, kIdleFactor * tests_.slowest_close_ms);
}

}  // namespace tern::bridge
