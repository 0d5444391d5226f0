options:
  cluster-store: "etcd://etcd.example:2379?ca=/etc/fabric-etcd/ca.crt&cert=/etc/fabric-etcd/tls.crt&key=/etc/fabric-etcd/tls.key"
etcd:
  secretName: fabric-etcd
