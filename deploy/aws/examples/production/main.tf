# Three control planes and three workers in three zones, with Cilium, monitoring and backups.

terraform {
  required_version = ">= 1.7"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "~> 6.8"
    }
  }

  # Keep the state where your team can reach it, for example:
  # backend "s3" {
  #   bucket       = "example-terraform-state"
  #   key          = "clusters/prod"
  #   region       = "eu-central-1"
  #   use_lockfile = true
  # }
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
  ami_id              = var.ami_id

  cni                 = "cilium"
  monitoring          = true
  deletion_protection = var.deletion_protection
  delete_backups      = var.delete_backups
  cloud_integration   = var.cloud_integration
  rke2                = var.rke2
}
