import SansIO

/// The trace that an event belongs to, and the span in it that caused the event.
///
/// Headers name it in two forms, which have the same digits. Events keep that of X-Ray (spec: patterns §1.10):
///
///     traceparent: 00-5759e988bd862e3fe1be46a994272793-53995c3f42cd8ad8-01
///     X-Amzn-Trace-Id: Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1
public struct TraceContext: Equatable, Sendable {
    /// The first 8 of the 16 bytes that name the trace.
    public var high: UInt64
    /// The last 8 bytes.
    public var low: UInt64
    /// The span that comes before; 0 if the header names none.
    public var parent: UInt64
    /// Whether the caller records the trace.
    public var isSampled: Bool
    /// How many pipes the event has passed. It travels in the field `Pipes` of the header, to end loops.
    package var pipes: UInt8 = 0

    /// Begins a trace that is not recorded.
    package init(high: UInt64, low: UInt64) { (self.high, self.low, parent, isSampled) = (high, low, 0, false) }

    /// Reads the field `traceparent` of W3C; nil if it is not valid.
    public init?(traceparent text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        guard parts.count >= 4, parts[0].count == 2, let version = Self.number(parts[0]), version != 0xFF,
            version > 0 || parts.count == 4, parts[1].count == 32, parts[2].count == 16, parts[3].count == 2,
            let high = Self.number(parts[1].prefix(16)), let low = Self.number(parts[1].dropFirst(16)),
            let parent = Self.number(parts[2]), let flags = Self.number(parts[3]), high | low != 0, parent != 0
        else { return nil }
        (self.high, self.low, self.parent, isSampled) = (high, low, parent, flags & 1 == 1)
    }

    /// Reads a trace header of X-Ray; nil if it has no valid `Root`.
    public init?(header text: String) {
        var root: (high: UInt64, low: UInt64)?
        (parent, isSampled) = (0, false)
        for field in text.utf8.split(separator: UInt8(ascii: ";")) {
            let parts = field.split(separator: UInt8(ascii: "="), maxSplits: 1)
            guard parts.count == 2 else { continue }
            let name = parts[0].drop { $0 == 0x20 }
            if name.elementsEqual("Root".utf8) {
                let places = parts[1].split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
                guard places.count == 3, places[0].elementsEqual("1".utf8), places[1].count == 8, places[2].count == 24,
                    let time = Self.number(places[1]), let middle = Self.number(places[2].prefix(8)),
                    let low = Self.number(places[2].dropFirst(8))
                else { return nil }
                root = (time << 32 | middle, low)
            } else if name.elementsEqual("Parent".utf8), parts[1].count == 16 {
                parent = Self.number(parts[1]) ?? 0
            } else if name.elementsEqual("Sampled".utf8) {
                isSampled = parts[1].elementsEqual("1".utf8)
            } else if name.elementsEqual("Pipes".utf8) {
                pipes = UInt8(Substring(parts[1])) ?? 0
            }
        }
        guard let root else { return nil }
        (high, low) = root
    }

    /// The name of the trace, as 32 hexadecimal digits.
    public var traceID: String { Hexadecimal.text(high) + Hexadecimal.text(low) }

    /// The field `traceparent`; nil if no span is named, because the field needs one.
    public var traceparent: String? {
        parent == 0 ? nil : "00-\(traceID)-\(Hexadecimal.text(parent))-0\(isSampled ? 1 : 0)"
    }

    /// The trace header of X-Ray.
    public var header: String {
        let id = traceID
        let span = parent == 0 ? "" : ";Parent=\(Hexadecimal.text(parent))"
        return "Root=1-\(id.prefix(8))-\(id.dropFirst(8))\(span);Sampled=\(isSampled ? 1 : 0)"
            + (pipes == 0 ? "" : ";Pipes=\(pipes)")
    }

    private static func number(_ digits: some Sequence<UInt8>) -> UInt64? {
        var number: UInt64 = 0
        for digit in digits {
            guard let value = Hexadecimal.value(digit) else { return nil }
            number = number << 4 | UInt64(value)
        }
        return number
    }
}
