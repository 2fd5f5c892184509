# Prints a machine's layout (lib/layout.sh). Input, separated by tabs: `process NAME PID`, `unit NAME UNIT FILE`.
function put(record) { print "layout\t" record }
function value(key, text) { if (text != "") put("value\t" key "\t" text) }
function first(a, b) { return a != "" ? a : b }
function parent(path) { sub(/\/[^\/]*$/, "", path); return path }
function base(path) { sub(/.*\//, "", path); return path }
function quoted(text) { gsub(/\047/, "\047\"\047\"\047", text); return "\047" text "\047" }
function bare(text) {
  sub(/^[ \t]+/, "", text); sub(/[ \t\r]+$/, "", text)
  return text ~ /^".*"$|^\047.*\047$/ ? substr(text, 2, length(text) - 2) : text
}
function scalar(text) { sub(/[ \t]+#.*/, "", text); return bare(text) }
function after(text, mark) { return substr(text, index(text, mark) + 1) }
function insert_sorted(list, last, text) {
  for (; last > 1 && list[last - 1] > text; last--) list[last] = list[last - 1]
  list[last] = text
}
function output(command, lines,   count, line) {
  split("", lines)
  while ((command | getline line) > 0) lines[++count] = line
  close(command)
  return count + 0
}
function read(path, lines,   count, line) {
  split("", lines)
  if (path != "") { while ((getline line < (root path)) > 0) lines[++count] = line; close(root path) }
  return count + 0
}
function exists(path,   line, status) {
  if (path == "") return 0
  status = (getline line < (root path)); close(root path)
  return status >= 0
}
function words_of(pid, file, words,   count, i) {
  file = "/proc/" pid "/" file
  # The strings of BusyBox and of old mawk end at a NUL.
  if (length(NUL) != 1) return output("exec tr \047\\0\\n\\t\047 \047\\n  \047 2>/dev/null < " quoted(root file), words)
  RS = NUL; count = read(file, words); RS = "\n"
  for (i = 1; i <= count; i++) gsub(/[\n\t]/, " ", words[i])
  return count
}
# The first value of a key at any depth of a YAML file, or of JSON with one key on each line.
function setting(path, key,   lines, count, i) {
  count = read(path, lines)
  for (i = 1; i <= count; i++) if (lines[i] ~ "^[ -]*\"?" key "\"?:") { sub(/,$/, "", lines[i]); return scalar(after(lines[i], ":")) }
}

function set_flag(c, name, text) { flag[c, name] = text; names[c, ++flags[c]] = name; texts[c, flags[c]] = text }
function set_flags(c, words, count,   i, word) {
  for (i = 1; i <= count; i++) {
    word = words[i]
    if (!sub(/^--?/, "", word) || word == "") continue
    if (word ~ /=/) set_flag(c, substr(word, 1, index(word, "=") - 1), after(word, "="))
    else set_flag(c, word, i < count && words[i + 1] !~ /^-/ ? words[++i] : "true")
  }
}
function set_variable(c, pair,   name) {
  name = substr(pair, 1, index(pair, "=") - 1)
  variable[c, name] = after(pair, "=")
  if (c != "etcd" || !sub(/^ETCD_/, "", name)) return
  gsub(/_/, "-", name)
  set_flag(c, tolower(name), after(pair, "="))
}
# Splits at spaces outside quotes, as systemd does.
function split_words(text, words,   count, i, letter, quote, word) {
  split("", words)
  for (i = 1; i <= length(text) + 1; i++) {
    letter = substr(text, i, 1)
    if (letter == "" || (quote == "" && letter ~ /[ \t]/)) { if (word != "") words[++count] = word; word = "" }
    else if (letter == quote) quote = ""
    else if (quote == "" && letter ~ /["\047]/) quote = letter
    else word = word letter
  }
  return count + 0
}

# Reads a manifest by lines, in block or flow style.
function read_manifest(path,   lines, count, i, j, line, items, n, section, depth, at, key) {
  count = read(path, lines)
  for (i = 1; i <= count; i++) {
    line = lines[i]
    if (line ~ /^[ \t]*(#|$)/) continue
    at = match(line, /[^ ]/)
    if (section != "" && (at < depth || (at == depth && line !~ /^ *- /))) section = ""
    if (section == "" && match(line, /^[ -]*"?(metadata|initContainers|command|args|volumeMounts|volumes)"?:/)) {
      section = substr(line, 1, RLENGTH - 1); gsub(/[ "-]/, "", section)
      depth = match(line, /[^ -]/); line = after(line, ":")
    }
    if (section == "") {
      if (line ~ /^[ -]*"?image"?:/) containers[path]++
      if (line ~ /^[ -]*"?image"?:/ && !(path in image)) { sub(/,$/, "", line); image[path] = scalar(after(line, ":")) }
    } else if (section == "command" || section == "args") {
      if (sub(/^ *- /, "", line)) argument[path, ++arguments[path]] = scalar(line)
      else { gsub(/^ *\[|[],]+ *$/, "", line); gsub(/", *"/, "\" \"", line); gsub(/, +/, " ", line); n = split_words(line, items)
        for (j = 1; j <= n; j++) argument[path, ++arguments[path]] = items[j] }
    } else if (section == "metadata") {
      if (line ~ /^ *"?name"?:/ && (!(path in pod) || at < pod_depth)) { sub(/,$/, "", line); pod[path] = scalar(after(line, ":")); pod_depth = at }
    } else if (section != "initContainers") {
      if (line ~ /^ *(- |[{])/) entries++
      sub(/^ *- /, "", line); n = split(line, items, /[{},]/)
      for (j = 1; j <= n; j++) {
        key = bare(substr(items[j], 1, index(items[j], ":") - 1))
        if (key ~ /^(name|path|mountPath|subPath)$/) { entry[entries, key] = scalar(after(items[j], ":")); entry_of[entries] = path }
      }
    }
  }
}
# Where a path in a component's container is on the machine.
function on_host(c, path,   i, mount, best, chosen) {
  if (path !~ /^\// || !(c in manifest)) return path
  for (i = 1; i <= entries; i++) {
    mount = entry[i, "mountPath"]; sub(/\/$/, "", mount)
    if (entry_of[i] == manifest[c] && mount != "" && index(path "/", mount "/") == 1 && length(mount) > length(best)) { best = mount; chosen = i }
  }
  if (best != "") for (i = 1; i <= entries; i++) {
    if (entry_of[i] != manifest[c] || entry[i, "path"] == "" || entry[i, "name"] != entry[chosen, "name"]) continue
    mount = entry[i, "path"]; sub(/\/$/, "", mount)
    return mount (entry[chosen, "subPath"] == "" ? "" : "/" entry[chosen, "subPath"]) substr(path, length(best) + 1)
  }
  return path
}
function path_flag(c, name) { return on_host(c, flag[c, name]) }

# The kubelet reads every file whose name does not begin with a dot.
function read_manifests(directory,   paths, count, i, path, name) {
  count = output("exec find -L " quoted(root directory) " -maxdepth 1 -type f ! -name \047.*\047 -size -1000k 2>/dev/null", paths)
  for (i = 1; i <= count; i++) insert_sorted(paths, i, paths[i])
  for (i = 1; i <= count; i++) {
    path = paths[i] = substr(paths[i], length(root) + 1)
    read_manifest(path)
    name = pod[path]
    if (name != "" && (!(name in manifest) || base(path) == name ".yaml")) manifest[name] = path
  }
  for (i = 1; i <= count; i++) {
    path = paths[i]; name = pod[path]
    if (name != "" && manifest[name] == path) put("pod\t" name "\t" path); else put("stray\t" path (name == "" ? "" : "\t" name))
  }
}

# Reads a unit with its drop-ins, in the order of their names. Its command counts only while no process runs.
function read_unit(c, is_down,   n, i, j, k, at, files, lines, count, line, words, start, name, settings) {
  for (i = 1; i <= unit_files[c]; i++) {
    name = unit_file[c, i] ~ /\.conf$/ ? base(unit_file[c, i]) : "!"
    if (!(name in files)) insert_sorted(order, ++n, name)
    files[name] = unit_file[c, i]
  }
  for (i = 1; i <= n; i++) {
    name_file(files[order[i]], c " unit", 0)
    count = read(files[order[i]], lines)
    for (j = 1; j <= count; j++) {
      line = bare(lines[j])
      while (line !~ /^[#;]/ && sub(/\\$/, " ", line) && j < count) line = line lines[++j]
      if (sub(/^ExecStart=[-@+!]*/, "", line)) start = line
      else if (sub(/^EnvironmentFile=-?/, "", line)) { if (exists(line)) { name_file(line, c " unit", 0); settings = settings "\n" line } }
      else if (is_down && sub(/^Environment=/, "", line)) { at = split_words(line, words); for (k = 1; k <= at; k++) set_variable(c, words[k]) }
    }
  }
  if (!is_down) return
  n = split(settings, files, "\n")
  for (i = 2; i <= n; i++) {
    count = read(files[i], lines)
    for (j = 1; j <= count; j++) {
      line = lines[j]
      if (line !~ /^[A-Za-z_0-9]+=/) continue
      while (sub(/\\$/, " ", line) && j < count) line = line lines[++j]
      set_variable(c, substr(line, 1, index(line, "=")) bare(after(line, "=")))
    }
  }
  for (line = ""; match(start, /\$[{]?[A-Za-z_0-9]+[}]?/); start = substr(start, at)) {
    at = RSTART + RLENGTH; name = substr(start, RSTART, RLENGTH); line = line substr(start, 1, RSTART - 1)
    gsub(/[${}]/, "", name); line = line variable[c, name]
  }
  count = split_words(line start, words)
  program[c] = words[1]
  set_flags(c, words, count)
}

function service_of(pid,   lines, count, i) {
  count = read("/proc/" pid "/cgroup", lines)
  for (i = 1; i <= count; i++) if (lines[i] ~ /^(0:|[0-9]+:name=systemd):.*\.service$/) return base(lines[i])
}
# Rehearsals, stand-ins and workloads run programs of the same names.
function is_the_process(c, pid,   service, i, directory) {
  service = service_of(pid)
  if (service ~ /^quorate-/) return 0
  if (c == "kubelet") return !(c in unit) || service == unit[c] || service == ""
  if (c != "etcd") return c in manifest || service ~ /^kube/
  if (c in manifest) {
    for (i = 1; i <= arguments[manifest[c]]; i++) if (argument[manifest[c], i] ~ /^--data-dir=/) directory = after(argument[manifest[c], i], "=")
    return directory == "" || system("[ " quoted(root "/proc/" pid "/root" directory) " -ef " quoted(root on_host(c, directory)) " ]") == 0
  }
  if (service ~ /etcd/ && !(c in unit)) unit[c] = service
  return c in unit && (service == unit[c] || service !~ /etcd/)
}
# Flags in which a process differs from its manifest. Values that YAML or the kubelet may rewrite are not compared.
function put_differences(c, words, count,   path, i, name, wanted, running, all) {
  path = manifest[c]
  if (containers[path] != 1 || base(argument[path, 1]) != c) return
  for (i = 2; i <= arguments[path]; i++) {
    name = argument[path, i]
    if (name !~ /^--[a-z0-9-]+(=|$)/) return
    sub(/=.*/, "", name); wanted[name] = argument[path, i]; all[name] = 1
  }
  for (i = 2; i <= count; i++) { name = words[i]; sub(/=.*/, "", name); running[name] = words[i]; all[name] = 1 }
  for (name in all) {
    if (name ~ /^--[a-z0-9-]+$/ && wanted[name] != running[name] && (wanted[name] running[name]) !~ /[$\\"\047 ]/) put("differs\t" c "\t" name)
  }
}
function read_component(c,   n, i, pids, words, count) {
  n = split(candidates[c], pids, " ")
  for (i = 1; i <= n; i++) if ((!(c in pid) || pids[i] + 0 < pid[c] + 0) && is_the_process(c, pids[i])) pid[c] = pids[i]
  if (c in pid && c == "etcd") { count = words_of(pid[c], "environ", words); for (i = 1; i <= count; i++) set_variable(c, words[i]) }
  count = c in pid ? words_of(pid[c], "cmdline", words) : 0
  if (count > 0) { program[c] = words[1]; set_flags(c, words, count) } else delete pid[c]
  if (c in manifest) {
    delete unit[c]
    if (c in pid) put_differences(c, words, count)
    if (!(c in pid)) { count = arguments[manifest[c]]; for (i = 1; i <= count; i++) words[i] = argument[manifest[c], i]; set_flags(c, words, count) }
  } else if (c in unit) read_unit(c, !(c in pid))
  if (c == "etcd") read_etcd_file(path_flag(c, "config-file"))
  if (!(c in pid || c in manifest || c in unit)) return 0
  put("component\t" c "\t" (c in pid ? pid[c] : "") "\t" (c in manifest ? manifest[c] "\t\t" image[manifest[c]] : "\t" (c in unit ? unit[c] : "")))
  for (i = 1; i <= flags[c]; i++) {
    put("flag\t" c "\t" names[c, i] "\t" texts[c, i])
    name_flag(c, names[c, i], texts[c, i])
  }
  return 1
}
function read_etcd_file(path,   lines, count, i, name, prefix) {
  count = read(path, lines)
  for (i = 1; i <= count; i++) {
    if (lines[i] !~ /^ *[a-z-]+:/) continue
    name = bare(substr(lines[i], 1, index(lines[i], ":") - 1))
    if (lines[i] !~ /^ /) prefix = name == "peer-transport-security" ? "peer-" : ""
    if (scalar(after(lines[i], ":")) != "") set_flag("etcd", prefix name, scalar(after(lines[i], ":")))
  }
}

# `c`: the component that reads paths from the file, or 0.
function name_file(path, by, c) {
  if (path !~ /^\/[^\t]+$/ || path ~ /^\/(dev|proc|sys)\// || path in named) return
  named[path] = by; reader[path] = c; queue[++queued] = path
}
function name_flag(c, name, text,   items, count, i) {
  if (name ~ /^(data-dir|wal-dir|root-dir|log-.*|audit-log-path|.*cgroups?|cgroup-root|.*-prefix|.*plugin-dir|.*-bin-dir|resolv-conf|pod-manifest-path|.*-endpoint|bootstrap-kubeconfig)$/) return
  if (name !~ /file|config|cert|key$|dir|path/) return
  if (name == "tls-sni-cert-key") sub(/:.*/, "", text)
  count = split(text, items, ",")
  for (i = 1; i <= count; i++) name_file(on_host(c, items[i]), c " --" name, c)
}
function name_contents(path, c,   lines, count, i, text) {
  count = read(path, lines)
  for (i = 1; i <= count && lines[i] !~ /^-----BEGIN/; i++) {
    if (lines[i] !~ /^[ -]*"?([a-zA-Z]*File|path|kubeconfig|caBundle|client(Key|Cert)|client-(key|certificate)|certificate-authority)"?:/) continue
    sub(/,$/, "", lines[i]); text = scalar(after(lines[i], ":"))
    if (text != "" && text !~ /^\//) text = parent(path) "/" text; else text = on_host(c, text)
    name_file(text, path, c)
  }
}
function put_files(   done, last, list, i, lines, count, kind, path) {
  while (done < queued) {
    list = ""; last = queued
    for (i = done + 1; i <= last; i++) list = list " " quoted(root queue[i])
    count = output("exec find -L" list " -maxdepth 0 -printf \047%y %s\t%p\\n\047 2>/dev/null", lines)
    for (i = 1; i <= count; i++) kind[substr(after(lines[i], "\t"), length(root) + 1)] = lines[i]
    while (done < last) {
      path = queue[++done]
      if (kind[path] ~ /^[^fd]/) continue
      put("file\t" path "\t" (kind[path] == "" ? "missing" : kind[path] ~ /^d/ ? "directory" : "file") "\t" named[path])
      if (kind[path] ~ /^f/ && substr(kind[path], 3) + 0 < 200000 && reader[path] != 0) name_contents(path, reader[path])
    }
  }
}

function put_node(   c, config, kubeconfig, lines, socket, directory) {
  c = "kubelet"
  if (!read_component(c)) return
  config = flag[c, "config"]; kubeconfig = flag[c, "kubeconfig"]; directory = first(flag[c, "root-dir"], "/var/lib/kubelet")
  read("/proc/sys/kernel/hostname", lines)
  value("node.name", tolower(first(flag[c, "hostname-override"], lines[1])))
  value("node.address", flag[c, "node-ip"])
  value("node.kubeconfig", kubeconfig)
  value("node.server", setting(kubeconfig, "server"))
  value("node.config", config)
  value("node.root", directory)
  value("node.program", program[c])
  manifests = first(flag[c, "pod-manifest-path"], setting(config, "staticPodPath"))
  sub(/\/$/, "", manifests)
  node_ca = first(flag[c, "client-ca-file"], setting(config, "clientCAFile"))
  socket = first(flag[c, "container-runtime-endpoint"], setting(config, "containerRuntimeEndpoint"))
  socket = first(socket, first(setting(directory "/instance-config.yaml", "containerRuntimeEndpoint"), "/run/containerd/containerd.sock"))
  sub(/^unix:\/\//, "", socket)
  value("runtime.socket", socket)
}
function put_api_server(   c) {
  c = "kube-apiserver"
  if (!read_component(c)) return
  value("api.port", first(flag[c, "secure-port"], 6443))
  value("api.certificate", path_flag(c, "tls-cert-file"))
  value("api.key", path_flag(c, "tls-private-key-file"))
  value("api.encryption", path_flag(c, "encryption-provider-config"))
}
function use_client(certificate, key) {
  if (has_client || !exists(certificate) || !exists(key)) return
  has_client = 1; value("member.certificate", certificate); value("member.key", key)
}
# With external etcd, a control plane reaches etcd as its API server does.
function put_etcd_client(c,   urls) {
  split(flag[c, "etcd-servers"], urls, ",")
  value("member.url", urls[1])
  value("member.ca", path_flag(c, "etcd-cafile"))
  use_client(path_flag(c, "etcd-certfile"), path_flag(c, "etcd-keyfile"))
}
function put_member(   c, name, urls, ca, directory) {
  c = "etcd"
  if (!read_component(c)) { put_etcd_client("kube-apiserver"); return }
  name = first(flag[c, "name"], "default")
  value("member.name", name)
  directory = path_flag(c, "data-dir"); sub(/\/$/, "", directory)
  value("member.data", directory)
  value("member.wal", path_flag(c, "wal-dir"))
  split(first(flag[c, "advertise-client-urls"], "http://localhost:2379"), urls, ",")
  # Only the certificates of kubeadm are known to have the loopback address.
  if (c in manifest && match(flag[c, "listen-client-urls"], /https?:\/\/127\.0\.0\.1:[0-9]+/)) urls[1] = substr(flag[c, "listen-client-urls"], RSTART, RLENGTH)
  value("member.url", urls[1])
  if (urls[1] !~ /^https/) return
  ca = first(path_flag(c, "trusted-ca-file"), path_flag("kube-apiserver", "etcd-cafile"))
  value("member.ca", ca)
  value("peer.ca", path_flag(c, "peer-trusted-ca-file"))
  value("peer.certificate", path_flag(c, "peer-cert-file"))
  value("peer.key", path_flag(c, "peer-key-file"))
  use_client(parent(ca) "/healthcheck-client.crt", parent(ca) "/healthcheck-client.key")
  use_client(variable[c, "ETCDCTL_CERT"], variable[c, "ETCDCTL_KEY"])
  use_client(path_flag("kube-apiserver", "etcd-certfile"), path_flag("kube-apiserver", "etcd-keyfile"))
  if (path_flag(c, "peer-trusted-ca-file") == ca) use_client(path_flag(c, "peer-cert-file"), path_flag(c, "peer-key-file"))
  use_client(path_flag(c, "cert-file"), path_flag(c, "key-file"))
}

BEGIN { FS = "\t"; NUL = "\000" }
$1 == "process" { candidates[$2] = candidates[$2] " " $3 }
$1 == "unit" && (!($2 in unit) || unit[$2] == $3) { unit[$2] = $3; unit_file[$2, ++unit_files[$2]] = $4 }
END {
  put_node()
  manifests = first(manifests, "/etc/kubernetes/manifests")
  value("manifests", manifests)
  read_manifests(manifests)
  put_api_server()
  read_component("kube-controller-manager")
  read_component("kube-scheduler")
  put_member()
  value("ca", first(path_flag("kube-apiserver", "client-ca-file"), node_ca))
  put_files()
}
