output "quorate" {
  value = module.cluster.quorate
}

output "cluster_yaml" {
  value = module.cluster.cluster_yaml
}

output "ssh_config" {
  value = module.cluster.ssh_config
}

output "backup_user" {
  value = module.cluster.backup_user
}

output "public_endpoint" {
  value = module.cluster.public_endpoint
}

output "vpc_id" {
  value = module.cluster.vpc_id
}
