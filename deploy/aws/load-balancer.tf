# Network load balancers pass TCP on to the API servers. The one inside the VPC is the endpoint of the cluster.

locals {
  balancers = { for name, balancer in {
    api    = { exists = true, subnets = aws_subnet.private[*].id }
    public = { exists = var.public_api, subnets = aws_subnet.public[*].id }
  } : name => balancer.subnets if balancer.exists }

  # Names of load balancers and target groups have at most 32 characters.
  short_name = length(var.name) <= 20 ? var.name : "${substr(var.name, 0, 13)}-${substr(sha256(var.name), 0, 6)}"

  api_check = coalesce(var.health_check.protocol, var.rke2 ? "TCP" : "HTTPS")

  # A target group belongs to one load balancer, so each has its own.
  forwarded = { for name, target in {
    api-6443    = { exists = true, balancer = "api", port = 6443, protocol = local.api_check, path = "/readyz" }
    api-9345    = { exists = var.rke2, balancer = "api", port = 9345, protocol = "HTTPS", path = "/ping" }
    public-6443 = { exists = var.public_api, balancer = "public", port = 6443, protocol = local.api_check, path = "/readyz" }
  } : name => target if target.exists }

  endpoint = var.dns_record == null ? aws_lb.this["api"].dns_name : var.dns_record.name
  # All names of the API. A running cluster keeps its endpoint, so a record that is added later is listed too.
  cert_sans = concat(
    ["localhost", "127.0.0.1"],
    [for name, balancer in aws_lb.this : balancer.dns_name if name != "api" || var.dns_record != null],
    var.dns_record[*].name,
  )
}

resource "aws_lb" "this" {
  #checkov:skip=CKV_AWS_150:It is protected by default. Only the example for development switches this off.
  #checkov:skip=CKV_AWS_91:Network load balancers log TLS listeners only. API servers have an audit log.
  for_each           = local.balancers
  name               = "${local.short_name}-${each.key}"
  load_balancer_type = "network"
  internal           = each.key != "public"
  subnets            = each.value
  # One that is created without a group can never get one.
  security_groups                  = [aws_security_group.this[each.key].id]
  enable_cross_zone_load_balancing = true
  enable_deletion_protection       = var.deletion_protection
  tags                             = merge(var.tags, { Name = "${var.name}-${each.key}" })

  depends_on = [aws_ec2_subnet_cidr_reservation.machines, aws_route.public]
}

# The provider cannot change the protocol of a health check to TCP, so another protocol gets a new target group.
resource "terraform_data" "health_check" {
  for_each = local.forwarded
  input    = each.value.protocol
}

resource "aws_lb_target_group" "this" {
  for_each = local.forwarded
  # At most six characters. The tag has the whole name.
  name_prefix = substr("${var.name}-", 0, 6)
  vpc_id      = aws_vpc.this.id
  protocol    = "TCP"
  port        = each.value.port
  # Addresses instead of instances, so that a refused deletion of a control plane leaves it behind the load balancer.
  target_type = "ip"
  # A load balancer that keeps client addresses cannot send a control plane's connection back to it.
  preserve_client_ip = var.preserve_client_ip
  # Clients with long watches change to another API server soon after a control plane is removed.
  deregistration_delay   = 30
  connection_termination = true
  tags                   = merge(var.tags, { Name = "${var.name}-${each.key}" })

  health_check {
    protocol            = each.value.protocol
    path                = each.value.protocol == "HTTPS" ? each.value.path : null
    matcher             = each.value.protocol == "HTTPS" ? "200" : null
    interval            = var.health_check.interval
    timeout             = 4
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }

  lifecycle {
    # AWS refuses to delete a target group that a listener uses.
    create_before_destroy = true
    replace_triggered_by  = [terraform_data.health_check[each.key]]
    ignore_changes        = [name, name_prefix, health_check[0].protocol, health_check[0].path, health_check[0].matcher]

    postcondition {
      condition     = self.health_check[0].protocol == each.value.protocol
      error_message = "The health check of ${each.key} does not use ${each.value.protocol}. Apply with -replace='module.NAME.aws_lb_target_group.this[\"${each.key}\"]'."
    }
  }
}

resource "aws_lb_listener" "this" {
  for_each          = local.forwarded
  load_balancer_arn = aws_lb.this[each.value.balancer].arn
  protocol          = "TCP"
  port              = each.value.port
  # The longest possible: watches and `kubectl logs -f` can be idle for a long time. AWS's default is 350.
  tcp_idle_timeout_seconds = 6000
  tags                     = var.tags

  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.this[each.key].arn
  }

  # A new target group gets its targets before it gets connections.
  depends_on = [aws_lb_target_group_attachment.this]
}

resource "aws_lb_target_group_attachment" "this" {
  for_each = { for pair in setproduct(keys(local.forwarded), [
    for machine in local.machines : machine if machine.role == "control-plane"
  ]) : "${pair[0]} ${pair[1].name}" => { target = pair[0], address = pair[1].address } }
  target_group_arn = aws_lb_target_group.this[each.value.target].arn
  target_id        = each.value.address
  port             = local.forwarded[each.value.target].port

  lifecycle {
    create_before_destroy = true
  }
}

resource "aws_route53_record" "api" {
  count   = var.dns_record == null ? 0 : 1
  zone_id = var.dns_record.zone_id
  name    = var.dns_record.name
  type    = "A"

  alias {
    name                   = aws_lb.this["api"].dns_name
    zone_id                = aws_lb.this["api"].zone_id
    evaluate_target_health = false
  }
}
