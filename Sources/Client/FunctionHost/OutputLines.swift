import Glibc

/// Divides what a program writes to one pipe into log events.
///
/// A line is an event. Our runtimes also write records of several lines: they begin one with ``recordStart``, and write its line
/// breaks as ``innerBreak``. Neither sequence occurs in UTF-8. Records share the pipe with other output, so the order holds.
struct OutputLines {
    /// The variable that tells a runtime to write such records.
    static let variable: String = "BUSBAR_LOG_RECORDS"
    /// A longer event is divided between two characters.
    static let maximumBytes: Int = 256 << 10

    private static let escape: UInt8 = 0xC0
    private static let recordStart: [UInt8] = [escape, 0x8D]
    private static let innerBreak: [UInt8] = [escape, 0x8A]
    private static let newline: UInt8 = UInt8(ascii: "\n")

    private var partial: [UInt8] = []

    /// The events that these bytes complete. An empty line is an empty event.
    mutating func add(_ bytes: [UInt8]) -> [[UInt8]] {
        guard !bytes.isEmpty else { return [] }
        var events: [[UInt8]] = []
        var rest: ArraySlice<UInt8> = (partial + bytes)[...]
        while let length = Self.length(ofLineIn: rest) {
            events += Self.events(in: rest.prefix(length))
            rest = rest.dropFirst(length)
            if rest.first == Self.newline { rest.removeFirst() }
        }
        partial = Array(rest)
        return events
    }

    /// Ends a line that has no line break yet.
    mutating func flush() -> [[UInt8]] {
        defer { partial = [] }
        return partial.isEmpty ? [] : Self.events(in: partial[...])
    }

    /// Whether an event without inner breaks has the size at which a line is divided.
    static func isFull(_ event: [UInt8]) -> Bool { event.count >= maximumBytes - recordStart.count - 3 }

    private static func length(ofLineIn bytes: ArraySlice<UInt8>) -> Int? {
        if let length = offset(of: newline, in: bytes.prefix(maximumBytes + 1)) { return length }
        guard bytes.count > maximumBytes else { return nil }
        let cut: Int? = (maximumBytes - 3...maximumBytes).last { bytes[bytes.startIndex + $0] & 0xC0 != 0x80 }
        return cut ?? maximumBytes
    }

    private static func events(in line: ArraySlice<UInt8>) -> [[UInt8]] {
        var events: [[UInt8]] = []
        var event: [UInt8] = []
        var rest: ArraySlice<UInt8> = line
        while let length = offset(of: escape, in: rest) {
            event += rest.prefix(length)
            rest = rest.dropFirst(length)
            if rest.starts(with: innerBreak) {
                event.append(newline)
                rest = rest.dropFirst(innerBreak.count)
            } else if rest.starts(with: recordStart) {
                if !event.isEmpty { events.append(event) }
                event = []
                rest = rest.dropFirst(recordStart.count)
            } else {
                event.append(rest.removeFirst())
            }
        }
        events.append(event + rest)
        return events
    }

    private static func offset(of byte: UInt8, in bytes: ArraySlice<UInt8>) -> Int? {
        bytes.withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return nil }
            return memchr(start, Int32(byte), buffer.count).map { UnsafeRawPointer($0) - start }
        }
    }
}
