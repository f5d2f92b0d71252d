// Opens the engine on a folder, with the store's tables in it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/store/store.h"
#include "storage/store/wt_session.h"
#include "storage/working_set/backing.h"

namespace kvorum::storage {

// Reading only the state of a store needs hardly any cache.
inline constexpr uint64_t kLookCacheBytes = uint64_t{1} << 20;

// Whether to create the store if there is none. With kOnlyMeta, it must exist, but its other tables
// may be damaged.
enum class Presence : uint8_t { kMakeIfMissing, kMustExist, kOnlyMeta };
// The engine gets all of `options.cache_bytes`.
Result<std::unique_ptr<WtConnection>> open_engine(const StoreOptions& options, Presence presence);
// The same without examining the folder first.
Result<std::unique_ptr<WtConnection>> open_tables(const StoreOptions& options, Presence presence,
                                                  FrozenFiles* frozen);

// The table of element rows is created when the first one is written, because older versions do not
// open a store that has it.
void create_elements_table(WtConnection& connection);

// Nobody else may use the store.
Status take_checkpoint(WtSession& session, const std::string& folder);

// Has the next checkpoint write the page with the applied state to a new place.
void rewrite_state(WtConnection& connection);
// The state in the last checkpoint.
Result<AppliedState> read_checkpointed_state(WtConnection& connection, const std::string& folder);

const char* uri_of(Table table);
// The names of all tables that exist.
std::vector<const char*> tables_of(WtConnection& connection);

}  // namespace kvorum::storage
