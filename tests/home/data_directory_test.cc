// Opening a data directory: what is made on the first start, what every start raises, and whose
// directory is refused, with the file and the way out in the sentence.
#include "storage/home/data_directory.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "storage/disk/real_files.h"
#include "storage/home/stale_mark.h"

namespace tern::home {
namespace {

namespace fs = std::filesystem;

class DataDirectoryTest : public testing::Test {
 protected:
  DataDirectoryTest() {
    std::string name = (fs::temp_directory_path() / "ternmq-home-XXXXXX").string();
    root_ = mkdtemp(name.data());
    folder_ = MakeFolder("a");
  }
  ~DataDirectoryTest() override {
    Close();
    fs::remove_all(root_);
  }

  fs::path MakeFolder(const std::string& name) const {
    fs::create_directory(root_ / name);
    return root_ / name;
  }

  static Options OptionsFor(const fs::path& folder) {
    Options options;
    options.folder = folder;
    options.node = "tern-0";
    options.journal.segment_bytes = 64 * 1024;
    options.tables.memory_bytes = 8ULL << 20U;
    options.tables.free_bytes_min = 0;
    return options;
  }

  Status Open(const Options& options) {
    directory_.reset();
    files_ = std::make_unique<disk::RealFiles>(options.folder);
    return DataDirectory::Open(*files_, options, directory_);
  }
  Status Open() { return Open(OptionsFor(folder_)); }
  void Close() { directory_.reset(); }

  fs::path ASegment() const {
    for (const auto& item : fs::directory_iterator(folder_ / "journal")) {
      if (item.path().extension() == ".seg") return item.path();
    }
    return {};
  }
  static void Flip(const fs::path& file, std::streamoff at) {
    std::fstream stream(file, std::ios::in | std::ios::out | std::ios::binary);
    stream.seekg(at);
    const char byte = static_cast<char>(stream.get());
    stream.seekp(at);
    stream.put(static_cast<char>(byte ^ 0x5A));
  }
  static void ExpectRefusal(const Status& status, Status::Kind kind, const std::string& file,
                            const std::string& way_out) {
    EXPECT_EQ(status.kind(), kind) << status.sentence();
    EXPECT_NE(status.sentence().find(file), std::string::npos) << status.sentence();
    EXPECT_NE(status.sentence().find(way_out), std::string::npos) << status.sentence();
  }

