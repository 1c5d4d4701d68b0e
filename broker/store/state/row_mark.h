// How far the tables have a thing that is a row of theirs.
//
//   young --Checkpoint--> given --done--> in the tables       any change: young
//     ^------- failed ------'
//
// What was ever given may be in the tables, so that its end is a row to delete; what was not, ends
// without a trace.
#pragma once

#include <utility>

namespace tern::replica {

class RowMark {
 public:
  // It is not as it was given last. False: nobody had to be told, it was young before.
  bool Change() { return !std::exchange(young_, true); }
  // A checkpoint asks. True: it takes the row.
  bool Give() {
    if (!young_) return false;
    young_ = false;
    given_ = in_tables_ = true;
    return true;
  }
  void Done(bool durable) {
    if (given_ && !durable) young_ = true;
    given_ = false;
  }
  // Read from the tables.
  void Loaded() {
    young_ = false;
    in_tables_ = true;
  }
  [[nodiscard]] bool young() const { return young_; }
  // Or may be.
  [[nodiscard]] bool in_tables() const { return in_tables_; }

 private:
  bool young_ = true;
  bool given_ = false;  // to the checkpoint that is not reported yet
  bool in_tables_ = false;
};

}  // namespace tern::replica
