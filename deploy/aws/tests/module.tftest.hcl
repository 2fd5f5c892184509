# Runs without an AWS account: tofu init && tofu test

mock_provider "aws" {
  mock_data "aws_availability_zones" {
    defaults = { names = ["eu-central-1a", "eu-central-1b", "eu-central-1c", "eu-central-1d"] }
  }
  mock_data "aws_region" {
    defaults = { region = "eu-central-1" }
  }
  mock_data "aws_ec2_instance_type" {
    defaults = { supported_architectures = ["x86_64"] }
  }
  mock_data "aws_partition" {
    defaults = { partition = "aws", dns_suffix = "amazonaws.com" }
  }

  # The provider checks the form of these.
  mock_resource "aws_lb" {
    defaults = {
      arn      = "arn:aws:elasticloadbalancing:eu-central-1:123456789012:loadbalancer/net/prod-api/0123456789abcdef"
      dns_name = "prod-api-0123456789abcdef.elb.eu-central-1.amazonaws.com"
    }
  }
  mock_resource "aws_lb_target_group" {
    defaults = { arn = "arn:aws:elasticloadbalancing:eu-central-1:123456789012:targetgroup/prod/0123456789abcdef" }
  }
  mock_resource "aws_instance" {
    defaults = { id = "i-0123456789abcdef0" }
  }
}

variables {
  name           = "prod"
  ssh_public_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGmP0v3p6v2kV1mV0M6K4oW6m2W7g2b1l5o8q9r0s1t2 test"
  admin_cidrs    = ["203.0.113.0/24"]
}

run "defaults" {
  assert {
    condition     = [for machine in output.quorate.machines : machine.name] == ["cp1", "cp2", "cp3", "worker1", "worker2", "worker3"]
    error_message = "There must be three control planes and three workers."
  }
  assert {
    condition     = [for machine in output.quorate.machines : machine.zone if machine.role == "control-plane"] == ["eu-central-1a", "eu-central-1b", "eu-central-1c"]
    error_message = "Each control plane must be in a zone of its own."
  }
  assert {
    condition     = output.quorate.machines[1].address == "10.0.17.11" && output.quorate.machines[1].provider_id == "aws:///eu-central-1b/i-0123456789abcdef0"
    error_message = "Machines must have fixed addresses and their provider ID."
  }
  assert {
    condition     = output.quorate.endpoint == "prod-api-0123456789abcdef.elb.eu-central-1.amazonaws.com:6443"
    error_message = "The endpoint must be the load balancer inside the VPC."
  }
  assert {
    condition     = yamldecode(output.cluster_yaml).spec.loadBalancer.type == "external" && length(yamldecode(output.cluster_yaml).spec.machines) == 6
    error_message = "cluster.yaml must have the load balancer and all machines."
  }
  assert {
    condition     = alltrue([for name, balancer in aws_lb.this : balancer.internal && length(balancer.security_groups) == 1])
    error_message = "Load balancers must be internal by default, and have a security group."
  }
  assert {
    condition     = yamldecode(output.cluster_yaml).spec.machines[0].ssh.host == "prod-cp1" && output.quorate.machines[0].ssh.host == "10.0.1.11"
    error_message = "cluster.yaml must have the aliases, and the output the addresses."
  }
  assert {
    condition     = aws_lb_target_group.this["api-6443"].health_check[0].interval == 5
    error_message = "The load balancer must notice within seconds that an API server is stopping."
  }
}

run "only_ports_in_use" {
  command = plan

  assert {
    condition = toset([
      for rule in aws_vpc_security_group_ingress_rule.connection : rule.from_port
    ]) == toset([22, 2379, 2381, 6443, 8472, 10250, 10256, 10257, 10259, 10290, 30000])
    error_message = "The default must open only what a cluster with flannel and without monitoring uses."
  }
  assert {
    condition     = toset(keys(aws_vpc_security_group_ingress_rule.door)) == toset(["ssh 203.0.113.0/24"])
    error_message = "Only the jump host may be reached from outside."
  }
}

