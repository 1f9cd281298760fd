import EventModel

/// The limits of a decoder. Every length in a frame is checked against one of them before memory is allocated for it.
public struct FrameLimits: Sendable, Equatable {
    /// The maximum size of a whole frame. Default 4 MB: an event of the maximum size fits three times.
    public var frameBytes = 4 << 20
    /// The maximum number of entries in a frame. Default 256.
    public var entries = 256
    /// The maximum size of one envelope. Default ``Quotas/maximumEventBytes``, so that every accepted event fits.
    public var envelopeBytes = Quotas.maximumEventBytes
    /// The maximum size of a text such as an ARN. Default 2,048, the maximum of EventBridge.
    public var textBytes = 2_048
    /// The maximum number of hops of one event. Default 64.
    public var hops = 64
    /// The maximum size of the reason in a verdict; a longer one is truncated. Default 1,024.
    public var reasonBytes = 1_024
    /// The maximum size of what an answer tells besides its verdicts, such as what became of an event; more is truncated. Default
    /// 16,384.
    public var messageBytes = 16_384

    /// The defaults.
    public init() {}
}
