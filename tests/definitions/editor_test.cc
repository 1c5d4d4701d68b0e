// Editing and encoding the definitions of streams and queues.
#include "broker/streams/definitions/editor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/streams/definitions/encoding.h"

namespace tern::streams {
namespace {

using testing::HasSubstr;
using testing::StartsWith;
using Mode = Editor::Mode;

constexpr std::uint64_t kMiB = 1U << 20U;

std::string ToText(const MaybeRejection& rejection) {
  return rejection ? rejection->ToText() : "";
}

template <typename Spec>
std::string Put(Editor& editor, const Spec& spec, Mode mode = Mode::kCreate) {
  const Definitions before = editor.definitions();
  const MaybeRejection rejection = editor.Put(spec, mode);
  EXPECT_TRUE(!rejection || editor.definitions() == before);
  return ToText(rejection);
}

// IDs: log 1, own 2, own.dead 3, part 4, part.dead 5.
Editor MakeExample() {
  Editor editor({}, {.shards = 8, .seed = 1});
  EXPECT_EQ(Put(editor, StreamSpec{"log", {"a/#", "b/+"}, 3}), "");
  EXPECT_EQ(Put(editor, QueueSpec{"own", "c/#", "", 2}), "");
  EXPECT_EQ(Put(editor, QueueSpec{"part", "+/1", "log"}), "");
  return editor;
}

// Returns copies of one stream, which is quicker than as many edits.
Definitions RepeatStream(const StreamSpec& spec, Id count) {
  Editor editor({}, {});
  EXPECT_EQ(Put(editor, spec), "");
  Definitions definitions{.last_id = count};
  Stream stream = editor.definitions().streams.at(1);
  for (stream.id = 1; stream.id <= count; ++stream.id) {
    stream.name = std::to_string(stream.id);
    definitions.streams[stream.id] = stream;
  }
  return definitions;
}

TEST(DefinitionEditor, QueuesGetTheirStreamsAndPartitionsAreSpread) {
  const Catalog catalog(MakeExample().definitions(), 8);
  const Stream& own = *catalog.FindStream("own");
  EXPECT_EQ(MakeSpec(own),
            (StreamSpec{"own", {"c/#"}, 2, kNoMaxAge, 1024 * kMiB, WhenFull::kRefuse}));
  EXPECT_EQ(own.first_shard, 3U);
  EXPECT_EQ(catalog.FindStream("own.dead")->first_shard, 3U);
  EXPECT_NE(catalog.FindStream("own.dead")->uid, own.uid);
  EXPECT_EQ(catalog.FindStream("part"), nullptr);
  EXPECT_EQ(MakeSpec(*catalog.FindStream(catalog.FindQueue("part")->dead_letters())),
            (StreamSpec{"part.dead", {}, 3, std::chrono::days(14), 64 * kMiB}));
}

TEST(DefinitionEditor, StreamsAndQueuesShareTheirNames) {
  Editor editor = MakeExample();
  for (const char* name : {"log", "own", "part"}) {
    EXPECT_THAT(Put(editor, StreamSpec{name, {"x"}}), HasSubstr("already exists"));
    EXPECT_THAT(Put(editor, QueueSpec{name, "x"}), HasSubstr("already exists"));
  }
  EXPECT_THAT(Put(editor, StreamSpec{"own", {"c/#"}, 2}, Mode::kFile), HasSubstr("already exists"));
  EXPECT_THAT(ToText(editor.DeleteStream("own")), HasSubstr("belongs to a queue"));
  EXPECT_THAT(ToText(editor.DeleteStream("own.dead")), HasSubstr("belongs to a queue"));
  EXPECT_THAT(ToText(editor.DeleteStream("part")), HasSubstr("does not exist"));
  EXPECT_THAT(ToText(editor.DeleteQueue("log")), HasSubstr("does not exist"));
}

TEST(DefinitionEditor, AQueueHoldsOnToItsStreamAndIdsAreNotReused) {
  Editor editor = MakeExample();
  EXPECT_THAT(Put(editor, StreamSpec{"log", {"a/2"}, 3}, Mode::kUpdate), StartsWith("filters: "));
  EXPECT_THAT(ToText(editor.DeleteStream("log")), HasSubstr("feeds queue \"part\""));
  EXPECT_FALSE(editor.DeleteQueue("part") || editor.DeleteQueue("own") ||
               editor.DeleteStream("log"));
  EXPECT_TRUE(editor.definitions() == Definitions{.last_id = 5});
  EXPECT_EQ(Put(editor, StreamSpec{"log", {"a"}}), "");
  EXPECT_TRUE(editor.definitions().streams.contains(6));
}

TEST(DefinitionEditor, FixedKeysCannotChange) {
  Editor editor = MakeExample();
  EXPECT_THAT(Put(editor, StreamSpec{"log", {"#"}}, Mode::kUpdate),
              StartsWith("partitions: is fixed"));
  const std::pair<QueueSpec, std::string> cases[] = {
      {{"own", "d/#", "", 2}, "filter"},
      {{"own", "c/#", "", 1}, "partitions"},
      {{"part", "+/1"}, "stream"},
      {{.name = "part", .filter = "+/1", .stream = "log", .start = QueueStart::kLatest}, "start"},
      {{.name = "part", .filter = "+/1", .stream = "log", .order = QueueOrder::kTopic}, "order"}};
  for (const auto& [spec, key] : cases) {
    EXPECT_THAT(Put(editor, spec, Mode::kUpdate), StartsWith(key + ": is fixed"));
  }
}

TEST(DefinitionEditor, AFileAdoptsADefinitionUntilItIsReleased) {
  Editor editor = MakeExample();
  const Definitions before = editor.definitions();
  const QueueSpec spec{"own", "c/#", "", 2};
  EXPECT_EQ(Put(editor, spec, Mode::kFile), "");
  EXPECT_THAT(Put(editor, spec, Mode::kUpdate), HasSubstr("configuration file"));
  EXPECT_THAT(ToText(editor.DeleteQueue("own")), HasSubstr("configuration file"));
  editor.ReleaseFromFile("own");
  EXPECT_TRUE(editor.definitions() == before);
}

TEST(DefinitionEditor, SizesFitTheSmallestDisk) {
  Editor editor({}, {.disk_bytes = 100 * kMiB, .disk_node = "small"});
  EXPECT_EQ(Put(editor, QueueSpec{"q", "q"}), "");  // 17 MiB, and 1 MiB of dead letters
  StreamSpec spec{.name = "s", .filters = {"s"}, .max_bytes = 52 * kMiB + 1};
  EXPECT_THAT(Put(editor, spec), HasSubstr("70 % of the disk of node small is 70 MiB"));
  --spec.max_bytes;
  EXPECT_EQ(Put(editor, spec), "");
  Editor smaller(editor.definitions(), {.disk_bytes = 10 * kMiB});
  --spec.max_bytes;
  EXPECT_EQ(Put(smaller, spec, Mode::kUpdate), "");
}

TEST(DefinitionEditor, TotalsAreBoundedUntilOneIsDeleted) {
  const std::tuple<StreamSpec, Id, const char*> cases[] = {
      {{"last", {"a"}}, 1000, "1000 streams"},
      {{"last", {"a"}, 256}, 16, "4096 partitions"},
      {{"last", std::vector(16, std::string(1024, 'a'))}, 63, "1 MiB"}};
  for (auto [spec, count, limit] : cases) {
    Editor editor(RepeatStream(spec, count - 1), {});
    EXPECT_EQ(Put(editor, spec), "");
    spec.name = "extra";
    EXPECT_THAT(Put(editor, spec), HasSubstr(limit));
    EXPECT_FALSE(editor.DeleteStream("last"));
    EXPECT_EQ(Put(editor, spec), "");
  }
  Editor editor = MakeExample();
  for (int i = 1; i < 64; ++i) EXPECT_EQ(Put(editor, QueueSpec{std::to_string(i), "#", "log"}), "");
  EXPECT_THAT(Put(editor, QueueSpec{"extra", "#", "log"}), HasSubstr("64 consumers"));
  EXPECT_FALSE(editor.DeleteQueue("1"));
  EXPECT_EQ(Put(editor, QueueSpec{"extra", "#", "log"}), "");
}

TEST(SinkDefinition, ItsFilterMayChangeAndItStaysPaused) {
  Editor editor = MakeExample();
  QueueSpec spec{.name = "db", .filter = "a/1", .stream = "log", .is_sink = true};
  EXPECT_EQ(Put(editor, spec, Mode::kFile), "");
  EXPECT_EQ(ToText(editor.SetSinkPaused("db", true)), "");
  spec.filter = "z";
  EXPECT_THAT(Put(editor, spec, Mode::kFile), StartsWith("filter: matches no topic"));
  spec.filter.clear();
  EXPECT_EQ(Put(editor, spec, Mode::kFile), "");
  EXPECT_TRUE(editor.definitions().queues.at(6).is_paused);
  Definitions decoded;
  ASSERT_TRUE(DecodeDefinitions(EncodeDefinitions(editor.definitions()), decoded).ok());
  EXPECT_TRUE(decoded == editor.definitions());
}

TEST(SinkDefinition, ItIsNoQueueAndIsDeletedOnlyWithoutAFile) {
  Editor editor = MakeExample();
  EXPECT_EQ(Put(editor, QueueSpec{.name = "db", .filter = "d", .is_sink = true}, Mode::kFile), "");
  EXPECT_THAT(Put(editor, QueueSpec{"db", "d"}, Mode::kFile), StartsWith("sink \"db\" already"));
  EXPECT_THAT(ToText(editor.DeleteStream("db.dead")), HasSubstr("belongs to a sink"));
  EXPECT_EQ(ToText(editor.SetSinkPaused("own", true)), "sink \"own\" does not exist");
  EXPECT_EQ(ToText(editor.DeleteSink("own")), "sink \"own\" does not exist");
  EXPECT_THAT(ToText(editor.DeleteSink("db")), StartsWith("sink \"db\" is defined in the"));
  editor.ReleaseFromFile("db");
  EXPECT_EQ(ToText(editor.DeleteQueue("db")), "queue \"db\" does not exist");
  EXPECT_EQ(ToText(editor.DeleteSink("db")), "");
  EXPECT_TRUE(editor.definitions().streams == MakeExample().definitions().streams);
}

TEST(DefinitionEncoding, OnlyTheNextRevisionTakesEffect) {
  Editor editor = MakeExample();
  EXPECT_EQ(Put(editor, StreamSpec{"short", std::vector<std::string>(16, "a")}), "");
  Definitions first = editor.definitions();
  first.revision = 1;
  Definitions current;
  for (const Definitions& entry : {first, Definitions{1}, Definitions{3}}) {
    ASSERT_TRUE(ApplyDefinitionsEntry(EncodeDefinitions(entry), current).ok());
    EXPECT_TRUE(current == first);
  }
}

TEST(DefinitionEncoding, OnlyAPrefetchNeedsFormat13) {
  const QueueSpec fixed{.name = "fixed", .filter = "f", .prefetch = 3};
  Editor upgrading({}, {.allows_prefetch = false});
  EXPECT_NE(Put(upgrading, fixed).find("format 13"), std::string::npos);
  EXPECT_NE(ComputeChecksum(fixed), ComputeChecksum(QueueSpec{"fixed", "f"}));
  Editor editor = MakeExample();
  EXPECT_EQ(EncodeDefinitions(editor.definitions())[0], 12);
  EXPECT_EQ(Put(editor, fixed), "");
  const std::vector<std::uint8_t> bytes = EncodeDefinitions(editor.definitions());
  EXPECT_EQ(bytes[0], 13);
  EXPECT_TRUE(IsDefinitionsEntry(bytes));
  Definitions decoded;
  ASSERT_TRUE(DecodeDefinitions(bytes, decoded).ok());
  EXPECT_EQ(MakeSpec(decoded, decoded.queues.rbegin()->second).prefetch, 3U);
}

TEST(DefinitionEncoding, DamageAndNewerVersionsAreDetected) {
  const Definitions good = MakeExample().definitions();
  std::vector<std::uint8_t> bytes = EncodeDefinitions(good);
  Definitions decoded;
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeDefinitions({bytes.data(), size}, decoded).kind(), Status::Kind::kCorrupt);
  }
  for (const auto& [id, stream] : good.streams) {
    Definitions incomplete = good;
    incomplete.streams.erase(id);
    EXPECT_FALSE(DecodeDefinitions(EncodeDefinitions(incomplete), decoded).ok());
  }
  bytes[0] = 14;
  EXPECT_EQ(DecodeDefinitions(bytes, decoded).kind(), Status::Kind::kNotSupported);
}

