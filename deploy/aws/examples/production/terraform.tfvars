name   = "prod"
region = "eu-central-1"
zones  = ["eu-central-1a", "eu-central-1b", "eu-central-1c"]

# Before you lower a number, remove the machines with quorate: docs/guides/aws.md
control_plane_count = 3
control_plane_type  = "m5.xlarge"
worker_count        = 3
worker_type         = "m5.xlarge"

# Replace both with your own.
ssh_public_key = "ssh-ed25519 AAAA... you@example.com"
admin_cidrs    = ["203.0.113.0/24"]

# dns_record = { zone_id = "Z0123456789", name = "api.prod.example.com" }
# public_api = true
# cloud_integration = true
