# Reads keys of etcd in pages, because a request for all of them would load the whole database into memory.
# Calls each(i) for every key in order, then done(is_complete). The record is in key[i], value[i] (its beginning),
# mod[i], version[i] and lease[i], as `etcdctl get -w fields` prints it. All pages are of one revision.
# The environment has `ask`, a shell command (`etcdctl get` with its flags); `revision`, 0 for the current one; `from`,
# the first key; `to`, the end of the range, or nothing. The variable page_size is set in front of this text.

function word(text) {
  gsub(/\047/, "\047\\\\\047\047", text)
  return "\047" text "\047"
}
function read_page(limit,   command, line, field, is_whole) {
  command = ENVIRON["ask"] " --limit=" limit " --rev=" revision " -w fields -- " word(from)
  if (to != "") command = command " " word(to)
  size = is_whole = 0
  while ((command | getline line) > 0) {
    if (index(line, "\"Key\" : \"") == 1) { key[++size] = substr(line, 10, length(line) - 10); continue }
    if (index(line, "\"Value\" : \"") == 1) { value[size] = substr(line, 12, 200); continue }
    split(line, field, " ")
    if (field[1] == "\"ModRevision\"") mod[size] = field[3]
    else if (field[1] == "\"Version\"") version[size] = field[3]
    else if (field[1] == "\"Lease\"") lease[size] = field[3]
    else if (field[1] == "\"Revision\"" && revision == 0) revision = field[3]
    else if (field[1] == "\"More\"") has_more = field[3] == "true"
    else if (field[1] == "\"Count\"") { is_whole = 1; if (total == "") total = field[3] }
  }
  close(command)
  return is_whole
}
BEGIN {
  revision = ENVIRON["revision"]; from = ENVIRON["from"]; to = ENVIRON["to"]; limit = page_size; seen = 0
  while (read_page(limit)) {
    last = size
    # etcdctl escapes some characters, so such a key cannot be asked for: the page ends at one before it.
    if (has_more) while (last > 0 && index(key[last], "\\")) last--
    if (has_more && (last == 0 || key[last] == from)) { limit *= 2; continue }
    # Each page begins with the last key of the one before.
    for (i = 1; i <= last; i++) if (key[i] != from) { seen++; each(i) }
    if (!has_more) break
    from = key[last]; limit = page_size
  }
  done(total != "" && seen == total)
}