class TenantDefinitions : public testing::Test {
 protected:
  static StreamSpec MakeStream(const char* tenant, const std::string& filter = "a/#",
                               std::uint64_t max_bytes = 0) {
    return Qualify(StreamSpec{.name = "log",
                              .filters = {filter},
                              .partitions = 8,
                              .max_bytes = max_bytes,
                              .tenant = tenant});
  }

  std::map<std::string_view, tenancy::Tenant> tenants = {{"a", {"a"}}, {"ab", {"ab"}}};
  Editor editor{{}, {.find_tenant = [this](std::string_view name) {
                  return tenants.contains(name) ? &tenants.at(name) : nullptr;
                }}};
};

TEST_F(TenantDefinitions, EqualNamesAreSeparateAndPartitionAlike) {
  for (const char* tenant : {"", "a", "ab"}) EXPECT_EQ(Put(editor, MakeStream(tenant, "#")), "");
  EXPECT_EQ(Put(editor, MakeStream("a")), "stream \"log\" of tenant a already exists");
  const Catalog catalog(editor.definitions(), 1);
  std::vector<const Stream*> found;
  for (const std::string topic : {"t", "u", "v/w", "x/y/z"}) {
    catalog.Match("$tenant/a/" + topic, found);
    ASSERT_THAT(found, testing::ElementsAre(catalog.FindStream("a:log")));
    EXPECT_EQ(found[0]->PartitionOf("$tenant/a/" + topic),
              catalog.FindStream("log")->PartitionOf(topic));
  }
  catalog.Match("$tenant/a$/$events/clients/c", found);
  EXPECT_TRUE(found.empty());
}

