#include "cli/import/file/files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

namespace kvorum::import {

namespace {

namespace fs = std::filesystem;

std::vector<fs::path> entries_of(const fs::path& folder) {
  std::vector<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    entries.push_back(at->path());
  }
  std::ranges::sort(entries);
  return entries;
}

// Redis names the files that it is still writing temp-….
std::vector<std::string> files_ending(const fs::path& folder, std::string_view ending) {
  std::vector<std::string> found;
  for (const fs::path& entry : entries_of(folder)) {
    std::string name = entry.filename().string();
    if (name.ends_with(".gz")) name.resize(name.size() - 3);
    if (name.ends_with(ending) && !name.starts_with("temp-")) found.push_back(entry.string());
  }
  return found;
}

Result<std::string> file_in_folder(const std::string& folder) {
  if (::access(folder.c_str(), R_OK | X_OK) != 0) {
    return fail("cannot open {}: {}", folder, net::errno_text(errno));
  }
  std::vector<std::string> found = files_ending(folder, ".manifest");
  const auto add = [&found](const std::vector<std::string>& more) {
    found.insert(found.end(), more.begin(), more.end());
  };
  if (found.empty()) {
    for (const fs::path& entry : entries_of(folder)) add(files_ending(entry, ".manifest"));
    add(files_ending(folder, ".aof"));
    add(files_ending(folder, ".rdb"));
  }
  if (found.size() == 1) return found.front();
  if (found.empty()) return fail("the folder {} has no RDB or append-only file of Redis", folder);
  return fail(
      "the folder has {}. Name one of them: Redis uses the RDB file only with `appendonly no`",
      fmt::join(found, " and "));
}

Result<OpenFile> spooled(const std::string& path, const std::string& name,
                         const std::string& folder) {
  Result<Input> input = Input::open(path);
  if (!input) return tl::unexpected(input.error());
  const auto failure = [&folder] {
    return fail("cannot write to {}: {}; choose another --spool-dir", folder,
                net::errno_text(errno));
  };
  std::string temporary = folder + "/kvorum-import-XXXXXX";
  OpenFile copy{name, net::Fd(::mkostemp(temporary.data(), O_CLOEXEC))};
  if (!copy.fd.valid()) return failure();
  ::unlink(temporary.c_str());
  while (true) {
    const Result<std::string_view> bytes = input->peek(1);
    if (!bytes) return fail("{} cannot be read: {}", name, bytes.error().message);
    if (bytes->empty()) return copy;
    const ssize_t written = ::write(copy.fd.get(), bytes->data(), bytes->size());
    if (written < 0) return failure();
    (void)input->read(static_cast<size_t>(written));
  }
}

Result<OpenFile> open_rereadable(const std::string& path, const std::string& spool_dir) {
  std::error_code error;
  if (fs::is_fifo(path, error) || fs::is_character_file(path, error)) {
    return spooled(path, path, spool_dir);
  }
  OpenFile file{path, net::Fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC))};
  if (!file.fd.valid()) return fail("cannot open {}: {}", path, net::errno_text(errno));
  return file;
}

// One part alone would look like a complete import.
Status check_stands_alone(const std::string& path) {
  std::error_code error;
  const fs::path file = fs::absolute(path, error);
  for (const std::string& manifest : files_ending(file.parent_path(), ".manifest")) {
    Result<Input> input = Input::open(manifest);
    if (!input) continue;
    const auto names = read_manifest(*input);
    if (!names || names->size() < 2 || std::ranges::count(*names, file.filename().string()) == 0)
      continue;
    return fail("{} is only one part of an append-only file; import {} instead", path, manifest);
  }
  return ok();
}

Result<Files> parts_of(Input& manifest, const std::string& path, const std::string& spool_dir) {
  const auto names = read_manifest(manifest);
  if (!names) return fail("{} {}", path, names.error().message);
  Files files{Format::kRedis, {}};
  for (const std::string& name : *names) {
    std::string part = fs::path(path).replace_filename(name).string();
    if (::access(part.c_str(), F_OK) != 0 && ::access((part + ".gz").c_str(), F_OK) == 0)
      part += ".gz";
    Result<OpenFile> file = open_rereadable(part, spool_dir);
    if (!file) return tl::unexpected(file.error());
    files.parts.push_back(std::move(*file));
  }
  return files;
}

}  // namespace

std::string OpenFile::reopened_path() const {
  return fmt::format("/proc/self/fd/{}", fd.get());
}

Result<std::string> Files::open_included(const std::string& path, const std::string& spool_dir) {
  if (!included.contains(path)) {
    const std::string beside = (fs::path(parts.front().name).parent_path() / path).string();
    const bool is_here = ::access(beside.c_str(), F_OK) != 0 && ::access(path.c_str(), F_OK) == 0;
    Result<OpenFile> file = open_rereadable(is_here ? path : beside, spool_dir);
    if (!file) return tl::unexpected(file.error());
    included.emplace(path, std::move(*file));
  }
  return included.at(path).reopened_path();
}

Result<Files> Files::open_append_only(const std::string& path) {
  return open_rereadable(path, fs::path(path).parent_path()).map([](OpenFile file) {
    Files files{Format::kRedis, {}};
    files.parts.push_back(std::move(file));
    return files;
  });
}

Result<Files> Files::open(const std::string& path, const std::string& spool_dir) {
  std::error_code error;
  if (fs::is_directory(path, error)) {
    return file_in_folder(path).and_then(
        [&](const std::string& file) { return open(file, spool_dir); });
  }
  Result<OpenFile> file = open_rereadable(path, spool_dir);
  if (!file) return tl::unexpected(file.error());
  Result<Input> input = Input::open(file->reopened_path());
  if (!input) return tl::unexpected(input.error());
  const Result<std::string_view> start = input->peek(kRecognisedBytes);
  if (!start) return fail("{} cannot be read: {}", path, start.error().message);
  const Result<Format> format = recognise(*start);
  if (!format) return fail("{} {}", path, format.error().message);
  if (*format == Format::kManifest) return parts_of(*input, path, spool_dir);
  if (Status alone = check_stands_alone(path); !alone) return tl::unexpected(alone.error());
  if (*format == Format::kEtcd && input->is_packed()) {
    file = spooled(file->reopened_path(), path, spool_dir);
    if (!file) return tl::unexpected(file.error());
  }
  Files files{*format, {}};
  files.parts.push_back(std::move(*file));
  return files;
}

}  // namespace kvorum::import
