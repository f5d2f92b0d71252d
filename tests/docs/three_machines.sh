# shellcheck shell=bash
# Imitates the cluster of docs/operations/production.md, with TLS and users, for pages that operate
# it. A page sources this file with the client, peer and HTTP ports as arguments.
# Machine N is the address 127.0.0.N and the folder ~/machine-N, which replaces its root folder.
# `sudo` and `systemctl` are functions that act on the machine that `log_in N` has chosen.

node1=127.0.0.1 node2=127.0.0.2 node3=127.0.0.3
client_port=$1 peer_port=$2 http_port=$3

log_in() {
  machine_address=127.0.0.$1
  machine_root=$HOME/machine-$1
}

# Runs a command as the current user, with its absolute paths inside the machine's folder.
sudo() {
  local words=()
  while (($#)); do
    case $1 in
      -u | -o | -g) shift ;;
      /*) words+=("$machine_root$1") ;;
      *) words+=("$1") ;;
    esac
    shift
  done
  case ${words[0]} in
    install | kvorum | mv | systemctl | tar) "${words[@]}" ;;
    *) echo "three_machines.sh does not imitate: sudo ${words[*]}" && return 1 ;;
  esac
}

systemctl() {
  local data=$machine_root/var/lib/kvorum
  case $* in
    "start kvorum")
      (kvorum --config "$HOME/kvorum-setup/kvorum.yaml" --data-dir "$data" \
        --bind "$machine_address" --http.bind "$machine_address" \
        --etcd.bind "$machine_address" --consul.bind "${machine_address/.0.0./.0.1.}" \
        >>"$machine_root/log" 2>&1 &)
      ;;
    "stop kvorum")
      flock -n "$data/LOCK" true || kill "$(cat "$data/LOCK")"
      flock "$data/LOCK" true
      ;;
    "restart kvorum") systemctl stop kvorum && systemctl start kvorum ;;
    *) echo "three_machines.sh does not imitate: systemctl $*" && return 1 ;;
  esac
}

wait_until_ready() {
  local node
  for node in $node1 $node2 $node3; do
    until curl -fs --cacert ca.crt "https://$node:$http_port/ready"; do sleep 0.2; done
  done
}

write_setup() {
  openssl req -x509 -newkey ed25519 -nodes -days 365 -subj /CN=kvorum -keyout node.key -out ca.crt \
    -addext "subjectAltName=IP:$node1,IP:$node2,IP:$node3"
  openssl rand -hex 32 >admin.password
  printf 'user default off\nuser admin on >%s ~* &* +@all\n' "$(cat admin.password)" >users.acl
  cat >kvorum.yaml <<END
server: {port: 0}
tls:
  port: $client_port
  cert_file: "$PWD/ca.crt"
  key_file: "$PWD/node.key"
  auth_clients: "no"
  peers: yes
  peer_ca_file: "$PWD/ca.crt"
acl: {file: "$PWD/users.acl"}
http: {port: $http_port, tls: yes}
raft:
  secret: "$(openssl rand -hex 32)"
  join: ["$node1:$peer_port", "$node2:$peer_port", "$node3:$peer_port"]
END
}

export no_proxy=$node1,$node2,$node3
mkdir ~/kvorum-setup && cd ~/kvorum-setup || return
write_setup
for number in 3 2 1; do
  log_in $number
  mkdir -p "$machine_root"/{etc/kvorum,var/lib}
  cp ca.crt kvorum.yaml "$machine_root/etc/kvorum"
  systemctl start kvorum
done
wait_until_ready
