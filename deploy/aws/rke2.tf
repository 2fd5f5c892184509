# With rke2_install, machines install RKE2 and form the cluster at their first boot: templates/rke2-boot.sh.

variable "rke2_install" {
  description = "New machines install this release of RKE2, such as `{ version = \"v1.35.7+rke2r1\" }`, and form the cluster themselves. `cis` selects RKE2's CIS profile. Needs `rke2`."
  type = object({
    version = string
    cis     = optional(bool, true)
  })
  default = null

  validation {
    condition     = var.rke2_install == null || can(regex("^v1\\.[0-9]+\\.[0-9]+(-rc[0-9]+)?\\+rke2r[0-9]+$", var.rke2_install.version))
    error_message = "Name a release from github.com/rancher/rke2/releases, for example v1.35.7+rke2r1. A channel would give later machines another version."
  }
}

locals {
  installs_rke2 = var.rke2_install != null
  rke2_types    = toset(local.installs_rke2 ? ["server", "agent"] : [])
  rke2_profile  = try(var.rke2_install.cis, false) ? "cis" : ""
  rke2_machines = { for machine in local.machines : machine.name => merge(machine, {
    type  = machine.role == "control-plane" ? "server" : "agent"
    units = machine.role == "control-plane" ? ["rke2-boot", "rke2-labels"] : ["rke2-boot"]
  }) if local.installs_rke2 }

  # A test compares these with `quorate render rke2`. Every file has `server`, so none can start a cluster.
  rke2_config = { for name, machine in local.rke2_machines : name => merge(
    {
      server     = "https://${local.endpoint}:9345"
      token-file = "/etc/rancher/rke2/token"
      node-name  = name
      node-ip    = machine.address
      node-label = ["topology.kubernetes.io/zone=${aws_subnet.private[machine.subnet].availability_zone}"]
    },
    { for key, value in {
      tls-san        = distinct(concat([local.endpoint], local.cert_sans))
      cni            = local.cni == "flannel" ? "canal" : local.cni
      cluster-cidr   = var.pod_cidr
      service-cidr   = var.service_cidr
      cluster-domain = "cluster.local"
      node-taint     = ["CriticalAddonsOnly=true:NoExecute"]
    } : key => value if machine.type == "server" },
    local.rke2_profile == "" ? {} : { profile = local.rke2_profile },
  ) }

  rke2_settings = { for name, machine in local.rke2_machines : name => {
    NODE               = name
    TYPE               = machine.type
    FIRST_SERVER       = local.machines[0].name
    ENDPOINT           = local.endpoint
    RKE2_VERSION       = var.rke2_install.version
    PROFILE            = local.rke2_profile
    DATA_DISK          = local.etcd.directory
    TABLE              = aws_dynamodb_table.rke2[0].name
    SERVER_SECRET      = aws_secretsmanager_secret.rke2["server"].name
    AGENT_SECRET       = aws_secretsmanager_secret.rke2["agent"].name
    AWS_DEFAULT_REGION = data.aws_region.current.region
  } }

  # For cloud-init, without the first line.
  rke2_user_data = { for name, machine in local.rke2_machines : name => yamlencode({
    write_files = concat(
      [
        { path = "/etc/rancher/rke2/config.yaml", permissions = "0600", content = yamlencode(local.rke2_config[name]) },
        { path = "/etc/default/rke2-boot", permissions = "0644", content = join("", [
          for key, value in local.rke2_settings[name] : "${key}=${jsonencode(value)}\n"
        ]) },
      ],
      machine.type == "agent" ? [] : [{
        path        = "/etc/rancher/rke2/config.yaml.d/agent-token.yaml"
        permissions = "0600"
        content     = "agent-token-file: /etc/rancher/rke2/agent-token\n"
      }],
      # A checkout on Windows can have other line endings.
      [for unit in machine.units : {
        path        = "/usr/local/sbin/${unit}"
        permissions = "0755"
        content     = replace(file("${path.module}/templates/${unit}.sh"), "\r", "")
      }],
      [for unit in machine.units : {
        path        = "/etc/systemd/system/${unit}.service"
        permissions = "0644"
        content     = replace(file("${path.module}/templates/${unit}.service"), "\r", "")
      }],
    )
    runcmd = [["systemctl", "daemon-reload"], concat(["systemctl", "enable", "--now", "--no-block"], machine.units)]
  }) }

  # RKE2's kubeconfig names 127.0.0.1:6443.
  rke2_reach_api = (
    var.bastion && !var.public_api
    ? "ssh -fN -o ExitOnForwardFailure=yes -L 127.0.0.1:6443:${local.endpoint}:6443 ${var.name}-bastion"
    : "kubectl config set-cluster default --server https://${var.public_api ? aws_lb.this["public"].dns_name : local.endpoint}:6443"
  )
}

