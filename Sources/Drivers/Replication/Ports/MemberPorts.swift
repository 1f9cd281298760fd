import SansIO

/// The process in which a member runs.
package protocol MemberHostPort {
    /// Starts the process again, as after a crash. A real process does not return; a simulated one ends with the current turn.
    func restart(_ reason: RestartReason)
    /// Like ``restart(_:)``, but no new process starts.
    func abort()
    /// Runs work that blocks the event loop for long, without being taken for hung.
    func blocking(_ work: () -> Void)
    /// Shows a line of status to the service manager.
    func show(_ status: String)
}

/// All I/O of a ``CellDriver``. The ports belong to the event loop of the cell.
package struct MemberPorts {
    let clock: any ClockPort
    let links: any PeerLinkPort
    let disk: any MemberDiskPort
    let standby: any StandbyPort
    let integrity: any IntegrityPort
    let host: any MemberHostPort
    /// Nil for a store without files.
    let purge: (any PurgePort)?

    package init(
        clock: any ClockPort,
        links: any PeerLinkPort,
        disk: any MemberDiskPort,
        standby: any StandbyPort,
        integrity: any IntegrityPort,
        host: any MemberHostPort,
        purge: (any PurgePort)? = nil
    ) {
        self.purge = purge
        self.clock = clock
        self.links = links
        self.disk = disk
        self.standby = standby
        self.integrity = integrity
        self.host = host
    }
}
