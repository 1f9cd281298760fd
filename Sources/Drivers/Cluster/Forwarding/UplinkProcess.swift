import SansIO

/// The process at the edge's end of an uplink. Clones share their certificate, so only this tells them apart.
///
/// It is sent as the number of a greeting: the id, then the age in tenths of a second.
struct UplinkProcess {
    let id: UInt32
    /// This machine's uptime in milliseconds when the process started, so that no wall clock matters.
    let started: Int64

    init(seed: UInt64, now: Uptime) {
        (id, started) = (UInt32(truncatingIfNeeded: seed << 1 | 1), now.milliseconds)
    }

    init?(number: UInt64, now: Uptime) {
        guard number >> 32 != 0 else { return nil }
        (id, started) = (UInt32(number >> 32), now.milliseconds - Int64(number & 0xFFFF_FFFF) * 100)
    }

    func number(at now: Uptime) -> UInt64 {
        UInt64(id) << 32 | UInt64(UInt32(clamping: (now.milliseconds - started) / 100))
    }
}
