"""Serves localstripe on the loopback port given as the argument."""
import sys

from localstripe import resources, server

# By default, all instances write their state to the same file.
resources.Store.dump_to_disk = lambda self: None
server.web.run_app(server.app, host="127.0.0.1", port=int(sys.argv[1]))
