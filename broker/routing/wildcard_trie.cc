#include "broker/routing/wildcard_trie.h"

#include <cstring>
#include <new>

#include "broker/routing/dollar_filter.h"
#include "storage/base/check.h"

namespace tern::routing {
namespace {

__extension__ using Product = unsigned __int128;

// Calls visit(level, last) for each level of a topic or filter, of which there is at least one.
template <typename Visit>
void ForEachLevel(std::string_view text, Visit visit) {
  for (std::size_t begin = 0;;) {
    const std::size_t end = text.find('/', begin);
    const bool last = end == std::string_view::npos;
    visit(text.substr(begin, last ? end : end - begin), last);
    if (last) return;
    begin = end + 1;
  }
}

}  // namespace

WildcardTrie::WildcardTrie(NodePool& pool, Limbo& limbo, std::size_t free_levels,
                           std::size_t max_deep_shapes)
    : pool_(pool),
      limbo_(limbo),
      plus_hash_(LevelHash("+")),
      table_(pool, limbo),
      shapes_(free_levels, max_deep_shapes) {}

WildcardTrie::~WildcardTrie() {
  for (std::size_t part = 0; part < PointerTable::kParts; ++part) {
    table_.ForEachOfPart(part, [this](void* object) {
      auto* node = static_cast<Node*>(object);
      pool_.Free(node, Node::Bytes(node->size));
    });
  }
  if (Shapes::Plan* plan = plan_.load(std::memory_order_relaxed); plan != nullptr) {
    pool_.Free(plan, sizeof(Shapes::Plan));
  }
}

// Both operands are outputs of keyed functions, so nobody can steer the product.
std::uint64_t WildcardTrie::Join(std::uint64_t path, std::uint64_t level_hash) const noexcept {
  const Product product = static_cast<Product>(path ^ join_key_.k0) * (level_hash ^ join_key_.k1);
  return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64);
}

WildcardTrie::Node* WildcardTrie::FindChild(const Node* parent, std::uint64_t path,
                                            std::string_view level) const {
  return static_cast<Node*>(table_.Find(path, [parent, level](const void* object) {
    const auto* node = static_cast<const Node*>(object);
    return node->parent == parent && node->level() == level;
  }));
}

bool WildcardTrie::TakeLevel(std::string_view topic, MatchBuffer& found) const {
  auto& levels = found.levels_;
  std::size_t begin = 0;
  if (!levels.empty()) {
    const std::string_view before = levels.back().text;
    begin = static_cast<std::size_t>(before.data() - topic.data()) + before.size() + 1;
    if (begin > topic.size()) return false;
  }
  const std::size_t end = topic.find('/', begin);
  const std::string_view text =
      topic.substr(begin, end == std::string_view::npos ? end : end - begin);
  levels.push_back({text, LevelHash(text)});
  return true;
}

bool WildcardTrie::Foresee(std::string_view topic, MatchBuffer& found) const {
  const Shapes::Plan* plan = plan_.load(std::memory_order_acquire);
  if (plan == nullptr) return false;
  while (found.levels_.size() < plan->levels && TakeLevel(topic, found)) {
  }
  auto& paths = found.foreseen_;
  paths.clear();
  paths.push_back(0);
  for (std::uint32_t i = 1; i < plan->count; ++i) {
    const Shapes::Plan::Step step = plan->steps[i];
    if (step.level >= found.levels_.size()) break;  // Nor is any that follows less deep.
    paths.push_back(
        Join(paths[step.parent], step.plus ? plus_hash_ : found.levels_[step.level].hash));
    table_.Prefetch(paths.back());
  }
  return true;
}

void WildcardTrie::PrefetchForeseen(const MatchBuffer& found) const {
  for (std::size_t i = 1; i < found.foreseen_.size(); ++i) {
    table_.PrefetchObject(found.foreseen_[i]);
  }
}

