# A small cluster to try things out: one control plane, one NAT gateway, no protection. It does not survive failures.

variable "region" {
  description = "AWS region."
  type        = string
  default     = "eu-central-1"
}

variable "ssh_public_key" {
  description = "Your public SSH key."
  type        = string
}

variable "admin_cidrs" {
  description = "Your public address, such as 203.0.113.7/32."
  type        = list(string)
}

variable "control_plane_count" {
  type    = number
  default = 1
}

variable "worker_count" {
  type    = number
  default = 2
}

variable "deletion_protection" {
  type    = bool
  default = false
}

terraform {
  required_version = ">= 1.7"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "~> 6.8"
    }
  }
}

provider "aws" {
  region = var.region
}

module "cluster" {
  source = "../.."

  name           = "dev"
  ssh_public_key = var.ssh_public_key
  admin_cidrs    = var.admin_cidrs

  control_plane_count = var.control_plane_count
  control_plane_type  = "t3.medium"
  worker_count        = var.worker_count
  worker_type         = "t3.medium"
  worker_disk_size    = 30

  single_nat_gateway  = true
  backups             = false
  deletion_protection = var.deletion_protection
}

output "quorate" {
  value = module.cluster.quorate
}

output "cluster_yaml" {
  value = module.cluster.cluster_yaml
}

output "ssh_config" {
  value = module.cluster.ssh_config
}
