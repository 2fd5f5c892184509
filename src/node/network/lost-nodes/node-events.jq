# Turns a watch of Nodes into lines: `listing` first, then TYPE NAME STATE BOOT_ID ADDRESS NETWORK...
# STATE is `fenced`, or the status of the condition Ready. $own: the node to leave out.

# A kubelet writes its own status, so only single addresses and plain words pass.
def only($pattern): select(test("\\A(\($pattern))\\z"));

def state:
  if any(.spec.taints[]?; .key == "node.kubernetes.io/out-of-service") then "fenced"
  else [.status.conditions[]? | select(.type == "Ready") | .status | only("\\w+")][0] // "Unknown"
  end;

def addresses: [.status.addresses[]? | select(.type == "InternalIP") | .address | only("([0-9]+[.]){3}[0-9]+|[0-9a-f]*:[0-9a-f:]+")];
def boot: (.status.nodeInfo.bootID // "" | only("[0-9a-f-]+")) // "-";

foreach inputs as $event (0; . + 1;
  if . == 1 then "listing" else empty end,
  ($event.object
    | select(.kind == "Node" and .metadata.name != $own and addresses != [])
    | [$event.type, .metadata.name, state, boot] + addresses + (.spec.podCIDRs // [])
    | join(" ")))
