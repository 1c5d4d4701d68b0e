// How many bytes one tenant has in a stream's partition from any offset on, without an index of its
// records. Pure. Replicas may differ in it, so it decides nothing while an entry is applied.
//
// It is an exponential histogram: a span of several records holds at most 1 KiB, or a quarter of
// the bytes after it. That bounds the error, and a gigabyte takes about a hundred spans.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "storage/base/fields.h"

namespace tern::replica {

class TenantSpans {
 public:
  struct Bounds {
    std::uint64_t at_least = 0;
    std::uint64_t at_most = 0;
  };

  // Offsets rise.
  void Add(std::uint64_t offset, std::uint64_t bytes) {
    if (spans_.size() >= merge_at_) Merge();
    spans_.push_back({offset, offset, bytes});
    added_bytes_ += bytes;
    is_dirty = true;
  }
  void EraseBefore(std::uint64_t offset) {
    std::erase_if(spans_, [offset](const Span& span) { return span.last < offset; });
  }
  [[nodiscard]] Bounds SumFrom(std::uint64_t offset) const {
    Bounds sum;
    for (auto span = spans_.rbegin(); span != spans_.rend() && span->last >= offset; ++span) {
      sum.at_most += span->bytes;
      if (span->first >= offset) sum.at_least += span->bytes;
    }
    return sum;
  }
  [[nodiscard]] std::size_t size() const { return spans_.size(); }
  // Since it was created or read.
  [[nodiscard]] std::uint64_t added_bytes() const { return added_bytes_; }

  void Write(FieldWriter& out) const {
    out.Put(static_cast<std::uint32_t>(spans_.size()));
    for (const Span& span : spans_) out.Put(span.first, span.last, span.bytes);
  }
  void Read(FieldReader& in) {
    spans_.resize(in.GetCount(sizeof(Span)));
    for (Span& span : spans_) {
      span = {in.Get<std::uint64_t>(), in.Get<std::uint64_t>(), in.Get<std::uint64_t>()};
    }
  }

  bool is_dirty = false;

 private:
  struct Span {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::uint64_t bytes = 0;
  };

  void Merge() {
    std::uint64_t after = SumFrom(0).at_most;
    std::size_t count = 0;
    for (const Span span : spans_) {
      after -= span.bytes;
      if (count != 0 &&
          spans_[count - 1].bytes + span.bytes <= std::max<std::uint64_t>(after / 4, 1024)) {
        spans_[count - 1].last = span.last;
        spans_[count - 1].bytes += span.bytes;
      } else {
        spans_[count++] = span;
      }
    }
    spans_.resize(count);
    merge_at_ = count + count / 2 + 4;
  }

  std::vector<Span> spans_;
  std::size_t merge_at_ = 0;
  std::uint64_t added_bytes_ = 0;
};

}  // namespace tern::replica
