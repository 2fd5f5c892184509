# The module describes them: ../../REFERENCE.md

variable "region" {
  type = string
}

variable "zones" {
  type = list(string)
}

variable "name" {
  type = string
}

variable "control_plane_count" {
  type = number
}

variable "control_plane_type" {
  type = string
}

variable "worker_count" {
  type = number
}

variable "worker_type" {
  type = string
}

variable "ssh_public_key" {
  type = string
}

variable "admin_cidrs" {
  type = list(string)
}

variable "dns_record" {
  type    = object({ zone_id = string, name = string })
  default = null
}

variable "deletion_protection" {
  type    = bool
  default = true
}

variable "public_api" {
  type    = bool
  default = false
}

variable "rke2_version" {
  description = "Release of RKE2 for new machines."
  type        = string
}

variable "cis" {
  description = "Start RKE2 with its CIS profile, which enforces the Pod Security level restricted."
  type        = bool
  default     = true
}
