# Addresses in the state of earlier releases. There are at most seven control planes.

moved {
  from = aws_instance.machine["cp1"]
  to   = aws_instance.control_plane["cp1"]
}

moved {
  from = aws_instance.machine["cp2"]
  to   = aws_instance.control_plane["cp2"]
}

moved {
  from = aws_instance.machine["cp3"]
  to   = aws_instance.control_plane["cp3"]
}

moved {
  from = aws_instance.machine["cp4"]
  to   = aws_instance.control_plane["cp4"]
}

moved {
  from = aws_instance.machine["cp5"]
  to   = aws_instance.control_plane["cp5"]
}

moved {
  from = aws_instance.machine["cp6"]
  to   = aws_instance.control_plane["cp6"]
}

moved {
  from = aws_instance.machine["cp7"]
  to   = aws_instance.control_plane["cp7"]
}