TEST_F(TenantDefinitions, NothingReachesOutsideItsTenant) {
  for (const char* filter :
       {"#", "$tenant/#", "$tenant/+/x", "$tenant/ab/x", "$tenant/a", "$tenant/a$/#"}) {
    EXPECT_THAT(Put(editor, StreamSpec{"a:s", {"$tenant/a/x", filter}}),
                HasSubstr("only topics of tenant a"));
    EXPECT_THAT(Put(editor, QueueSpec{"a:q", filter}), HasSubstr("only topics of tenant a"));
  }
  for (const char* filter : {"$tenant/ab/x", "$queue/q", "#/x", ""}) {
    EXPECT_THAT(Put(editor, MakeStream("a", filter)),
                HasSubstr(filter + std::string("\" is not valid")));
  }
  EXPECT_EQ(Put(editor, MakeStream("", "$tenant/#")), "");
  EXPECT_EQ(Put(editor, MakeStream("ab")), "");
  for (const auto& [name, stream] : {std::pair("a:k", "log"), {"a:k", "ab:log"}, {"k", "ab:log"}}) {
    EXPECT_THAT(Put(editor, QueueSpec{.name = name, .stream = stream, .is_sink = true}),
                HasSubstr("same tenant"));
  }
  for (const char* name : {"a:", ":s", "a:ab:s", "+:s"}) {
    EXPECT_THAT(Put(editor, StreamSpec{name, {"$tenant/a/x"}}), StartsWith("name: "));
  }
}

