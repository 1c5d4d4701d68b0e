// The file that says whose data directory it is: read as it was written, refused by name otherwise,
// the old or the new one after any crash.
#include "storage/home/identity.h"

#include <gtest/gtest.h>

#include "storage/base/crc32c.h"
#include "tests/disk/memory_files.h"

namespace tern::home {
namespace {

Identity Sample() {
  Identity identity;
  for (std::size_t i = 0; i < 16; ++i) {
    identity.directory[i] = static_cast<std::uint8_t>(0x11 * i);
    identity.cluster[i] = static_cast<std::uint8_t>(0xFF - 0x11 * i);
  }
  identity.node = "tern-0";
  identity.shards = 16;
  identity.boot = 3;
  identity.complete = true;
  return identity;
}

std::vector<std::uint8_t> Bytes(const std::string& text) {
  return {text.begin(), text.end()};
}

TEST(Identity, IsWrittenAsTheFormatSays) {
  EXPECT_EQ(EncodeIdentity(Sample()),
            "ternmq-data-directory 1\n"
            "directory 00112233445566778899aabbccddeeff\n"
            "cluster ffeeddccbbaa99887766554433221100\n"
            "node tern-0\n"
            "shards 16\n"
            "boot 3\n"
            "complete 1\n"
            "crc32c fde1f013\n");
}

TEST(Identity, IsReadAsItWasWritten) {
  Identity read;
  ASSERT_TRUE(DecodeIdentity(EncodeIdentity(Sample()), read).ok());
  EXPECT_EQ(read, Sample());
}

TEST(Identity, EveryDamagedByteIsNoticed) {
  const std::string text = EncodeIdentity(Sample());
  for (std::size_t i = 0; i < text.size(); ++i) {
    for (const char flip : {'\x01', '\x20', '\x7f'}) {
      std::string damaged = text;
      damaged[i] = static_cast<char>(damaged[i] ^ flip);
      Identity read;
      EXPECT_FALSE(DecodeIdentity(damaged, read).ok()) << "byte " << i;
    }
    Identity read;
    EXPECT_EQ(DecodeIdentity(text.substr(0, i), read).kind(), Status::Kind::kCorrupt);
  }
  Identity read;
  EXPECT_FALSE(DecodeIdentity(text + "\n", read).ok());
}

TEST(Identity, ANewerVersionIsRefusedByName) {
  disk::MemoryFiles files;
  ASSERT_TRUE(WriteIdentity(files, Sample()).ok());
  files.SetContents(kIdentityName, Bytes("ternmq-data-directory 2\nother words\n"));
  Identity read;
  const Status status = ReadIdentity(files, read);
  EXPECT_EQ(status.kind(), Status::Kind::kNotSupported);
  EXPECT_EQ(status.sentence(),
            "memory:IDENTITY: has format version 2, but this TernMQ supports version 1; run the "
            "TernMQ version that wrote it, or a newer one");
}

TEST(Identity, DamageNamesTheFileAndTheWayOut) {
  disk::MemoryFiles files;
  ASSERT_TRUE(WriteIdentity(files, Sample()).ok());
  files.Flip(kIdentityName, 40);
  Identity read;
  const Status status = ReadIdentity(files, read);
  EXPECT_EQ(status.kind(), Status::Kind::kCorrupt);
  EXPECT_TRUE(status.sentence().starts_with("memory:IDENTITY: is corrupted")) << status.sentence();
  EXPECT_NE(status.sentence().find("restore a backup"), std::string::npos);
}

TEST(Identity, ACrashAtAnyStepLeavesTheOldOrTheNewOne) {
  Identity changed = Sample();
  ++changed.boot;
  for (int stop_at = 0; stop_at < 8; ++stop_at) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      disk::MemoryFiles files;
      ASSERT_TRUE(WriteIdentity(files, Sample()).ok());
      int step = 0;
      files.SetHook([&](disk::MemoryFiles::Step, const std::string&) -> Status {
        if (step++ >= stop_at) return {Status::Kind::kIo, "no power"};
        return {};
      });
      const Status written = WriteIdentity(files, changed);
      files.SetHook(nullptr);
      files.Crash(disk::MemoryFiles::Survivors::kRandom, seed);
      Identity read;
      ASSERT_TRUE(ReadIdentity(files, read).ok()) << "step " << stop_at;
      if (written.ok()) {
        EXPECT_EQ(read, changed);
      } else {
        EXPECT_TRUE(read == Sample() || read == changed);
      }
      EXPECT_TRUE(WriteIdentity(files, changed).ok()) << "what was left is in nobody's way";
    }
  }
}

}  // namespace
}  // namespace tern::home
