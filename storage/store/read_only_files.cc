#include "storage/store/read_only_files.h"

#include <cerrno>
#include <cstring>

#include "storage/store/store_folder.h"

namespace kvorum::storage {
namespace {

class ReadOnlyFile final : public File {
 public:
  explicit ReadOnlyFile(const std::string& path)
      : path_(path), file_(path, O_RDONLY | O_NONBLOCK) {}
  bool is_open() const { return file_.ok(); }
  tl::unexpected<IoError> last_error() const {
    const int number = errno;
    return tl::unexpected(
        IoError{number, fmt::format("could not read {}: {}", path_, std::strerror(number))});
  }

  IoResult<uint64_t> size() override {
    const off_t end = ::lseek(file_.number(), 0, SEEK_END);
    if (end < 0) return last_error();
    return static_cast<uint64_t>(end);
  }
  IoResult<std::string> read(uint64_t offset, size_t bytes) override {
    std::string data(bytes, '\0');
    size_t done = 0;
    while (done < bytes) {
      const ssize_t count =
          ::pread(file_.number(), &data[done], bytes - done, static_cast<off_t>(offset + done));
      if (count < 0) return last_error();
      if (count == 0) break;
      done += static_cast<size_t>(count);
    }
    data.resize(done);
    return data;
  }
  // Skipping holes would require a sync.
  IoResult<uint64_t> next_data(uint64_t offset) override { return offset; }

  IoStatus write(uint64_t, std::string_view) override { return {}; }
  IoStatus allocate(uint64_t) override { return {}; }
  IoStatus truncate(uint64_t) override { return {}; }
  IoStatus sync_data() override { return {}; }

 private:
  const std::string path_;
  const Descriptor file_;
};

class ReadOnlyFileSystem final : public FileSystem {
 public:
  IoResult<std::unique_ptr<File>> open(const std::string& path, Mode) override {
    auto file = std::make_unique<ReadOnlyFile>(path);
    if (!file->is_open()) return file->last_error();
    return file;
  }
  IoResult<std::vector<std::string>> list(const std::string& folder) override {
    return make_posix_file_system()->list(folder);
  }

  IoStatus make_folder(const std::string&) override { return {}; }
  IoStatus rename(const std::string&, const std::string&) override { return {}; }
  IoStatus remove(const std::string&) override { return {}; }
  IoStatus sync_folder(const std::string&) override { return {}; }
};

}  // namespace

std::unique_ptr<FileSystem> make_read_only_file_system() {
  return std::make_unique<ReadOnlyFileSystem>();
}

}  // namespace kvorum::storage
