# name: removed-api-requests
# Prints audit events of deprecated APIs. Arguments: the API server's process ID, the log's path in its container.
grep -hF k8s.io/removed-release "/proc/$1/root$2" | tail -n 500
