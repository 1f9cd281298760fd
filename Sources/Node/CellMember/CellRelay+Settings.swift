import HTTP2
import SansIO
import Transport

extension CellRelay {
    /// The bounds.
    struct Limits {
        /// Requests that may wait.
        var waiting = 4_096
        /// Bytes of all requests that are not answered.
        var bytes = 32 << 20
        /// How long a request may wait after its arrival.
        var patience = Duration.seconds(10)
        /// How long the active member may take. An invocation of a function may last 15 minutes. A member that is gone is
        /// noticed much earlier: the links ping it, and the cell has another active member soon.
        var answer = Duration.seconds(960)
    }

    /// Counts of requests.
    struct Counters: Sendable, Equatable {
        /// Answered by the active member.
        var answered: UInt64 = 0
        /// Attempts that surely did not arrive.
        var repeated: UInt64 = 0
        /// Refused because no member could take them in time, or because too many waited.
        var refused: UInt64 = 0
        /// Without an answer, although they may have arrived.
        var lost: UInt64 = 0
    }

    /// The settings of links that carry the requests of all clients, also many that wait for long.
    static var linkSettings: PeerLinkSettings {
        var settings = PeerLinkSettings()
        settings.connectionsPerPeer = 64
        settings.maximumWaitingRequests = 4_096
        // The relay has its own limit, which counts the bytes without their coding.
        settings.maximumPendingBytes = (64 << 20) + Upload.bufferBytes
        // Members are near each other, and the next active one may be one that could not be reached a moment ago.
        settings.connectTimeout = .seconds(2)
        settings.toleratesSlowLinks = false
        settings.reconnectCap = .milliseconds(300)
        settings.pingInterval = .seconds(2)
        settings.pingTimeout = .seconds(3)
        // Answers such as the map of a large catalog are long.
        settings.http2.maximumBodyBytes = 64 << 20
        settings.http2.maximumBufferedBytes = 128 << 20
        return settings
    }
}
