// This module gives that driver its files, sockets and threads, so an import of this one includes it.
@_exported import Backups
