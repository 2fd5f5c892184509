# Control planes and workers. They are plain instances: quorate decides when a control plane may join or leave.

data "aws_ec2_instance_type" "this" {
  for_each      = { control-plane = var.control_plane_type, worker = var.worker_type }
  instance_type = each.value
}

data "aws_ami" "debian" {
  for_each    = toset(var.ami_id == null ? ["control-plane", "worker"] : [])
  most_recent = true
  # Debian's own account (wiki.debian.org/Cloud/AmazonEC2Image).
  owners = ["136693071363"]

  filter {
    name   = "name"
    values = ["debian-13-${local.architectures[each.key]}-*"]
  }
}

locals {
  # By role.
  architectures = { for role, type in data.aws_ec2_instance_type.this : role => contains(type.supported_architectures, "arm64") ? "arm64" : "amd64" }
  images        = { for role in keys(local.architectures) : role => var.ami_id == null ? data.aws_ami.debian[role].id : var.ami_id }

  # In the order of cluster.yaml. `number` counts the machines of a role, and spreads them over the zones.
  machines = [
    for machine in concat(
      [for number in range(var.control_plane_count) : { name = "cp${number + 1}", role = "control-plane", number = number }],
      [for number in range(var.worker_count) : { name = "worker${number + 1}", role = "worker", number = number }],
      ) : merge(machine, {
        subnet = machine.number % length(local.zones)
        # Control planes from .11, workers from .21, as quorate numbers its own machines.
        address = cidrhost(
          local.machine_cidrs[machine.number % length(local.zones)],
          (machine.role == "control-plane" ? 11 : 21) + floor(machine.number / length(local.zones)),
        )
    })
  ]
  control_planes = { for machine in local.machines : machine.name => machine if machine.role == "control-plane" }
  workers        = { for machine in local.machines : machine.name => machine if machine.role == "worker" }
  instances      = merge(aws_instance.control_plane, aws_instance.machine)
}

resource "aws_key_pair" "this" {
  key_name   = var.name
  public_key = var.ssh_public_key
  tags       = var.tags
}

# etcd's disk is mounted at the first boot, where Kubernetes or RKE2 keeps its data.
resource "terraform_data" "rke2" {
  input = var.rke2

  lifecycle {
    ignore_changes = [input]

    postcondition {
      condition     = self.input == var.rke2
      error_message = "The control planes were created with rke2 = ${!var.rke2}, so etcd's disk is mounted in another place. Undo the change. Or replace all control planes and lose etcd's data: with the old value, apply deletion_protection = false; then apply the new value with -replace=module.NAME.terraform_data.rke2."
    }
  }
}

# Workers.
resource "aws_instance" "machine" {
  #checkov:skip=CKV_AWS_126:quorate's monitoring reads each machine every ten seconds.
  #checkov:skip=CKV2_AWS_41:Machines get a role only if they call AWS.
  for_each               = local.workers
  ami                    = local.images["worker"]
  instance_type          = var.worker_type
  key_name               = aws_key_pair.this.key_name
  subnet_id              = aws_subnet.private[each.value.subnet].id
  private_ip             = each.value.address
  ebs_optimized          = true
  iam_instance_profile   = local.worker_profile
  vpc_security_group_ids = [aws_security_group.this["machine"].id]
  user_data              = local.worker_user_data[each.key]
  tags                   = merge(var.tags, local.cluster_tag, { Name = "${var.name}-${each.key}" })

  # Pods that do not use their machine's network cannot read the metadata service.
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  root_block_device {
    volume_type = "gp3"
    volume_size = var.worker_disk_size
    encrypted   = true
    kms_key_id  = var.kms_key_arn
    tags        = merge(var.tags, { Name = "${var.name}-${each.key}" })
  }

  lifecycle {
    # Each of these would stop or replace all machines at once. Machines that are replaced get the new value.
    ignore_changes = [ami, instance_type, key_name, root_block_device[0].kms_key_id, user_data]
  }

  # The network works before a machine boots.
  depends_on = [
    aws_ec2_subnet_cidr_reservation.machines,
    aws_route.private,
    aws_route_table_association.private,
    aws_route_table_association.public,
    aws_vpc_endpoint.s3,
    aws_vpc_security_group_egress_rule.internet,
    aws_vpc_security_group_ingress_rule.connection,
  ]
}

