// A folder of its own for one benchmark, removed with all it holds.
#pragma once

#include <stdlib.h>

#include <filesystem>
#include <string>

#include "base/check.h"

namespace kvorum {

class BenchFolder {
 public:
  explicit BenchFolder(const std::filesystem::path& parent = std::filesystem::temp_directory_path())
      : path_((parent / "kvorum-bench-XXXXXX").string()) {
    CHECK(::mkdtemp(path_.data()) != nullptr, "can't make {}", path_);
  }
  ~BenchFolder() { std::filesystem::remove_all(path_); }
  BenchFolder(const BenchFolder&) = delete;
  BenchFolder& operator=(const BenchFolder&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace kvorum
