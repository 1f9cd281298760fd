import Checksums
import SansIO

/// A reading of the cell clock, with the machine's own clocks at that moment.
///
/// A member keeps its latest anchor in a file. The file needs no fsync, because an older anchor gives the same time.
struct ClockAnchor: Equatable {
    var reading: ClockReading
    var uptime: Uptime
    var wall: Timestamp

    static let byteCount: Int = ClockReading.byteCount + 28

    /// The reading now. A wall clock that is wrong by a constant still measures the time across a restart of the machine.
    func reading(by clock: any ClockPort) -> ClockReading {
        let now = clock.uptime
        if now.boot == uptime.boot, now.milliseconds >= uptime.milliseconds {
            return reading.advanced(by: now.milliseconds - uptime.milliseconds)
        }
        var estimate = reading.advanced(by: max(0, clock.wall.milliseconds - wall.milliseconds))
        estimate.isExact = false
        return estimate
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        reading.encode(into: &bytes)
        bytes.appendInteger(uptime.boot)
        for number in [uptime.milliseconds, wall.milliseconds] { bytes.appendInteger(number) }
        bytes.appendInteger(bytes.withUnsafeBytes { Checksum.crc32c($0) })
        return bytes
    }
}

extension ClockAnchor {
    init(_ reading: ClockReading, by clock: any ClockPort) {
        self.init(reading: reading, uptime: clock.uptime, wall: clock.wall)
    }

    /// Nil if the bytes are damaged.
    init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let reading = ClockReading(from: &reader), let boot = reader.integer(UInt64.self),
            let uptime = reader.milliseconds(), let wall = reader.milliseconds()
        else { return nil }
        self.init(
            reading: reading,
            uptime: Uptime(boot: boot, milliseconds: uptime),
            wall: Timestamp(milliseconds: wall)
        )
        guard self.bytes == bytes else { return nil }
    }
}
