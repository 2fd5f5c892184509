# Reads the lines of `describe` in close-connections.sh. Prints a network namespace and a filter for ss on each line.

# An address as numbers of 16 bits: 10.0.1.2 is [2560, 258].
def words:
  def hex: explode | reduce .[] as $digit (0; . * 16 + $digit - (if $digit > 96 then 87 else 48 end));
  if contains(":") then
    split("::") | map(split(":") | map(hex)) | .[0] + [range(8 - (add | length)) | 0] + (.[1] // [])
  else split(".") | map(tonumber) | [.[0] * 256 + .[1], .[2] * 256 + .[3]]
  end;

def within($network):
  . as $address
  | length == ($network.words | length) and all(range(length); . as $n
    | pow(2; [0, ([16, 16 * ($n + 1) - $network.bits] | min)] | max) as $block
    | ($address[$n] / $block | floor) == ($network.words[$n] / $block | floor));

# ss writes [::ffff:10.0.1.2]:80 and 10.0.1.2%eth0:80, where conntrack and Cilium mean 10.0.1.2:80.
def endpoint: gsub("\\[(::ffff:)?|\\]|%[^:]*"; "");
def host: .[:rindex(":")];
def port: .[rindex(":") + 1:] | tonumber;

($networks | split(" ") | map(split("/") | {words: (.[0] | words), bits: (.[1] // "128" | tonumber), isNode: (length == 1)})) as $lost
| def lost: (host | words) as $address | first($lost[] | select(. as $network | $address | within($network))) // null;

# conntrack has the original direction and then the reply, each as src, dst, sport and dport.
def read_conntrack($fields):
  [$fields[] | select(startswith("src=") or startswith("dst=") or startswith("sport=") or startswith("dport=")) | split("=")[1]] as $v
  | "\($v[0]):\($v[2]) \($v[1]):\($v[3])" as $flow
  | if .netns == null then .backend[$flow] = "\($v[4]):\($v[6])"
    # The retry rules of a pod can give a connection another source port.
    else .source[$flow] = "\($v[5]):\($v[7])"
    end;

# Cilium has two entries for a connection to a Service: SVC with the Service's address, OUT with the backend's.
# They share the source and the Service's number. Entries outlive their connections, and source ports are used again.
def read_cilium($fields):
  ($fields[2] | endpoint) as $source
  | first($fields[] | select(startswith("RevNAT="))) as $service
  | if $fields[1] == "SVC" then .service["\($source) \($fields[4] | endpoint)"] = $service
    elif $service != "RevNAT=0" and any($fields[]; . == "SeenNonSyn") and all($fields[]; . != "RxClosing") then
      .backend["\($source) \($service)"] = ($fields[4] | endpoint)
    else .
    end;

# ss leaves out a time of 0.
def idle_seconds($fields):
  [("lastrcv:", "lastack:") as $name | first($fields[] | select(startswith($name)) | ltrimstr($name) | tonumber) // 0] | min / 1000;

def is_dead($fields):
  ($fields[3] | endpoint) as $local
  | ($fields[4] | endpoint) as $peer
  | (.source["\($local) \($peer)"] // $local) as $source
  | (.backend["\($source) \(.service["\($source) \($peer)"] // $peer)"] // $peer) as $backend
  | ($backend | lost) as $network
  | $network != null
    and .uptime - idle_seconds($fields) <= $since + 1
    and ($scope != "idle-api-server" or $fields[2] == "0")
    # An API server checks its connections to etcd and to kubelets itself.
    and (.isPod or $backend != $peer or ($network.isNode | not) or all($ownPorts[]; . != ($peer | port)));

reduce (inputs | split(" ") | map(select(. != ""))) as $fields ({dead: {}};
  if $fields[0] == "netns" then . + {isPod: (.netns != null), netns: $fields[1], uptime: ($fields[2] | tonumber), source: {}}
  elif $fields[0] == "tcp" then read_conntrack($fields)
  elif $fields[0] == "TCP" and ($fields[1] == "SVC" or $fields[1] == "OUT") then read_cilium($fields)
  elif ($fields[0] == "ESTAB" or $fields[0] == "FIN-WAIT-1" or $fields[0] == "FIN-WAIT-2" or $fields[0] == "CLOSE-WAIT") and is_dead($fields) then
    .dead[.netns] += ["( src \($fields[3] | sub("%[^:]*"; "")) and dst \($fields[4]) )"]
  else .
  end)
# The kernel limits the length of a filter.
| .dead | to_entries[] | .key as $netns | .value | range(0; length; 100) as $n | "\($netns) \(.[$n:$n + 100] | join(" or "))"
