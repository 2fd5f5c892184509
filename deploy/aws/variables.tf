# The cluster

variable "name" {
  description = "Name of the cluster, and prefix for the names of all resources."
  type        = string

  validation {
    condition     = can(regex("^[a-z0-9]([-a-z0-9]{0,30}[a-z0-9])?$", var.name))
    error_message = "Use lower-case letters, digits and hyphens, at most 32 characters, for example prod."
  }
  validation {
    condition     = !can(regex("^(internal|sg)(-|$)", var.name))
    error_message = "AWS reserves names that begin with internal- or sg-, and the module appends a hyphen. Choose another name."
  }
}

variable "kubernetes_version" {
  description = "Kubernetes version in `cluster_yaml`. Later upgrades are made with quorate, not here."
  type        = string
  default     = "v1.36.8"
}

variable "cni" {
  description = "Pod network: `flannel`, `cilium` or `none`. Opens the ports that it needs. Unset: a new cluster gets Cilium, a running one keeps its network, and RKE2 gets Canal."
  type        = string
  default     = null

  validation {
    condition     = contains(["flannel", "cilium", "none"], coalesce(var.cni, "cilium"))
    error_message = "Choose flannel, cilium or none."
  }
}

variable "monitoring" {
  description = "Run Prometheus and Alertmanager in the cluster, and open the ports that they read."
  type        = bool
  default     = false
}

variable "rke2" {
  description = "The machines will run RKE2 instead of quorate's Kubernetes: forward its port 9345 too, and mount the data disk where it keeps etcd. Set it before the first apply."
  type        = bool
  default     = false
}

# Machines

variable "control_plane_count" {
  description = "Number of control planes: 3 survive the loss of one, 5 the loss of two. Before you lower it, remove the machines with quorate."
  type        = number
  default     = 3

  validation {
    condition     = contains([1, 3, 5, 7], var.control_plane_count)
    error_message = "Use 1, 3, 5 or 7. An even number survives no more failures than one less."
  }
}

variable "worker_count" {
  description = "Number of workers. Before you lower it, remove the machines with quorate."
  type        = number
  default     = 3

  validation {
    condition     = var.worker_count >= 0 && floor(var.worker_count) == var.worker_count
    error_message = "Use a whole number."
  }
}

variable "control_plane_type" {
  description = "Instance type of new control planes, built on Nitro. Existing ones keep theirs."
  type        = string
  default     = "m5.xlarge"
}

variable "worker_type" {
  description = "Instance type of new workers, built on Nitro. Existing ones keep theirs."
  type        = string
  default     = "m5.xlarge"
}

variable "control_plane_disk_size" {
  description = "GiB for the system disk of each control plane: images, logs and a week of backups."
  type        = number
  default     = 50
}

variable "worker_disk_size" {
  description = "GiB for the system disk of each worker: images, logs and temporary files of pods."
  type        = number
  default     = 100
}

variable "etcd_disk" {
  description = "Data disk for etcd on each control plane (gp3). 20 GiB hold etcd's largest database twice, which defragmentation needs."
  type = object({
    size       = optional(number, 20)
    iops       = optional(number, 3000)
    throughput = optional(number, 125)
  })
  default = {}
}

variable "ami_id" {
  description = "Image of new machines. Default: the newest Debian 13 for the architecture of the instance type. Existing ones keep theirs."
  type        = string
  default     = null
}

variable "ssh_user" {
  description = "User of the image who can log in and use sudo: `admin` for Debian, `ubuntu` for Ubuntu."
  type        = string
  default     = "admin"
}

variable "ssh_public_key" {
  description = "Public SSH key for new machines, as in `~/.ssh/id_ed25519.pub`. Existing ones keep theirs."
  type        = string
}

variable "kms_key_arn" {
  description = "KMS key that encrypts the disks of new machines. Default: the key that AWS manages for EBS."
  type        = string
  default     = null
}

# Network

