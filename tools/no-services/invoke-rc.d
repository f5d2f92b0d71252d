#!/bin/sh
# Stands in for Debian's program while tools/common.sh installs packages. It answers as that program
# does when a policy denies the action.
case " $* " in
  *" --query "* | *" --disclose-deny "*) exit 101 ;;
  *" status "*) exit 4 ;;
esac
