# name: pod-tasks
# Prints how many processes and threads each pod's cgroup has, as PATH:COUNT. cgroup v1 has them below pids/.
find /sys/fs/cgroup/kubepods* /sys/fs/cgroup/pids/kubepods* -maxdepth 3 -name pids.current \
  -exec grep -H . {} + 2> /dev/null
[ -d /sys/fs/cgroup ]