variable "zones" {
  description = "Availability zones, for example `[\"eu-central-1a\", \"eu-central-1b\", \"eu-central-1c\"]`. Default: the first three of the region. They cannot be changed later."
  type        = list(string)
  default     = []
}

variable "vpc_cidr" {
  description = "Addresses of the VPC, from /16 to /18."
  type        = string
  default     = "10.0.0.0/16"

  validation {
    condition     = can(cidrhost(var.vpc_cidr, 0)) && can(regex("/1[678]$", var.vpc_cidr))
    error_message = "Use a private network from /16 to /18, for example 10.0.0.0/16."
  }
}

variable "pod_cidr" {
  description = "Addresses of pods. They exist only inside the cluster, and must not overlap `vpc_cidr`."
  type        = string
  default     = "10.42.0.0/16"
}

variable "service_cidr" {
  description = "Addresses of Services. They exist only inside the cluster, and must not overlap `vpc_cidr`."
  type        = string
  default     = "10.43.0.0/16"
}

variable "single_nat_gateway" {
  description = "Use one NAT gateway instead of one for each zone. This is cheaper, but if its zone fails, no machine can pull images."
  type        = bool
  default     = false
}

# Access

variable "admin_cidrs" {
  description = "Networks of the people who operate the cluster: public addresses of your office, or without `bastion` those of your VPN."
  type        = list(string)

  validation {
    condition     = alltrue([for cidr in var.admin_cidrs : can(cidrhost(cidr, 0)) && !endswith(cidr, "/0")])
    error_message = "Name your own networks, for example 203.0.113.0/24. The whole internet (/0) is refused."
  }
}

variable "bastion" {
  description = "Create a small machine with a public address as SSH jump host. Without it, `admin_cidrs` must have a route to the VPC."
  type        = bool
  default     = true
}

variable "public_api" {
  description = "Create a second load balancer with a public address, through which `admin_cidrs` reach the API."
  type        = bool
  default     = false
}

variable "node_port_cidrs" {
  description = "Networks that reach node ports (30000-32767) of all machines."
  type        = list(string)
  default     = []
}

variable "dns_record" {
  description = "Route 53 record for the API, such as `{ zone_id = \"Z0123456789\", name = \"api.example.com\" }`. With a name of your own, you can replace the load balancer without moving the cluster's clients."
  type = object({
    zone_id = string
    name    = string
  })
  default = null
}

variable "health_check" {
  description = "How the load balancer checks API servers: `protocol` HTTPS asks whether they are ready, TCP only whether they accept connections. `interval` is in seconds. Default for `rke2`: TCP, because its API servers answer no anonymous requests."
  type = object({
    protocol = optional(string)
    interval = optional(number, 5)
  })
  default = {}

  validation {
    condition     = contains(["HTTPS", "TCP"], coalesce(var.health_check.protocol, "HTTPS")) && var.health_check.interval >= 5 && var.health_check.interval <= 300
    error_message = "Use HTTPS or TCP, and 5 to 300 seconds."
  }
}

variable "preserve_client_ip" {
  description = "API servers see the addresses of clients, for example in audit logs. The price: a control plane cannot reach itself through the load balancer."
  type        = bool
  default     = false
}

# Safety and integration

variable "deletion_protection" {
  description = "AWS refuses to delete control planes and load balancers. Switch it off, and apply, before you remove them."
  type        = bool
  default     = true
}

variable "backups" {
  description = "Create a bucket for backups, and an IAM user who can write to it."
  type        = bool
  default     = true
}

variable "delete_backups" {
  description = "Let Terraform delete the bucket with all backups in it. Otherwise AWS deletes it only if it is empty. Apply it before you destroy."
  type        = bool
  default     = false
}

variable "cloud_integration" {
  description = "Give control planes the permissions that the AWS cloud controller manager and the EBS CSI driver need."
  type        = bool
  default     = false
}

variable "tags" {
  description = "Tags for all resources that can have them."
  type        = map(string)
  default     = {}
}
