locals {
  outputs = {
    endpoint = "${local.endpoint}:6443"
    machines = [for machine in local.machines : {
      name    = machine.name
      role    = machine.role
      zone    = aws_subnet.private[machine.subnet].availability_zone
      address = local.instances[machine.name].private_ip
      # Another cluster can have the same addresses. The alias is a name in `ssh_config`.
      ssh         = { host = local.instances[machine.name].private_ip, user = var.ssh_user, alias = var.bastion ? "${var.name}-${machine.name}" : null }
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
  description = "A `cluster.yaml` for the first `quorate up`. `quorate import terraform` carries its later changes over to your file."
  value = templatefile("${path.module}/templates/cluster.yaml.tftpl", {
    # YAML would read 2024 as a number.
    name               = try(yamldecode(var.name) == var.name, false) ? var.name : jsonencode(var.name)
    kubernetes_version = var.kubernetes_version
    endpoint           = local.outputs.endpoint
    names              = local.cert_sans
    # Two failed checks, and time for AWS to act on them. quorate's default fits the shortest interval.
    detection_seconds = var.health_check.interval > 5 ? 2 * var.health_check.interval + 20 : null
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
  description = "SSH configuration that leads to each machine through the jump host, by an alias such as `prod-cp1`. Empty without `bastion`."
  value = var.bastion ? templatefile("${path.module}/templates/ssh-config.tftpl", {
    name     = var.name
    address  = aws_eip.bastion[0].public_ip
    user     = var.ssh_user
    machines = local.outputs.machines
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