resource "aws_instance" "control_plane" {
  #checkov:skip=CKV_AWS_126:quorate's monitoring reads each machine every ten seconds.
  #checkov:skip=CKV2_AWS_41:Machines get a role only if they call AWS.
  for_each               = local.control_planes
  ami                    = local.images["control-plane"]
  instance_type          = var.control_plane_type
  key_name               = aws_key_pair.this.key_name
  subnet_id              = aws_subnet.private[each.value.subnet].id
  private_ip             = each.value.address
  ebs_optimized          = true
  iam_instance_profile   = local.control_plane_profile
  vpc_security_group_ids = [aws_security_group.this["machine"].id, aws_security_group.this["control-plane"].id]
  user_data              = local.control_plane_user_data[each.key]
  tags                   = merge(var.tags, local.cluster_tag, { Name = "${var.name}-${each.key}" })
  # A lower count, or an argument that replaces machines, would otherwise end several etcd members at once.
  disable_api_termination = var.deletion_protection

  # Pods that do not use their machine's network cannot read the metadata service.
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  root_block_device {
    volume_type = "gp3"
    volume_size = var.control_plane_disk_size
    encrypted   = true
    kms_key_id  = var.kms_key_arn
    tags        = merge(var.tags, { Name = "${var.name}-${each.key}" })
  }

  lifecycle {
    # Each of these would stop or replace all machines at once. Machines that are replaced get the new value.
    ignore_changes       = [ami, instance_type, key_name, root_block_device[0].kms_key_id, user_data]
    replace_triggered_by = [terraform_data.rke2]
  }

  # Created last and deleted first: if AWS refuses to delete a control plane, Terraform deletes nothing else.
  # A test checks that this list reaches every resource of the module.
  depends_on = [
    aws_default_security_group.this,
    aws_eip.bastion,
    aws_iam_role_policy.cloud,
    aws_iam_role_policy_attachment.ebs,
    aws_iam_user_policy.backups,
    aws_instance.machine,
    aws_lb_listener.this,
    aws_lb_target_group_attachment.this,
    aws_route53_record.api,
    aws_s3_bucket_lifecycle_configuration.backups,
    aws_s3_bucket_policy.backups,
    aws_s3_bucket_server_side_encryption_configuration.backups,
    aws_vpc_security_group_egress_rule.balanced,
    aws_vpc_security_group_ingress_rule.door,
  ]
}

# A disk of its own, because etcd is as slow as its slowest write. It can grow, and its file system follows at the next
# boot.
resource "aws_ebs_volume" "etcd" {
  #checkov:skip=CKV_AWS_189:kms_key_arn takes a key of yours.
  for_each          = local.control_planes
  availability_zone = aws_subnet.private[each.value.subnet].availability_zone
  type              = "gp3"
  size              = var.etcd_disk.size
  iops              = var.etcd_disk.iops
  throughput        = var.etcd_disk.throughput
  encrypted         = true
  kms_key_id        = var.kms_key_arn
  tags              = merge(var.tags, { Name = "${var.name}-${each.key}-etcd" })

  lifecycle {
    ignore_changes       = [kms_key_id]
    replace_triggered_by = [terraform_data.rke2]
  }
}

resource "aws_volume_attachment" "etcd" {
  for_each    = local.control_planes
  device_name = "/dev/sdf"
  volume_id   = aws_ebs_volume.etcd[each.key].id
  instance_id = aws_instance.control_plane[each.key].id
  # Terraform would take the disk from a running etcd before it deletes the instance. AWS detaches it afterwards.
  skip_destroy = true
}