void WildcardTrie::Match(std::string_view topic, MatchBuffer& found) const {
  auto& states = found.states_;
  states.clear();
  states.push_back({&root_, 0});
  // [MQTT-4.7.2-1]: a leading wildcard does not match a topic that begins with "$".
  bool wildcards = topic.empty() || topic.front() != '$';
  if (root_.children.load(std::memory_order_acquire) == 0 &&
      root_.plus.load(std::memory_order_acquire) == nullptr) {
    // No filter but "#" has a wildcard, so no level has to be hashed.
    if (wildcards) Emit(root_.tail, found.slots_);
    return;
  }
  if (!wildcards) [[unlikely]] {
    // Stored as a literal level, which no topic has.
    const Node* all = FindChild(&root_, Join(0, LevelHash(kAllDollarTopics)), kAllDollarTopics);
    if (all != nullptr) Emit(all->here, found.slots_);
  }
  for (std::size_t at = 0;; ++at) {
    while (found.levels_.size() < at + 2 && TakeLevel(topic, found)) {
    }
    const bool last = at + 1 == found.levels_.size();
    Step(at, last, wildcards, found);
    if (last || states.empty()) break;
    wildcards = true;
  }
  for (const MatchBuffer::State& state : states) {
    const auto* node = static_cast<const Node*>(state.node);
    Emit(node->here, found.slots_);
    Emit(node->tail, found.slots_);  // "sport/#" matches "sport", too
  }
}

void WildcardTrie::Step(std::size_t at, bool last, bool wildcards, MatchBuffer& found) const {
  const MatchBuffer::Level level = found.levels_[at];
  auto& next = found.next_states_;
  next.clear();
  const auto follow = [&](const Node* child, std::uint64_t path) {
    next.push_back({child, path});
    if (!last) table_.Prefetch(Join(path, found.levels_[at + 1].hash));
  };
  for (const MatchBuffer::State& state : found.states_) {
    const auto* node = static_cast<const Node*>(state.node);
    if (wildcards) {
      Emit(node->tail, found.slots_);
      if (const Node* child = node->plus.load(std::memory_order_acquire); child != nullptr) {
        __builtin_prefetch(child);
        follow(child, Join(state.path_hash, plus_hash_));
      }
    }
    if (node->children.load(std::memory_order_acquire) == 0) continue;
    ++found.probes_;
    const std::uint64_t path = Join(state.path_hash, level.hash);
    if (const Node* child = FindChild(node, path, level.text); child != nullptr) {
      follow(child, path);
    }
  }
  found.states_.swap(next);
}

void WildcardTrie::PublishPlan() {
  const bool wanted = nodes_ >= kForeseeFrom;
  Shapes::Plan* old = plan_.load(std::memory_order_relaxed);
  if (wanted == (old != nullptr) && (!wanted || plan_version_ == shapes_.version())) return;
  Shapes::Plan* plan = nullptr;
  if (wanted) plan = new (pool_.Allocate(sizeof(Shapes::Plan))) Shapes::Plan(shapes_.MakePlan());
  plan_version_ = shapes_.version();
  plan_.store(plan, std::memory_order_release);
  if (old != nullptr) limbo_.Retire(old, sizeof(Shapes::Plan));
}

const WildcardTrie::Path& WildcardTrie::Split(std::string_view filter) {
  path_.levels.clear();
  path_.tail = false;
  ForEachLevel(filter, [this](std::string_view level, bool last) {
    if (last && level == "#") {
      path_.tail = true;
    } else {
      path_.levels.push_back(level);
    }
  });
  return path_;
}

Place* WildcardTrie::Find(std::string_view filter) {
  const Path& path = Split(filter);
  Node* node = &root_;
  std::uint64_t hash = 0;
  for (const std::string_view level : path.levels) {
    const bool plus = level == "+";
    hash = Join(hash, plus ? plus_hash_ : LevelHash(level));
    node = plus ? node->plus.load(std::memory_order_relaxed) : FindChild(node, hash, level);
    if (node == nullptr) return nullptr;
  }
  return path.tail ? &node->tail : &node->here;
}

