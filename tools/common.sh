# What tools/quickstart and tools/test share; sourced by them, never run. Leaves the working folder
# at the top of the tree, whose absolute path is $root.
# shellcheck shell=bash

set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

say() { printf '[%4ds] %s\n' "$SECONDS" "$*"; }

fail() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
  exit 1
}

apt_log=$root/build/apt.log
system_root=${KVORUM_SYSTEM_ROOT-} # for the tests of these scripts
idle_services=()

# The distribution and its version, such as "debian 12".
system_name() {
  # shellcheck source=/dev/null
  (. "${KVORUM_OS_RELEASE:-/etc/os-release}" && echo "${ID:-linux} ${VERSION_ID:-}") 2>/dev/null ||
    uname -s
}

is_tested_system() { [[ $(system_name) == "debian "1[23] ]]; }

# listed_packages <group>...: a line for each package, with the command that may stand in for it.
listed_packages() {
  awk -v groups=" $* " 'index(groups, " " $1 " ") { print $2, $3 }' tools/packages
}

# missing_packages <group>...: the packages of these groups that are not installed.
missing_packages() {
  local package command
  while read -r package command; do
    if [[ -n $command ]] && command -v "$command" >/dev/null; then continue; fi
    [[ $(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null) == installed ]] ||
      echo "$package"
  done < <(listed_packages "$@")
}

# offered_packages <package>...: those that apt can install.
offered_packages() {
  LC_ALL=C apt-cache policy "$@" |
    awk '/^[^ ]/ { name = $1 } /Candidate: [0-9]/ { print substr(name, 1, length(name) - 1) }'
}

as_root() {
  if [[ $(id -u) -eq 0 ]]; then "$@"; else sudo "$@"; fi
}

# sudo asks for a password on the terminal, so its prompt does not end up in the log.
apt_get() {
  as_root env DEBIAN_FRONTEND=noninteractive KVORUM_IDLE_SERVICES="${idle_services[*]}" \
    apt-get -q "$@" </dev/null >>"$apt_log" 2>&1
}

# Debian starts and enables the service of a server package; the tests bring up their own servers,
# and port 6379 belongs to kvorum. So the packages' scripts find stand-ins for the programs that do
# this. No setting of the system changes, so an interruption leaves nothing to undo.
apt_install() {
  local path service package idle_services=()
  for service in redis-server etcd haproxy nsd nutcracker patroni pdns postgresql \
    prometheus{,-redis-exporter} rabbitmq-server; do
    package=" $service(-server)? "
    if [[ " $* " =~ $package ]]; then idle_services+=("$service"); fi
  done
  if [[ " $* " == *" erlang-base "* ]]; then idle_services+=(epmd epmd.socket); fi
  path=$root/tools/no-services:/usr/sbin:/usr/bin:/sbin:/bin
  apt_get install -y --no-install-recommends "-oDPkg::Path=$path" "$@" || return
  # Some packages have an init script instead of a unit.
  if [[ ${#idle_services[@]} -gt 0 && -d $system_root/run/systemd/system ]]; then
    as_root systemctl disable --quiet "${idle_services[@]}" || true
  fi
}

# install_with_apt <package>...: refreshes apt's lists only when they turn out to be absent or too
# old. An untested system may lack some packages; the build or a test then says if they are needed.
install_with_apt() {
  local wanted=("$@") unknown
  if [[ $(id -u) -ne 0 ]] && ! command -v sudo >/dev/null; then
    fail "packages are missing, and installing them needs root. There is no sudo, so run this as" \
      "root, then try again: apt-get update && apt-get install $*"
  fi
  say "installing $*"
  as_root true || fail "sudo failed. Run this as root, then try again: apt-get install $*"
  mkdir -p "${apt_log%/*}"
  echo "kvorum installs $*" >"$apt_log"
  say "apt's output is in $apt_log"
  if apt_install "$@"; then return 0; fi
  say "refreshing the package lists"
  apt_get update || true # one broken source must not keep us from the others
  if ! is_tested_system; then
    mapfile -t wanted < <(offered_packages "$@")
    unknown=$(printf '%s\n' "$@" | grep -vxFf <(printf '%s\n' "${wanted[@]}") | xargs) || true
    if [[ -n $unknown ]]; then say "apt does not offer $unknown; trying without"; fi
  fi
  if ! apt_install "${wanted[@]}"; then
    tail -n 5 "$apt_log" >&2
    fail "apt-get could not install the packages; its whole output is in $apt_log"
  fi
}

# install_packages <group>...: installs what is missing, or names what is needed if there is no apt.
install_packages() {
  local missing
  [[ $(uname -m) == x86_64 ]] ||
    say "kvorum supports only x86-64, and this is $(uname -m); trying anyway"
  is_tested_system || say "kvorum is tested on Debian 12 and 13, and this is $(system_name); trying"
  if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
    say "there is no apt, so nothing is installed. You need what Debian has in these packages:"
    listed_packages "$@" | cut -d ' ' -f 1 | xargs | fold -s -w 90 | sed 's/^/        /'
    return 0
  fi
  mapfile -t missing < <(missing_packages "$@")
  if [[ ${#missing[@]} -gt 0 ]]; then install_with_apt "${missing[@]}"; fi
}

# The memory that a build may take. In a container, /proc/meminfo shows the whole machine's.
usable_mib() {
  local mib file bytes
  mib=$(awk '/^MemAvailable/ {print int($2 / 1024)}' "$system_root/proc/meminfo")
  for file in "$system_root"/sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes}; do
    bytes=$(cat "$file" 2>/dev/null) || continue
    if [[ $bytes =~ ^[0-9]+$ ]] && ((bytes >> 20 < mib)); then mib=$((bytes >> 20)); fi
  done
  echo "$mib"
}

# build_jobs <preset>: one compiler for each core, as far as the memory allows. The server's largest
# unit takes 1.3 GB, or 2.8 GB in a tree that is configured with KVORUM_SPARE_MEMORY.
build_jobs() {
  local cores fitting compiler_mib=1536
  cores=$(nproc)
  if grep -qsx 'KVORUM_SPARE_MEMORY:BOOL=ON' "build/$1/CMakeCache.txt"; then compiler_mib=3072; fi
  fitting=$(($(usable_mib) / compiler_mib))
  if ((fitting < 1)); then fitting=1; fi
  echo $((cores < fitting ? cores : fitting))
}

# quietly <what> <command>...: shows the command's output only when it fails, and where it is while
# it takes long.
quietly() {
  local what=$1 log process seconds=0
  shift
  log=$(mktemp)
  say "$what"
  "$@" >"$log" 2>&1 </dev/null &
  process=$!
  while kill -0 $process 2>/dev/null; do
    sleep 1
    seconds=$((seconds + 1))
    if ((seconds % 30 == 0)); then say "$what: $(tail -n 1 "$log" | cut -c 1-60)"; fi
  done
  if ! wait $process; then
    cat "$log"
    rm -f "$log"
    fail "$what failed"
  fi
  rm -f "$log"
}