# Says whether the cluster has been started, and which server is joining.
resource "aws_dynamodb_table" "rke2" {
  #checkov:skip=CKV_AWS_28:The token also proves that the cluster exists, so the table needs no backup.
  #checkov:skip=CKV_AWS_119:It holds no secret.
  count                       = local.installs_rke2 ? 1 : 0
  name                        = "${var.name}-rke2"
  billing_mode                = "PAY_PER_REQUEST"
  hash_key                    = "id"
  deletion_protection_enabled = var.deletion_protection
  tags                        = var.tags

  attribute {
    name = "id"
    type = "S"
  }

  lifecycle {
    precondition {
      condition     = var.rke2
      error_message = "rke2_install needs the ports and the data disk of RKE2. Set rke2 = true."
    }
    precondition {
      condition     = !var.cloud_integration
      error_message = "rke2_install does not install AWS's controllers. Set cloud_integration = false."
    }
  }
}

# Empty: the first server creates the tokens, so Terraform never sees them.
resource "aws_secretsmanager_secret" "rke2" {
  #checkov:skip=CKV_AWS_149:The key that AWS manages for Secrets Manager encrypts them.
  #checkov:skip=CKV2_AWS_57:Only RKE2 can rotate its token.
  for_each = local.rke2_types
  # AWS keeps the name of a deleted secret for 30 days.
  name_prefix = "${var.name}-rke2-${each.key}-token-"
  description = "Token with which an RKE2 ${each.key} joins the cluster ${var.name}"
  tags        = var.tags
}

resource "aws_iam_role" "rke2" {
  for_each = local.rke2_types
  name     = "${var.name}-rke2-${each.key}"
  tags     = var.tags
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = "ec2.amazonaws.com" }
    }]
  })
}

# The server token gives full access to the cluster, so agents cannot read it.
resource "aws_iam_role_policy" "rke2" {
  for_each = local.rke2_types
  name     = "join"
  role     = aws_iam_role.rke2[each.key].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect   = "Allow"
        Action   = concat(["dynamodb:GetItem"], each.key == "server" ? ["dynamodb:PutItem", "dynamodb:DeleteItem"] : [])
        Resource = [aws_dynamodb_table.rke2[0].arn]
      },
      {
        Effect = "Allow"
        Action = concat(
          ["secretsmanager:GetSecretValue"],
          each.key == "server" ? ["secretsmanager:ListSecretVersionIds", "secretsmanager:PutSecretValue"] : [],
        )
        Resource = [for type in distinct([each.key, "agent"]) : aws_secretsmanager_secret.rke2[type].arn]
      },
    ]
  })
}

resource "aws_iam_instance_profile" "rke2" {
  for_each   = local.rke2_types
  name       = "${var.name}-rke2-${each.key}"
  role       = aws_iam_role.rke2[each.key].name
  tags       = var.tags
  depends_on = [aws_iam_role_policy.rke2]
}

output "rke2_kubeconfig" {
  description = "With `rke2_install`: shell commands that fetch the administrator's kubeconfig and reach the API. They need `ssh_config`."
  value = local.installs_rke2 ? join("\n", [
    "export KUBECONFIG=\"$PWD/${var.name}.kubeconfig\"",
    "(umask 077; ssh -n ${coalesce(local.outputs.machines[0].ssh.alias, "${var.ssh_user}@${local.machines[0].address}")} sudo cat /etc/rancher/rke2/rke2.yaml > \"$KUBECONFIG\")",
    local.rke2_reach_api,
    "",
  ]) : null
}

output "rke2_token_secret" {
  description = "With `rke2_install`: ARN of the secret with the server token. Snapshots cannot be restored without the token."
  value       = local.installs_rke2 ? aws_secretsmanager_secret.rke2["server"].arn : null
}
