# A jump host for SSH: the only machine with a public address.

resource "aws_instance" "bastion" {
  #checkov:skip=CKV_AWS_126:It only passes connections on.
  #checkov:skip=CKV2_AWS_41:It calls no AWS API.
  count                  = var.bastion ? 1 : 0
  ami                    = local.images["control-plane"]
  instance_type          = local.architectures["control-plane"] == "arm64" ? "t4g.micro" : "t3.micro"
  key_name               = aws_key_pair.this.key_name
  subnet_id              = aws_subnet.public[0].id
  vpc_security_group_ids = [aws_security_group.this["bastion"].id]
  ebs_optimized          = true
  tags                   = merge(var.tags, { Name = "${var.name}-bastion" })

  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  root_block_device {
    volume_type = "gp3"
    encrypted   = true
    kms_key_id  = var.kms_key_arn
    tags        = merge(var.tags, { Name = "${var.name}-bastion" })
  }

  lifecycle {
    ignore_changes = [ami, instance_type, key_name, root_block_device[0].kms_key_id]
  }
}

# Keeps its address when the instance is stopped or replaced.
resource "aws_eip" "bastion" {
  count      = var.bastion ? 1 : 0
  domain     = "vpc"
  instance   = aws_instance.bastion[0].id
  tags       = merge(var.tags, { Name = "${var.name}-bastion" })
  depends_on = [aws_route.public]
}
