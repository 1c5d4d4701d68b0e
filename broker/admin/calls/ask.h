// How a thread of the admin port asks a loop: it posts the question and waits, for a limited time,
// for what the loop answers in one of its turns. The two share nothing but the answer, so a loop
// never waits for the admin port.
//
//   const auto slice = Ask(reactor, [&sessions] { return ReadClients(sessions); });
//   if (!slice) return TooSlow();
//
// A question holds copies of what it needs, or what outlives the loops: when the time is up, it is
// asked all the same, and nobody waits for the answer.
#pragma once

#include <chrono>
#include <future>
#include <optional>
#include <type_traits>
#include <utility>

#include "broker/admin/api/outcome.h"
#include "broker/net/loop.h"

namespace tern::admin {

inline constexpr auto kPatience = std::chrono::seconds(5);

[[nodiscard]] inline Outcome TooSlow() {
  return {Outcome::Kind::kTimeout,
          "the broker did not respond within 5 seconds; it is overloaded or has lost quorum"};
}

// `begin` is given the promise on the loop and keeps it, in this turn or in a later one.
template <typename Answer, typename Begin>
std::optional<Answer> Await(net::Loop& loop, Begin begin) {
  std::promise<Answer> promise;
  std::future<Answer> answer = promise.get_future();
  loop.PostCall([promise = std::move(promise), begin = std::move(begin)]() mutable {
    begin(std::move(promise));
  });
  if (answer.wait_for(kPatience) != std::future_status::ready) return std::nullopt;
  return answer.get();
}

// `read` answers on the loop, at once, and in a small part of a turn.
template <typename Read>
auto Ask(net::Loop& loop, Read read) -> std::optional<std::invoke_result_t<Read&>> {
  using Answer = std::invoke_result_t<Read&>;
  return Await<Answer>(loop, [read = std::move(read)](std::promise<Answer> promise) mutable {
    promise.set_value(read());
  });
}

// For Await(): the answer of several operations on one loop, which the last of them sets.
template <typename Answer>
struct Countdown {
  std::promise<Answer> promise;
  std::size_t left;
  Answer answer = {};

  void FinishOne() {
    if (--left == 0) promise.set_value(std::move(answer));
  }
};

using ScanClock = std::chrono::steady_clock;

// Runs `slice` once per turn of `loop` until it returns true. Returns false on a timeout; the slice
// may then still run, so it must share ownership of its state.
template <typename Slice>
bool RunSlices(net::Loop& loop, ScanClock::time_point deadline, const Slice& slice) {
  while (ScanClock::now() < deadline) {
    const std::optional<bool> done = Ask(loop, slice);
    if (!done) return false;
    if (*done) return true;
  }
  return false;
}

}  // namespace tern::admin
