// Owns at most one object of each type. It takes one pointer while it has none.
#pragma once

#include <memory>
#include <tuple>
#include <utility>

namespace tern::session {

template <typename... Parts>
class OptionalParts {
 public:
  // Null if there is none.
  template <typename Part>
  [[nodiscard]] Part* Find() const noexcept {
    return parts_ == nullptr ? nullptr : std::get<std::unique_ptr<Part>>(*parts_).get();
  }

  // Replaces the one that is there.
  template <typename Part>
  Part& Create(auto&&... arguments) {
    if (parts_ == nullptr) parts_ = std::make_unique<Tuple>();
    auto& part = std::get<std::unique_ptr<Part>>(*parts_);
    part = std::make_unique<Part>(std::forward<decltype(arguments)>(arguments)...);
    return *part;
  }

  template <typename Part>
  std::unique_ptr<Part> Take() noexcept {
    if (parts_ == nullptr) return nullptr;
    std::unique_ptr<Part> part = std::move(std::get<std::unique_ptr<Part>>(*parts_));
    if ((... && (Find<Parts>() == nullptr))) parts_.reset();
    return part;
  }

 private:
  using Tuple = std::tuple<std::unique_ptr<Parts>...>;

  std::unique_ptr<Tuple> parts_;
};

}  // namespace tern::session
