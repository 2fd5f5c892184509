# name: start-etcd
# Enables and starts the etcd unit.
systemctl daemon-reload && systemctl enable etcd && systemctl start --no-block etcd
