# One round: writes a key through any member, and reads it from each member. These reads are linearizable, so they need a quorum.
etcdctl --endpoints etcd1:2379,etcd2:2379,etcd3:2379 put "rounds/$1" "$1" >/dev/null
echo "$1 written"
for member in etcd1 etcd2 etcd3; do
  [ "$(etcdctl --endpoints $member:2379 get --print-value-only "rounds/$1")" = "$1" ]
done
