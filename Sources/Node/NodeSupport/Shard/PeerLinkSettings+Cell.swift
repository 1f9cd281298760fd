import Transport

extension PeerLinkSettings {
    /// For the log of a cell: a member that is gone or back must be noticed soon.
    package static var cell: PeerLinkSettings {
        var settings = PeerLinkSettings()
        settings.connectTimeout = .seconds(2)
        settings.toleratesSlowLinks = false
        settings.reconnectCap = .milliseconds(500)
        settings.pingInterval = .seconds(1)
        settings.pingTimeout = .seconds(2)
        settings.channelTimeout = .seconds(5)
        settings.channel = .cell
        return settings
    }
}

extension PeerChannelLimits {
    /// For the log of a cell.
    package static var cell: PeerChannelLimits {
        var limits = PeerChannelLimits()
        limits.maximumMessageBytes = 64 << 20
        limits.maximumUnsentBytes = 256 << 20
        limits.maximumEarlyBytes = 1 << 20
        return limits
    }
}