  fs::path root_;
  fs::path folder_;
  std::unique_ptr<disk::RealFiles> files_;
  std::unique_ptr<DataDirectory> directory_;
};

TEST_F(DataDirectoryTest, IsMadeOnTheFirstStartAndKnownOnTheNext) {
  ASSERT_TRUE(Open().ok());
  EXPECT_TRUE(directory_->fresh());
  const Identity first = directory_->identity();
  EXPECT_EQ(first.node, "tern-0");
  EXPECT_EQ(first.boot, 1u);
  EXPECT_EQ(directory_->journal().boot().number, 1u);
  ASSERT_TRUE(Open().ok());
  EXPECT_FALSE(directory_->fresh());
  EXPECT_EQ(directory_->identity().directory, first.directory);
  EXPECT_EQ(directory_->identity().cluster, first.cluster);
  EXPECT_TRUE(directory_->identity().complete);
  EXPECT_EQ(directory_->identity().boot, 2u);
  EXPECT_EQ(directory_->journal().boot().number, 2u);
}

TEST_F(DataDirectoryTest, TwoDirectoriesAreNeverTheSame) {
  ASSERT_TRUE(Open().ok());
  const Identity one = directory_->identity();
  ASSERT_TRUE(Open(OptionsFor(MakeFolder("b"))).ok());
  EXPECT_NE(directory_->identity().directory, one.directory);
  EXPECT_NE(directory_->identity().cluster, one.cluster);
}

// A peer refuses a process that shows no higher number, so whichever of the two files was put back
// from a copy, the number goes on from the other one.
TEST_F(DataDirectoryTest, TheBootNumberRisesWhicheverFileIsOld) {
  ASSERT_TRUE(Open().ok());
  Close();
  fs::copy_file(folder_ / "IDENTITY", root_ / "old");
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Open().ok());
  EXPECT_EQ(directory_->journal().boot().number, 4u);
  Close();
  fs::copy_file(root_ / "old", folder_ / "IDENTITY", fs::copy_options::overwrite_existing);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(directory_->journal().boot().number, 5u);
  EXPECT_EQ(directory_->identity().boot, 5u);
}

TEST_F(DataDirectoryTest, AnotherNodesDirectoryIsRefused) {
  ASSERT_TRUE(Open().ok());
  Options options = OptionsFor(folder_);
  options.node = "tern-1";
  ExpectRefusal(Open(options), Status::Kind::kNotOurs, "IDENTITY", "node.data_dir");
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(directory_->identity().boot, 2u) << "a refusal changes nothing";
}

// A container may have another host name each time it starts.
TEST_F(DataDirectoryTest, ANameThatNobodyChoseGivesWay) {
  ASSERT_TRUE(Open().ok());
  Options options = OptionsFor(folder_);
  options.node = "4f1d2c3b";
  options.node_is_chosen = false;
  ASSERT_TRUE(Open(options).ok());
  EXPECT_EQ(directory_->identity().node, "tern-0");
}

TEST_F(DataDirectoryTest, TheNumberOfShardsStays) {
  ASSERT_TRUE(Open().ok());
  Options options = OptionsFor(folder_);
  options.shards = 32;
  ASSERT_TRUE(Open(options).ok());
  EXPECT_EQ(directory_->identity().shards, 16u);
  options.shards_are_chosen = true;
  ASSERT_TRUE(Open(options).ok()) << "twice the number prepares a split";
  EXPECT_EQ(directory_->identity().shards, 16u);
  options.shards = 24;
  ExpectRefusal(Open(options), Status::Kind::kNotOurs, "IDENTITY", "cluster.shards");
}

TEST_F(DataDirectoryTest, AnotherDirectorysJournalIsRefused) {
  ASSERT_TRUE(Open(OptionsFor(MakeFolder("b"))).ok());
  ASSERT_TRUE(Open().ok());
  Close();
  fs::remove_all(folder_ / "journal");
  fs::copy(root_ / "b" / "journal", folder_ / "journal");
  ExpectRefusal(Open(), Status::Kind::kNotOurs, ".seg", "restore this node's own journal");
}

TEST_F(DataDirectoryTest, AnotherDirectorysTablesAreRefused) {
  ASSERT_TRUE(Open(OptionsFor(MakeFolder("b"))).ok());
  ASSERT_TRUE(Open().ok());
  Close();
  fs::remove_all(folder_ / "tables");
  fs::copy(root_ / "b" / "tables", folder_ / "tables");
  ExpectRefusal(Open(), Status::Kind::kNotOurs, "tables", "restore this node's own tables");
}

TEST_F(DataDirectoryTest, AJournalThatIsGoneIsMissed) {
  ASSERT_TRUE(Open().ok());
  Close();
  fs::remove_all(folder_ / "journal");
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "journal", "restore a backup");
}

TEST_F(DataDirectoryTest, AnOlderCopyOfTheJournalIsRefusedUntilTheRightOneIsBack) {
  ASSERT_TRUE(Open().ok());
  Close();
  fs::copy(folder_ / "journal", root_ / "old");
  ASSERT_TRUE(Open().ok());
  Close();
  fs::rename(folder_ / "journal", root_ / "new");
  fs::rename(root_ / "old", folder_ / "journal");
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "2.seg", "acknowledged writes are lost");
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "2.seg", "restore a backup");
  fs::remove_all(folder_ / "journal");
  fs::rename(root_ / "new", folder_ / "journal");
  EXPECT_TRUE(Open().ok());
}

// Releases before 0.8.0 neither write the mark nor remove it.
TEST_F(DataDirectoryTest, AnEndMarkThatIsMissingOldOrAnothersIsNoDamage) {
  const fs::path mark = folder_ / journal::kEndMarkName;
  for (int i = 0; i < 9; ++i) ASSERT_TRUE(Open(OptionsFor(MakeFolder("b"))).ok());
  ASSERT_TRUE(Open().ok());
  Close();
  fs::rename(mark, root_ / "old");
  ASSERT_TRUE(Open().ok());
  for (const fs::path& other : {root_ / "old", root_ / "b" / journal::kEndMarkName}) {
    Close();
    fs::rename(other, mark);
    ASSERT_TRUE(Open().ok()) << other;
  }
}

