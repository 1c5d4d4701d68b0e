#include "broker/store/forward/open_calls.h"

#include <algorithm>

namespace tern::replica {

void OpenCalls::Add(const request::StreamCall& request, bool is_sent) {
  const std::pair key(request.connection.raw(), request.call->id);
  if (std::holds_alternative<streams::call::Cancel>(request.call->body)) {
    calls_.erase(key);
    return;
  }
  Open& open = calls_[key];
  open.last = request.call;
  const auto* const work = std::get_if<streams::call::Work>(&request.call->body);
  if (work == nullptr) return;
  open.room = std::max(open.room, work->room);
  for (const streams::call::Work::Result& result : work->results) {
    if (is_sent) {
      open.held.erase(result.job);
    } else {
      open.unsent.push_back(result);
    }
  }
}

bool OpenCalls::Accept(net::ConnectionHandle connection, const streams::Reply& reply) {
  const auto found = calls_.find({connection.raw(), reply.id});
  if (found == calls_.end()) return false;
  Open& open = found->second;
  if (!std::holds_alternative<streams::call::Work>(open.last->body)) {
    calls_.erase(found);
  } else if (!reply.is_wakeup) {
    open.room = 0;
    open.held.insert(reply.jobs.begin(), reply.jobs.end());
  }
  return true;
}

void OpenCalls::MoveSessionCalls(absl::FunctionRef<bool(net::ConnectionHandle)> is_moved,
                                 OpenCalls& to) {
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto call = next++;
    if (std::holds_alternative<streams::call::SavePositions>(call->second.last->body) &&
        is_moved(net::ConnectionHandle::FromRaw(call->first.first))) {
      to.calls_.insert(calls_.extract(call));
    }
  }
}

std::vector<request::StreamCall> OpenCalls::TakeRepeats() {
  std::vector<request::StreamCall> repeats;
  for (auto& [key, open] : calls_) {
    const auto call = std::make_shared<streams::Call>(*open.last);
    if (auto* const work = std::get_if<streams::call::Work>(&call->body)) {
      work->room = open.room;
      work->held.assign(open.held.begin(), open.held.end());
      work->results = std::exchange(open.unsent, {});
      for (const streams::call::Work::Result& result : work->results) open.held.erase(result.job);
    }
    repeats.push_back({net::ConnectionHandle::FromRaw(key.first), call});
  }
  return repeats;
}

}  // namespace tern::replica
