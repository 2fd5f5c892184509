# Security groups. quorate's docs/get-started/requirements.md lists the same ports, and a test compares them.

locals {
  groups = { for name, group in {
    machine       = { exists = true, description = "All machines of the cluster" }
    control-plane = { exists = true, description = "Control planes, in addition to the group of all machines" }
    api           = { exists = true, description = "Load balancer of the API inside the VPC" }
    public        = { exists = var.public_api, description = "Public load balancer of the API" }
    bastion       = { exists = var.bastion, description = "SSH jump host" }
  } : name => group.description if group.exists }

  # Cilium's ports include flannel's, so an unset `cni` suits a cluster with either.
  cni        = coalesce(var.cni, var.rke2 ? "flannel" : "cilium")
  has_cilium = local.cni == "cilium"

  # From one group to another. Pods have the address of their machine when they leave it.
  # For ICMP, `ports` are type and code.
  all_connections = {
    api                  = { exists = true, from = "machine", to = "control-plane", protocol = "tcp", ports = [6443, 6443] }
    etcd                 = { exists = true, from = "control-plane", to = "control-plane", protocol = "tcp", ports = [2379, 2380] }
    etcd-metrics         = { exists = true, from = "machine", to = "control-plane", protocol = "tcp", ports = [2381, 2381] }
    kubelet              = { exists = true, from = "machine", to = "machine", protocol = "tcp", ports = [10250, 10250] }
    kube-proxy-health    = { exists = true, from = "machine", to = "machine", protocol = "tcp", ports = [10256, 10256] }
    controller-manager   = { exists = true, from = "machine", to = "control-plane", protocol = "tcp", ports = [10257, 10257] }
    scheduler            = { exists = true, from = "machine", to = "control-plane", protocol = "tcp", ports = [10259, 10259] }
    transfer             = { exists = !var.rke2, from = "machine", to = "machine", protocol = "tcp", ports = [10290, 10290] }
    pod-network          = { exists = local.cni != "none", from = "machine", to = "machine", protocol = "udp", ports = [8472, 8472] }
    node-ports           = { exists = true, from = "machine", to = "machine", protocol = "tcp", ports = [30000, 32767] }
    node-ports-udp       = { exists = true, from = "machine", to = "machine", protocol = "udp", ports = [30000, 32767] }
    cilium-after-flannel = { exists = local.has_cilium, from = "machine", to = "machine", protocol = "udp", ports = [8473, 8473] }
    cilium-ping          = { exists = local.has_cilium, from = "machine", to = "machine", protocol = "icmp", ports = [8, 0] }
    cilium-health        = { exists = local.has_cilium, from = "machine", to = "machine", protocol = "tcp", ports = [4240, 4240] }
    node-exporter        = { exists = var.monitoring, from = "machine", to = "machine", protocol = "tcp", ports = [9100, 9100] }
    cilium-metrics       = { exists = var.monitoring && local.has_cilium, from = "machine", to = "machine", protocol = "tcp", ports = [9962, 9963] }
    hubble-metrics       = { exists = var.monitoring && local.has_cilium, from = "machine", to = "machine", protocol = "tcp", ports = [9965, 9965] }
    rke2                 = { exists = var.rke2, from = "machine", to = "control-plane", protocol = "tcp", ports = [9345, 9345] }
    rke2-canal-health    = { exists = var.rke2 && local.cni == "flannel", from = "machine", to = "machine", protocol = "tcp", ports = [9099, 9099] }

    balanced-api    = { exists = true, from = "api", to = "control-plane", protocol = "tcp", ports = [6443, 6443] }
    balanced-rke2   = { exists = var.rke2, from = "api", to = "control-plane", protocol = "tcp", ports = [9345, 9345] }
    balanced-public = { exists = var.public_api, from = "public", to = "control-plane", protocol = "tcp", ports = [6443, 6443] }
    endpoint        = { exists = true, from = "machine", to = "api", protocol = "tcp", ports = [6443, 6443] }
    endpoint-rke2   = { exists = var.rke2, from = "machine", to = "api", protocol = "tcp", ports = [9345, 9345] }

    ssh              = { exists = var.bastion, from = "bastion", to = "machine", protocol = "tcp", ports = [22, 22] }
    endpoint-bastion = { exists = var.bastion, from = "bastion", to = "api", protocol = "tcp", ports = [6443, 6443] }
    api-bastion      = { exists = var.bastion, from = "bastion", to = "control-plane", protocol = "tcp", ports = [6443, 6443] }
  }
  connections = { for name, rule in local.all_connections : name => rule if rule.exists }

  # From networks outside the cluster.
  doors = { for name, rule in {
    ssh        = { exists = true, cidrs = var.admin_cidrs, to = var.bastion ? "bastion" : "machine", ports = [22, 22] }
    api        = { exists = !var.bastion, cidrs = var.admin_cidrs, to = "api", ports = [6443, 6443] }
    public-api = { exists = var.public_api, cidrs = var.admin_cidrs, to = "public", ports = [6443, 6443] }
    node-ports = { exists = true, cidrs = var.node_port_cidrs, to = "machine", ports = [30000, 32767] }
  } : name => rule if rule.exists }
}

resource "aws_security_group" "this" {
  for_each    = local.groups
  name        = "${var.name}-${each.key}"
  description = each.value
  vpc_id      = aws_vpc.this.id
  # The cloud controller manager expects exactly one group of an instance to have the tag.
  tags = merge(var.tags, { Name = "${var.name}-${each.key}" }, each.key == "machine" ? local.cluster_tag : {})
}

resource "aws_vpc_security_group_ingress_rule" "connection" {
  for_each                     = local.connections
  description                  = each.key
  security_group_id            = aws_security_group.this[each.value.to].id
  referenced_security_group_id = aws_security_group.this[each.value.from].id
  ip_protocol                  = each.value.protocol
  from_port                    = each.value.ports[0]
  to_port                      = each.value.ports[1]
  tags                         = var.tags
}

resource "aws_vpc_security_group_ingress_rule" "door" {
  for_each = merge([
    for name, rule in local.doors : { for cidr in rule.cidrs : "${name} ${cidr}" => merge(rule, { name = name, cidr = cidr }) }
  ]...)
  description       = each.value.name
  security_group_id = aws_security_group.this[each.value.to].id
  cidr_ipv4         = each.value.cidr
  ip_protocol       = "tcp"
  from_port         = each.value.ports[0]
  to_port           = each.value.ports[1]
  tags              = var.tags
}

# Load balancers open connections to control planes only.
resource "aws_vpc_security_group_egress_rule" "balanced" {
  for_each                     = { for name, rule in local.connections : name => rule if startswith(name, "balanced-") }
  description                  = each.key
  security_group_id            = aws_security_group.this[each.value.from].id
  referenced_security_group_id = aws_security_group.this[each.value.to].id
  ip_protocol                  = each.value.protocol
  from_port                    = each.value.ports[0]
  to_port                      = each.value.ports[1]
  tags                         = var.tags
}

resource "aws_vpc_security_group_egress_rule" "internet" {
  #checkov:skip=CKV_AWS_382:Machines reach package mirrors, registries, and whatever your pods need.
  for_each          = toset([for name in ["machine", "bastion"] : name if contains(keys(local.groups), name)])
  description       = "Everything"
  security_group_id = aws_security_group.this[each.key].id
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
  tags              = var.tags
}
