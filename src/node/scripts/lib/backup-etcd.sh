# shellcheck shell=sh # quorate writes the paths of its own clusters into the configuration
