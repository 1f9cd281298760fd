import SansIO
import Transport

/// The limits of each listener. Together, their connections leave descriptors for the store and for outgoing connections.
extension NodeConfiguration {
    /// A listener for clients or peers gets this many times the connections of one for operators.
    private static let weight: Int = 8

    /// The limits of the API listeners, which alone take the code of functions.
    package var apiLimits: HTTPServerConfiguration {
        var limits = withinDescriptors(http)
        limits.uploadRoutes = UploadRoute.functionCode
        return limits
    }

    /// Reduces the connections of a listener to its part of the descriptors.
    package func withinDescriptors(
        _ limits: HTTPServerConfiguration,
        isMinor: Bool = false,
        descriptors: Int = FileDescriptorLimit.highest
    ) -> HTTPServerConfiguration {
        let major = listeners.count + [webhooks.listener, cluster?.peers.listener].count { $0 != nil }
        let minor = [admin, monitoring, cluster?.enrollment?.listener].count { $0 != nil }
        let part = (descriptors - min(descriptors / 2, 1_024)) / max(1, major * Self.weight + minor)
        var limits = limits
        limits.maximumConnections = min(limits.maximumConnections, max(1, isMinor ? part : part * Self.weight))
        return limits
    }
}
