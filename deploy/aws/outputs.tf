locals {
  outputs = {
    endpoint = "${local.endpoint}:6443"
    machines = [for machine in local.machines : {
      name        = machine.name
      role        = machine.role
      zone        = aws_subnet.private[machine.subnet].availability_zone
      address     = local.instances[machine.name].private_ip
      ssh         = { host = local.instances[machine.name].private_ip, user = var.ssh_user }
      provider_id = "aws:///${aws_subnet.private[machine.subnet].availability_zone}/${local.instances[machine.name].id}"
    }]
    backups = var.backups ? { bucket = aws_s3_bucket.backups[0].bucket, region = data.aws_region.current.region } : null
  }
}

output "quorate" {
  description = "Endpoint, machines and bucket, as `quorate import terraform` reads them."
  value       = local.outputs
}

output "cluster_yaml" {
  description = "A `cluster.yaml` for the first `quorate up`. Later changes are made in that file."
  value = templatefile("${path.module}/templates/cluster.yaml.tftpl", {
    name               = var.name
    kubernetes_version = var.kubernetes_version
    endpoint           = local.outputs.endpoint
    names = concat(
      ["localhost", "127.0.0.1"],
      [for name, balancer in aws_lb.this : balancer.dns_name if name != "api" || var.dns_record != null],
    )
    prefer_local      = var.preserve_client_ip
    cloud_integration = var.cloud_integration
    pod_cidr          = var.pod_cidr
    service_cidr      = var.service_cidr
    cni               = var.cni
    monitoring        = var.monitoring
    bucket            = one(aws_s3_bucket.backups[*].bucket)
    user              = one(aws_iam_user.backups[*].name)
    region            = data.aws_region.current.region
    domain            = data.aws_partition.current.dns_suffix
    machines          = local.outputs.machines
  })
}

output "ssh_config" {
  description = "Lines for `~/.ssh/config` that lead to the machines through the jump host. Empty without `bastion`."
  value = var.bastion ? templatefile("${path.module}/templates/ssh-config.tftpl", {
    name    = var.name
    address = aws_eip.bastion[0].public_ip
    user    = var.ssh_user
    # All machines of a zone are in one /24 or less.
    patterns = [for cidr in local.machine_cidrs : replace(cidrhost(cidr, 0), "/[0-9]+$/", "*")]
  }) : ""
}

output "backup_user" {
  description = "Name of the IAM user for backups. It has no access key until you create one."
  value       = one(aws_iam_user.backups[*].name)
}

output "public_endpoint" {
  description = "Address of the public load balancer, with `public_api`."
  value       = var.public_api ? "${aws_lb.this["public"].dns_name}:6443" : null
}

output "vpc_id" {
  description = "ID of the VPC, for flow logs, peering or a VPN."
  value       = aws_vpc.this.id
}

output "private_subnet_ids" {
  description = "IDs of the machines' subnets, one for each zone."
  value       = aws_subnet.private[*].id
}

output "machine_security_group_id" {
  description = "ID of the security group of all machines, for more rules of your own."
  value       = aws_security_group.this["machine"].id
}
