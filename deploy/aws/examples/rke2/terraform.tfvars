name   = "rke2"
region = "eu-central-1"
zones  = ["eu-central-1a", "eu-central-1b", "eu-central-1c"]

# For new machines. Existing ones keep their version.
rke2_version = "v1.35.7+rke2r1"

# Before you lower a number, remove the nodes: docs/guides/rke2.md#rke2-on-aws
control_plane_count = 3
control_plane_type  = "m5.xlarge"
worker_count        = 3
worker_type         = "m5.xlarge"

# Replace both with your own.
ssh_public_key = "ssh-ed25519 AAAA... you@example.com"
admin_cidrs    = ["203.0.113.0/24"]

# dns_record = { zone_id = "Z0123456789", name = "api.rke2.example.com" }
# public_api = true