run "protected_machines" {
  command = plan

  assert {
    condition     = alltrue([for name, machine in merge(aws_instance.control_plane, aws_instance.machine) : (machine.disable_api_termination == true) == startswith(name, "cp")])
    error_message = "AWS must refuse to delete control planes."
  }
  assert {
    condition     = alltrue([for machine in merge(aws_instance.control_plane, aws_instance.machine) : machine.metadata_options[0].http_tokens == "required" && machine.root_block_device[0].encrypted])
    error_message = "All machines must need tokens for metadata, and have encrypted disks."
  }
}

run "all_options" {
  variables {
    control_plane_count = 5
    cni                 = "cilium"
    monitoring          = true
    health_check        = { interval = 30 }
    public_api          = true
    preserve_client_ip  = true
    cloud_integration   = true
    single_nat_gateway  = true
    node_port_cidrs     = ["198.51.100.0/24"]
    dns_record          = { zone_id = "Z0123456789", name = "api.example.com" }
  }

  assert {
    condition     = yamldecode(output.cluster_yaml).spec.loadBalancer.detectionSeconds > 2 * 30
    error_message = "API servers must serve for longer than two health checks."
  }
  assert {
    condition     = contains(yamldecode(output.cluster_yaml).spec.certSANs, "api.example.com")
    error_message = "The name of the record must be in the certificates, also of a cluster that is older than the record."
  }
  assert {
    condition     = length(aws_lb_target_group_attachment.this) == 10
    error_message = "Five control planes must be behind two target groups."
  }
  assert {
    condition     = output.quorate.endpoint == "api.example.com:6443"
    error_message = "The endpoint must be the name of the record."
  }
  assert {
    condition     = [for name, machine in merge(aws_instance.control_plane, aws_instance.machine) : name if machine.iam_instance_profile == "prod-control-plane"] == ["cp1", "cp2", "cp3", "cp4", "cp5"]
    error_message = "Only control planes may call AWS."
  }
  assert {
    condition     = length(aws_nat_gateway.this) == 1
    error_message = "There must be one NAT gateway."
  }
}

run "behind_a_vpn" {
  command = plan

  variables {
    bastion     = false
    backups     = false
    admin_cidrs = ["10.200.0.0/16"]
  }

  assert {
    condition     = toset(keys(aws_vpc_security_group_ingress_rule.door)) == toset(["api 10.200.0.0/16", "ssh 10.200.0.0/16"])
    error_message = "The VPN must reach SSH and the API."
  }
  assert {
    condition     = length(aws_instance.bastion) + length(aws_s3_bucket.backups) + length(aws_iam_user.backups) == 0
    error_message = "There must be neither a jump host nor a bucket."
  }
}

run "long_names" {
  command = plan

  variables {
    name       = "a-name-that-is-just-32-char-long"
    public_api = true
  }

  assert {
    condition     = alltrue([for name in values(aws_lb.this)[*].name : length(name) <= 32])
    error_message = "AWS refuses names of load balancers with more than 32 characters."
  }
}

run "few_zones_warn" {
  command = plan

  variables {
    zones = ["us-west-1a", "us-west-1c"]
  }

  expect_failures = [check.zones]
}

run "even_numbers_are_refused" {
  command = plan

  variables {
    control_plane_count = 4
  }

  expect_failures = [var.control_plane_count]
}

run "the_whole_internet_is_refused" {
  command = plan

  variables {
    admin_cidrs = ["0.0.0.0/0"]
  }

  expect_failures = [var.admin_cidrs]
}

run "overlapping_networks_are_refused" {
  command = plan

  variables {
    vpc_cidr = "10.42.0.0/16"
  }

  expect_failures = [aws_vpc.this]
}

run "reserved_names_are_refused" {
  command = plan

  variables {
    name = "sg"
  }

  expect_failures = [var.name]
}

run "names_that_s3_reserves_are_refused" {
  command = plan

  variables {
    name = "sthree"
  }

  expect_failures = [aws_s3_bucket.backups]
}

run "rke2_is_refused_after_the_first_apply" {
  command = plan

  variables {
    rke2         = true
    health_check = { protocol = "HTTPS" }
  }

  expect_failures = [terraform_data.rke2]
}

run "a_number_as_name" {
  variables {
    name = "2024"
  }

  assert {
    condition     = yamldecode(output.cluster_yaml).metadata.name == "2024"
    error_message = "The name must be a string in cluster.yaml."
  }
}
