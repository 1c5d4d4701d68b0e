#include "broker/store/loop/page_reader.h"

#include <algorithm>
#include <utility>

namespace tern::replica {

void PageReader::Read(table::ShardId shard, const PageWanted& wanted, PageTaker& taker) {
  if (!stopped_) waiting_.push_back({shard, wanted, &taker});
}

bool PageReader::IsLargeBody(const PageWanted& wanted) {
  return wanted.body != nullptr && wanted.body->size >= kPageBytes;
}

bool PageReader::Begin() {
  for (auto next = waiting_.begin(); next != waiting_.end() && in_flight_ < kAtOnce;) {
    const bool is_large_body = IsLargeBody(next->wanted);
    if (is_large_body && is_reading_large_body_) {
      ++next;
      continue;
    }
    disk::IoPool::Task task = [this, asked = *next, is_large_body] {
      Came came{asked.taker, {}, {}};
      came.status = ReadMessagePage(engine_, asked.shard, asked.wanted, came.page);
      loop_.PostCall([this, came = std::move(came), is_large_body]() mutable {
        Take(std::move(came), is_large_body);
      });
    };
    if (!io_.TryRun(task)) return false;
    next = waiting_.erase(next);
    is_reading_large_body_ |= is_large_body;
    ++in_flight_;
  }
  return true;
}

void PageReader::Take(Came came, bool is_large_body) {
  --in_flight_;
  if (is_large_body) is_reading_large_body_ = false;
  if (stopped_) return;
  if (is_large_body) ShareLargeBody(came.page.payload);
  came.taker->TakePage(came.status, came.page);
}

void PageReader::ShareLargeBody(SharedBytes& payload) {
  if (std::ranges::equal(last_large_body_.bytes(), payload.bytes())) payload = last_large_body_;
  const bool has_more = std::ranges::any_of(waiting_, &IsLargeBody, &Asked::wanted);
  last_large_body_ = has_more ? payload : SharedBytes();
}

void PageReader::Stop() {
  stopped_ = true;
  waiting_.clear();
}

}  // namespace tern::replica
