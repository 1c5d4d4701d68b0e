// The description that the API gives of itself: whole, and with a word about everything.
#include "broker/admin/api/openapi.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>
#include <set>

#include "tests/admin/fake_calls.h"

namespace tern::admin {
namespace {

using nlohmann::json;
using testing::StartsWith;

json Document() {
  FakeCalls calls;
  return json::parse(OpenApi(calls.Table()));
}

void CollectReferences(const json& node, std::set<std::string>& references) {
  if (node.is_object() && node.contains("$ref")) references.insert(node["$ref"]);
  if (!node.is_structured()) return;
  for (const json& child : node) CollectReferences(child, references);
}

TEST(OpenApi, HasEveryCallWithItsRoleAndParameters) {
  FakeCalls calls;
  const CallTable table = calls.Table();
  const json document = Document();
  std::size_t operations = 0;
  for (const auto& [path, verbs] : document["paths"].items()) operations += verbs.size();
  EXPECT_EQ(operations, table.calls().size());

  const json& get = document["paths"]["/clients/{client_id}"]["get"];
  EXPECT_EQ(get["operationId"], "GetClient");
  EXPECT_EQ(get["description"], "Returns a connected client.");
  EXPECT_EQ(get["x-role"], "read");
  EXPECT_EQ(get["parameters"][0]["in"], "path");
  EXPECT_EQ(get["parameters"][0]["required"], true);
  const json& list = document["paths"]["/clients"]["get"];
  EXPECT_EQ(list["parameters"][1]["name"], "limit");
  EXPECT_EQ(list["parameters"][1]["in"], "query");
  EXPECT_EQ(list["parameters"][1]["schema"]["type"], "integer");
  EXPECT_EQ(document["paths"]["/publish"]["post"]["x-role"], "write");
}

TEST(OpenApi, ExplainsEveryParameterAndField) {
  const json document = Document();
  for (const auto& [path, verbs] : document["paths"].items()) {
    for (const auto& [verb, operation] : verbs.items()) {
      EXPECT_FALSE(operation["description"].get<std::string>().empty()) << path;
      if (!operation.contains("parameters")) continue;
      for (const json& parameter : operation["parameters"]) {
        EXPECT_FALSE(parameter["description"].get<std::string>().empty()) << path;
        EXPECT_THAT(parameter["x-since"].get<std::string>(), StartsWith("0."));
      }
    }
  }
  for (const auto& [name, schema] : document["components"]["schemas"].items()) {
    if (!schema.contains("properties")) continue;
    for (const auto& [field, property] : schema["properties"].items()) {
      if (property.contains("$ref")) continue;
      EXPECT_FALSE(property["description"].get<std::string>().empty()) << name << '.' << field;
    }
  }
}

TEST(OpenApi, RefersToWhatIsThere) {
  const json document = Document();
  std::set<std::string> references;
  CollectReferences(document, references);
  EXPECT_GT(references.size(), 10U);
  for (const std::string& reference : references) {
    EXPECT_TRUE(document.contains(json::json_pointer(reference.substr(1)))) << reference;
  }
}

}  // namespace
}  // namespace tern::admin
