# With pages.awk, prints `N BEGINNING` for each way that values begin, and `all N` when all were read. The beginning is
# the provider and key of encryption (k8s.io/apiserver value/encrypt, `k8s:enc:PROVIDER:VERSION:KEY:`), or `plain`.

function each(i,   name) {
  name = match(value[i], /^k8s:enc:[a-z0-9]*:v[0-9]*:[^:"]*:/) ? substr(value[i], 1, RLENGTH) : "plain"
  counts[name]++
}
function done(is_complete,   name) {
  for (name in counts) printf "%d %s\n", counts[name], name
  if (is_complete) printf "all %d\n", seen
}