bool WildcardTrie::ShapeIsRefused(const Path& path) const noexcept {
  std::size_t levels = 0;
  std::size_t more_deep = 0;
  bool has_plus = false;
  Shapes::Id shape = Shapes::kRoot;
  for (const std::string_view level : path.levels) {
    const bool plus = level == "+";
    has_plus |= plus;
    ++levels;
    shape = shapes_.Child(shape, plus);
    if (shape == Shapes::kNone && shapes_.IsDeep(levels, has_plus)) ++more_deep;
  }
  return more_deep != 0 && !shapes_.HasRoomFor(more_deep);
}

Place* WildcardTrie::Make(std::string_view filter) {
  if (Place* place = Find(filter); place != nullptr) return place;
  const Path& path = path_;
  if (ShapeIsRefused(path)) return nullptr;
  Node* node = &root_;
  std::uint64_t hash = 0;
  Shapes::Id shape = Shapes::kRoot;
  for (const std::string_view level : path.levels) {
    const bool plus = level == "+";
    hash = Join(hash, plus ? plus_hash_ : LevelHash(level));
    Node* child = plus ? node->plus.load(std::memory_order_relaxed) : FindChild(node, hash, level);
    if (child == nullptr) {
      child = MakeChild(node, hash, level);
      shape = shapes_.AddRef(shape, plus);
    } else {
      shape = shapes_.Child(shape, plus);
    }
    node = child;
  }
  PublishPlan();
  return path.tail ? &node->tail : &node->here;
}

WildcardTrie::Node* WildcardTrie::MakeChild(Node* parent, std::uint64_t path,
                                            std::string_view level) {
  auto* node = new (pool_.Allocate(Node::Bytes(level.size()))) Node;
  node->parent = parent;
  node->path_hash = path;
  node->size = static_cast<std::uint16_t>(level.size());
  std::memcpy(reinterpret_cast<char*>(node) + Node::kHead, level.data(), level.size());
  table_.Insert(path, node);
  if (level == "+") {
    parent->plus.store(node, std::memory_order_release);
  } else {
    parent->children.store(parent->children.load(std::memory_order_relaxed) + 1,
                           std::memory_order_release);
  }
  ++nodes_;
  return node;
}

void WildcardTrie::UnlinkAndRetire(Node* node) {
  Node* parent = node->parent;
  if (node->IsPlus()) {
    parent->plus.store(nullptr, std::memory_order_release);
  } else {
    parent->children.store(parent->children.load(std::memory_order_relaxed) - 1,
                           std::memory_order_release);
  }
  table_.Erase(node->path_hash, node);
  limbo_.Retire(node, Node::Bytes(node->size));
  --nodes_;
}

void WildcardTrie::Prune(std::string_view filter) {
  const Place* place = Find(filter);
  if (place == nullptr || !place->vacant()) return;
  // Once more down the path, for its nodes and shapes; then up again as far as nobody needs them.
  std::vector<Node*> nodes{&root_};
  std::vector<Shapes::Id> shapes{Shapes::kRoot};
  std::uint64_t hash = 0;
  for (const std::string_view level : path_.levels) {
    const bool plus = level == "+";
    hash = Join(hash, plus ? plus_hash_ : LevelHash(level));
    Node* node = nodes.back();
    nodes.push_back(plus ? node->plus.load(std::memory_order_relaxed)
                         : FindChild(node, hash, level));
    shapes.push_back(shapes_.Child(shapes.back(), plus));
  }
  for (std::size_t depth = path_.levels.size(); depth > 0 && !nodes[depth]->needed(); --depth) {
    UnlinkAndRetire(nodes[depth]);
    shapes_.Release(shapes[depth - 1], path_.levels[depth - 1] == "+");
  }
  PublishPlan();
}

void WildcardTrie::Spell(const Node* node, std::string& filter) {
  filter.clear();
  std::vector<const Node*> chain;
  for (; node->parent != nullptr; node = node->parent) chain.push_back(node);
  for (std::size_t i = chain.size(); i > 0; --i) {
    filter += chain[i - 1]->level();
    if (i > 1) filter += '/';
  }
}

}  // namespace tern::routing