TEST_F(TenantDefinitions, ThePrefixCountsTowardsNoLimit) {
  const std::string filter = std::string(31, '/') + std::string(993, 'x');
  EXPECT_EQ(Put(editor,
                Qualify(QueueSpec{.name = std::string(64, 'n'), .filter = filter, .tenant = "a"})),
            "");
  Definitions decoded;
  EXPECT_TRUE(DecodeDefinitions(EncodeDefinitions(editor.definitions()), decoded).ok());
  EXPECT_THAT(Put(editor, MakeStream("a", filter + 'x')), HasSubstr("1024 bytes"));
  EXPECT_THAT(Put(editor, MakeStream("a", std::string(32, '/'))), HasSubstr("32 levels"));
}

TEST_F(TenantDefinitions, SizesFitTheQuota) {
  tenants["a"].quotas.max_stored_bytes = 1000 << 10;
  EXPECT_EQ(Put(editor, MakeStream("ab")), "");
  EXPECT_THAT(Put(editor, MakeStream("a", "x", 901 << 10)),
              HasSubstr("901 KiB, but 90 % of its max_stored_bytes is 900 KiB"));
  EXPECT_EQ(Put(editor, MakeStream("a", "x", 260 << 10)), "");
  EXPECT_EQ(Put(editor, QueueSpec{"a:q", "$tenant/a/x"}), "");
  const Catalog catalog(editor.definitions(), 1);
  EXPECT_EQ(catalog.FindStream("ab:log")->retention.max_bytes, 1024 * kMiB);
  EXPECT_EQ(catalog.FindStream("a:q")->retention.max_bytes, 160U << 10U);
  EXPECT_EQ(catalog.FindStream("a:q.dead")->retention.max_bytes, 10U << 10U);
  tenants["a"].quotas.max_stored_bytes = 1;
  EXPECT_EQ(Put(editor, MakeStream("a", "x", 200 << 10), Mode::kUpdate), "");
  EXPECT_THAT(Put(editor, MakeStream("a", "x", 201 << 10), Mode::kUpdate), StartsWith("max_bytes"));
}

TEST_F(TenantDefinitions, DeletionRemovesOnlyItsOwnAndAdmitsNoMore) {
  for (const char* tenant : {"", "ab"}) EXPECT_EQ(Put(editor, MakeStream(tenant)), "");
  const Definitions others = editor.definitions();
  editor.DeleteTenant("a");
  EXPECT_NE(editor.definitions(), others) << "a concurrent change must fail";
  EXPECT_EQ(Put(editor, MakeStream("a"), Mode::kFile), "");
  EXPECT_EQ(Put(editor, QueueSpec{.name = "a:k", .stream = "a:log", .is_sink = true}), "");
  tenants["a"].state = tenancy::State::kDeleting;
  editor.DeleteTenant("a");
  EXPECT_EQ(editor.definitions().streams, others.streams);
  EXPECT_TRUE(editor.definitions().queues.empty());
  EXPECT_EQ(Put(editor, MakeStream("a")), "tenant \"a\" is being deleted");
  EXPECT_EQ(Put(editor, QueueSpec{"c:q", "$tenant/c/x"}), "tenant \"c\" does not exist");
}

}  // namespace
}  // namespace tern::streams
