// A sink's `kafka.properties_file` as the configuration of a producer.

#pragma once

#include <librdkafka/rdkafka.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace tern::sink {

class KafkaProperties {
 public:
  // Call once. Returns what is wrong, without any value from the file.
  std::optional<std::string> Read(const std::string& path);
  [[nodiscard]] std::string Get(const char* name) const;

  [[nodiscard]] rd_kafka_conf_t* conf() const { return conf_.get(); }
  rd_kafka_conf_t* Release() { return conf_.release(); }

 private:
  rd_kafka_conf_res_t Set(const char* name, const char* value);
  std::optional<std::string> ApplyLine(std::string_view line);

  std::unique_ptr<rd_kafka_conf_t, void (*)(rd_kafka_conf_t*)> conf_{rd_kafka_conf_new(),
                                                                     &rd_kafka_conf_destroy};
};

}  // namespace tern::sink
