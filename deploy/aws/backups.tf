# A bucket for quorate's backups, and a user who may write to it. Terraform creates no access key, because it would
# store the secret in its state.

resource "aws_s3_bucket" "backups" {
  #checkov:skip=CKV_AWS_18:Access logs need a second bucket. Use the one of your account.
  #checkov:skip=CKV_AWS_144:Backups are a copy already. Choose a region of its own for a second one.
  #checkov:skip=CKV_AWS_145:rclone needs MD5 sums, which KMS objects lack. quorate encrypts backups itself.
  #checkov:skip=CKV2_AWS_62:quorate reports failed backups.
  count         = var.backups ? 1 : 0
  bucket_prefix = "${local.short_name}-backups-"
  force_destroy = var.delete_backups
  tags          = merge(var.tags, { Name = "${var.name}-backups" })

  lifecycle {
    precondition {
      condition     = !can(regex("^(xn--|sthree-|amzn-s3-demo-)", "${local.short_name}-backups-"))
      error_message = "S3 reserves names that begin with xn--, sthree- or amzn-s3-demo-. Choose another name for the cluster."
    }
  }
}

resource "aws_s3_bucket_public_access_block" "backups" {
  count                   = var.backups ? 1 : 0
  bucket                  = aws_s3_bucket.backups[0].id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
}

resource "aws_s3_bucket_server_side_encryption_configuration" "backups" {
  count  = var.backups ? 1 : 0
  bucket = aws_s3_bucket.backups[0].id

  rule {
    apply_server_side_encryption_by_default {
      sse_algorithm = "AES256"
    }
  }
}

# Someone with the keys of a control plane can delete backups. Their old versions stay for 30 days.
resource "aws_s3_bucket_versioning" "backups" {
  count  = var.backups ? 1 : 0
  bucket = aws_s3_bucket.backups[0].id

  versioning_configuration {
    status = "Enabled"
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "backups" {
  count  = var.backups ? 1 : 0
  bucket = aws_s3_bucket.backups[0].id

  rule {
    id     = "deleted-backups"
    status = "Enabled"
    filter {}

    expiration {
      expired_object_delete_marker = true
    }
    noncurrent_version_expiration {
      noncurrent_days = 30
    }
    abort_incomplete_multipart_upload {
      days_after_initiation = 7
    }
  }

  depends_on = [aws_s3_bucket_versioning.backups]
}

resource "aws_s3_bucket_policy" "backups" {
  count  = var.backups ? 1 : 0
  bucket = aws_s3_bucket.backups[0].id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "OnlyTLS"
      Effect    = "Deny"
      Principal = "*"
      Action    = "s3:*"
      Resource  = [aws_s3_bucket.backups[0].arn, "${aws_s3_bucket.backups[0].arn}/*"]
      Condition = { Bool = { "aws:SecureTransport" = "false" } }
    }]
  })

  depends_on = [aws_s3_bucket_public_access_block.backups]
}

resource "aws_iam_user" "backups" {
  #checkov:skip=CKV_AWS_273:Control planes need keys that do not expire. This user can do nothing but write backups.
  count = var.backups ? 1 : 0
  name  = "${var.name}-backups"
  tags  = var.tags
  # IAM refuses to delete a user who has an access key, and this user's key is made by hand.
  force_destroy = true
}

resource "aws_iam_user_policy" "backups" {
  #checkov:skip=CKV_AWS_40:The user exists for this one policy.
  count = var.backups ? 1 : 0
  name  = "backups"
  user  = aws_iam_user.backups[0].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect   = "Allow"
        Action   = ["s3:ListBucket"]
        Resource = [aws_s3_bucket.backups[0].arn]
      },
      {
        # rclone checks each upload by its version.
        Effect   = "Allow"
        Action   = ["s3:GetObject", "s3:GetObjectVersion", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"]
        Resource = ["${aws_s3_bucket.backups[0].arn}/*"]
      },
    ]
  })
}
