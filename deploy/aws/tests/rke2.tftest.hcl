# The inputs of rke2_install. test/aws/rke2-boot.test.ts runs what the machines get.

mock_provider "aws" {
  mock_data "aws_availability_zones" {
    defaults = { names = ["eu-central-1a", "eu-central-1b", "eu-central-1c"] }
  }
  mock_data "aws_ec2_instance_type" {
    defaults = { supported_architectures = ["x86_64"] }
  }
  mock_data "aws_partition" {
    defaults = { partition = "aws", dns_suffix = "amazonaws.com" }
  }
  mock_resource "aws_lb" {
    defaults = {
      arn      = "arn:aws:elasticloadbalancing:eu-central-1:123456789012:loadbalancer/net/prod-api/0123456789abcdef"
      dns_name = "balancer.example.com"
    }
  }
  mock_resource "aws_lb_target_group" {
    defaults = { arn = "arn:aws:elasticloadbalancing:eu-central-1:123456789012:targetgroup/prod/0123456789abcdef" }
  }
}

variables {
  name           = "prod"
  ssh_public_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGmP0v3p6v2kV1mV0M6K4oW6m2W7g2b1l5o8q9r0s1t2 test"
  admin_cidrs    = ["203.0.113.0/24"]
  rke2           = true
  rke2_install   = { version = "v1.35.7+rke2r1" }
}

run "refuses_a_channel" {
  command = plan
  variables {
    rke2_install = { version = "stable" }
  }
  expect_failures = [var.rke2_install]
}

run "needs_rke2" {
  command = plan
  variables {
    rke2 = false
  }
  expect_failures = [aws_dynamodb_table.rke2]
}

run "refuses_cloud_integration" {
  command = plan
  variables {
    cloud_integration = true
  }
  expect_failures = [aws_dynamodb_table.rke2]
}

run "rke2_alone_installs_nothing" {
  command = plan
  variables {
    rke2_install = null
  }
  assert {
    condition     = length(local.rke2_user_data) + length(aws_iam_role.rke2) + length(aws_dynamodb_table.rke2) == 0 && local.worker_user_data["worker1"] == null
    error_message = "Without rke2_install, machines must not start RKE2."
  }
}

run "other_settings" {
  variables {
    rke2_install = { version = "v1.35.7+rke2r1", cis = false }
    dns_record   = { zone_id = "Z0123456789", name = "api.example.com" }
    public_api   = true
    bastion      = false
  }
  assert {
    condition     = local.rke2_config["cp1"].cni == "canal" && !can(local.rke2_config["cp1"].profile) && local.rke2_config["worker1"].server == "https://api.example.com:9345"
    error_message = "The configuration must follow the inputs."
  }
  assert {
    condition     = join(" ", local.rke2_config["cp1"].tls-san) == "api.example.com localhost 127.0.0.1 balancer.example.com"
    error_message = "Certificates must have all names of the API."
  }
  assert {
    condition     = strcontains(output.rke2_kubeconfig, "ssh -n admin@10.0.1.11 ") && strcontains(output.rke2_kubeconfig, "--server https://balancer.example.com:6443")
    error_message = "Without a jump host, the commands must use addresses and the public load balancer."
  }
}
