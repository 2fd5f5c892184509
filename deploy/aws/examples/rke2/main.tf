# RKE2 with three servers and three agents in three zones. The machines form the cluster: docs/guides/rke2.md#rke2-on-aws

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

  name           = var.name
  zones          = var.zones
  ssh_public_key = var.ssh_public_key
  admin_cidrs    = var.admin_cidrs
  dns_record     = var.dns_record
  public_api     = var.public_api

  control_plane_count = var.control_plane_count
  control_plane_type  = var.control_plane_type
  worker_count        = var.worker_count
  worker_type         = var.worker_type

  rke2         = true
  rke2_install = { version = var.rke2_version, cis = var.cis }
  cni          = "cilium"
  # The bucket is for quorate's backups. RKE2 takes its own snapshots.
  backups             = false
  deletion_protection = var.deletion_protection
}