TEST_F(DataDirectoryTest, AStaleMarkHoldsUntilTheIdentityChanges) {
  const auto read_mark = [this] {
    std::string problem;
    EXPECT_TRUE(ReadStaleMark(*files_, problem).ok());
    return problem;
  };
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(read_mark(), "");
  ASSERT_TRUE(WriteStaleMark(*files_, "rolled back").ok());
  EXPECT_EQ(read_mark(), "rolled back");
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(read_mark(), "");
}

TEST_F(DataDirectoryTest, MissingTablesAreRefusedAndNotCreated) {
  ASSERT_TRUE(Open().ok());
  Close();
  fs::rename(folder_ / "tables", root_ / "saved");
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "tables: is missing", "restore a backup");
  ASSERT_TRUE(fs::create_directory(folder_ / "tables"));
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "CURRENT: is missing", "restore a backup");
  fs::rename(root_ / "saved", folder_ / "tables");
  EXPECT_TRUE(Open().ok());
}

TEST_F(DataDirectoryTest, AJournalWithoutFramesIsRefusedAtEveryStart) {
  ASSERT_TRUE(Open().ok());
  Close();
  const fs::path first = folder_ / "journal" / "0000000000000001.seg";
  const auto size = fs::file_size(first);
  fs::resize_file(first, 4096);
  fs::resize_file(first, size);
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "1.seg", "restore a backup");
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "1.seg", "restore a backup");
}

TEST_F(DataDirectoryTest, DataWithoutAnIdentityIsRefused) {
  ASSERT_TRUE(Open().ok());
  Close();
  fs::remove(folder_ / "IDENTITY");
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "IDENTITY", "restore a backup");
}

TEST_F(DataDirectoryTest, ADamagedIdentityIsRefused) {
  ASSERT_TRUE(Open().ok());
  Close();
  Flip(folder_ / "IDENTITY", 50);
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "IDENTITY", "restore a backup");
}

TEST_F(DataDirectoryTest, ADamagedJournalIsRefused) {
  ASSERT_TRUE(Open().ok());
  Close();
  // The first frame, and a later one vouches for it.
  Flip(ASegment(), 4096 + 60);
  ExpectRefusal(Open(), Status::Kind::kCorrupt, ".seg", "estore a backup");
}

TEST_F(DataDirectoryTest, ADamagedTableFileIsRefused) {
  ASSERT_TRUE(Open().ok());
  Close();
  for (const auto& item : fs::directory_iterator(folder_ / "tables")) {
    if (item.path().filename().string().starts_with("MANIFEST")) Flip(item.path(), 20);
  }
  ExpectRefusal(Open(), Status::Kind::kCorrupt, "tables", "estore a backup");
}

// The first start ended between any two of its steps.
TEST_F(DataDirectoryTest, AFirstStartThatWasCutShortIsMadeGood) {
  ASSERT_TRUE(Open().ok());
  Close();
  Identity identity;
  ASSERT_TRUE(ReadIdentity(*files_, identity).ok());
  identity.complete = false;
  for (const bool journal_too : {false, true}) {
    ASSERT_TRUE(WriteIdentity(*files_, identity).ok());
    fs::remove_all(folder_ / "tables");
    if (journal_too) fs::remove_all(folder_ / "journal");
    const Status status = Open();
    ASSERT_TRUE(status.ok()) << status.sentence();
    EXPECT_TRUE(directory_->identity().complete);
    Close();
  }
}

TEST_F(DataDirectoryTest, AFolderThatIsGoneNamesItself) {
  const Status status = Open(OptionsFor(root_ / "nowhere"));
  EXPECT_FALSE(status.ok());
  EXPECT_NE(status.sentence().find("nowhere"), std::string::npos) << status.sentence();
}

}  // namespace
}  // namespace tern::home
