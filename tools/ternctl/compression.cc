#include "tools/ternctl/compression.h"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <new>
#include <stdexcept>
#include <string>

namespace tern::ctl {
namespace {

constexpr std::string_view kZstdMagic = "\x28\xB5\x2F\xFD";
constexpr std::string_view kGzipMagic = "\x1F\x8B";

class Copy final : public Codec {
 public:
  bool Convert(std::span<const char>& input, std::span<char>& output, bool /*is_last*/) override {
    const std::size_t size = std::min(input.size(), output.size());
    std::ranges::copy(input.first(size), output.begin());
    input = input.subspan(size);
    output = output.subspan(size);
    return input.empty();
  }
};

class Zstd final : public Codec {
 public:
  explicit Zstd(bool compresses)
      : compressor_(compresses ? ZSTD_createCCtx() : nullptr, &ZSTD_freeCCtx),
        decompressor_(compresses ? nullptr : ZSTD_createDCtx(), &ZSTD_freeDCtx) {
    if (compressor_ == nullptr && decompressor_ == nullptr) throw std::bad_alloc();
    if (compresses) ZSTD_CCtx_setParameter(compressor_.get(), ZSTD_c_checksumFlag, 1);
  }

  bool Convert(std::span<const char>& input, std::span<char>& output, bool is_last) override {
    ZSTD_inBuffer in{input.data(), input.size(), 0};
    ZSTD_outBuffer out{output.data(), output.size(), 0};
    const ZSTD_EndDirective directive = is_last ? ZSTD_e_end : ZSTD_e_continue;
    const std::size_t left = compressor_ != nullptr
                                 ? ZSTD_compressStream2(compressor_.get(), &out, &in, directive)
                                 : ZSTD_decompressStream(decompressor_.get(), &out, &in);
    if (ZSTD_isError(left) != 0) {
      throw std::runtime_error(std::string("invalid Zstandard data: ") + ZSTD_getErrorName(left));
    }
    input = input.subspan(in.pos);
    output = output.subspan(out.pos);
    return left == 0;
  }

 private:
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> compressor_;
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> decompressor_;
};

class Gzip final : public Codec {
 public:
  explicit Gzip(bool compresses) : compresses_(compresses) {
    constexpr int kWindowBits = MAX_WBITS + 16;  // with the header and trailer of gzip
    constexpr int kMemoryLevel = 8;
    const int status = compresses ? deflateInit2(&stream_, Z_BEST_SPEED, Z_DEFLATED, kWindowBits,
                                                 kMemoryLevel, Z_DEFAULT_STRATEGY)
                                  : inflateInit2(&stream_, kWindowBits);
    if (status != Z_OK) throw std::bad_alloc();
  }
  ~Gzip() override { compresses_ ? deflateEnd(&stream_) : inflateEnd(&stream_); }
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;

  bool Convert(std::span<const char>& input, std::span<char>& output, bool is_last) override {
    stream_.next_in = reinterpret_cast<const Bytef*>(input.data());
    stream_.avail_in = static_cast<uInt>(input.size());
    stream_.next_out = reinterpret_cast<Bytef*>(output.data());
    stream_.avail_out = static_cast<uInt>(output.size());
    const int flush = is_last ? Z_FINISH : Z_NO_FLUSH;
    const int status = compresses_ ? deflate(&stream_, flush) : inflate(&stream_, Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR) {
      throw std::runtime_error(std::string("invalid gzip data: ") +
                               (stream_.msg != nullptr ? stream_.msg : zError(status)));
    }
    input = input.last(stream_.avail_in);
    output = output.last(stream_.avail_out);
    // A file may have several members.
    if (status == Z_STREAM_END && !compresses_) inflateReset(&stream_);
    return status == Z_STREAM_END;
  }

 private:
  const bool compresses_;
  z_stream stream_ = {};
};

}  // namespace

std::unique_ptr<Codec> MakeCompressor(std::string_view file_name) {
  if (file_name.ends_with(".zst")) return std::make_unique<Zstd>(true);
  if (file_name.ends_with(".gz")) return std::make_unique<Gzip>(true);
  return std::make_unique<Copy>();
}

std::unique_ptr<Codec> MakeDecompressor(std::string_view start) {
  if (start.starts_with(kZstdMagic)) return std::make_unique<Zstd>(false);
  if (start.starts_with(kGzipMagic)) return std::make_unique<Gzip>(false);
  return std::make_unique<Copy>();
}

bool IsCompressed(std::string_view start) {
  return start.starts_with(kZstdMagic) || start.starts_with(kGzipMagic);
}

}  // namespace tern::ctl
