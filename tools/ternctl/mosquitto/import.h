// ternctl import --mosquitto-db: validates the file, plans the import, sends it and reports.
#pragma once

#include <string>

#include "tools/ternctl/answer.h"
#include "tools/ternctl/mosquitto/plan.h"

namespace tern::ctl {

class AdminPort;

namespace mosquitto {

struct ImportArguments {
  std::string file;
  bool dry_run = false;
  bool force = false;  // import although the plan has problems
  PlanOptions plan;
};

[[nodiscard]] Answer ImportDatabase(const AdminPort& port, const ImportArguments& arguments,
                                    Output output);

}  // namespace mosquitto
}  // namespace tern::ctl
