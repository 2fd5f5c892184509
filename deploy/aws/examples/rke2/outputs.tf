output "ssh_config" {
  description = "Append this to ~/.ssh/config."
  value       = module.cluster.ssh_config
}

output "kubeconfig_commands" {
  description = "Run these once the first server is ready."
  value       = module.cluster.rke2_kubeconfig
}

output "token_secret" {
  description = "Holds the server token, which a restore needs."
  value       = module.cluster.rke2_token_secret
}

output "quorate" {
  description = "The endpoint and the machines."
  value       = module.cluster.quorate
}
