# With pages.awk, prints the line of sha256sum over `key TAB mod revision TAB version LF` of each key. Then follow
# `object RESOURCE N` for each resource and, when all keys were read, `keys N`. Keys with a lease can expire at any
# time, so they do not count.

function each(i,   parts, part) {
  if (lease[i] != "0") return
  keys++
  printf "%s\t%s\t%s\n", key[i], mod[i], version[i] | "sha256sum"
  parts = split(key[i], part, "/")
  if (part[1] != "" || part[2] != "registry" || parts < 4) return
  objects[index(part[3], ".") ? part[3] "/" part[4] : part[3]]++
}
function done(is_complete,   name) {
  if (keys == 0) printf "" | "sha256sum"
  close("sha256sum")
  for (name in objects) printf "object\t%s\t%d\n", name, objects[name]
  if (is_complete && seen > 0) printf "keys\t%d\n", keys
}
