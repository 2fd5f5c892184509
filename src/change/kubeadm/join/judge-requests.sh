# name: judge-requests
# Prints the valid certificate requests. Both files are in the working directory.
sh approve judge < requests
