// damage_store <store folder> <key>: changes the value of a key while the node is stopped, like an
// error of the engine or the executor would.
#include <cstdio>

#include "storage/store/store.h"

int main(int argc, char** argv) {
  using namespace kvorum::storage;
  if (argc != 3) return 2;
  auto store = Store::open({.folder = argv[1]});
  if (!store) {
    std::fprintf(stderr, "%s\n", store.error().message.c_str());
    return 1;
  }
  auto writer = (*store)->new_writer();
  Transaction& transaction = writer->begin();
  const std::optional<KeyHeader> header = transaction.header(argv[2]);
  if (!header) return 1;
  transaction.put(argv[2], *header, "damaged");
  const bool done = transaction.commit() && (*store)->checkpoint().has_value();
  writer.reset();
  return done ? 0 : 1;
}
