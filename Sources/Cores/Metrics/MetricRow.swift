import SansIO

/// The figures of up to 64 subjects in one hour, as a row. Each minute is a block behind the ones before.
public struct MetricRow: Sendable {
    /// How many subjects have a row in common.
    public static let subjects = 64
    private static let version: UInt8 = 1

    /// The bytes of the row.
    public private(set) var bytes: [UInt8]

    /// Continues a row, or begins one. Nil if a later version has written it.
    public init?(_ bytes: [UInt8]?) {
        guard let bytes, !bytes.isEmpty else {
            self.bytes = [Self.version]
            return
        }
        guard bytes[0] == Self.version else { return nil }
        self.bytes = bytes
    }

    /// Adds a minute.
    ///
    /// - Parameters:
    ///   - minute: the minute of the hour.
    ///   - writer: the number of the process.
    ///   - figures: the subjects that have values, by their place among those of the row.
    public mutating func append(minute: Int, writer: UInt32, _ figures: [(place: Int, values: [Metric: MetricValue])]) {
        var block: [UInt8] = []
        for (place, values) in figures {
            var entry: [UInt8] = []
            for (metric, value) in values.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
                entry.append(metric.rawValue)
                value.write(to: &entry)
            }
            block.append(UInt8(truncatingIfNeeded: place))
            block.append(compact: UInt64(entry.count))
            block += entry
        }
        bytes.append(UInt8(truncatingIfNeeded: minute))
        bytes.appendInteger(writer)
        bytes.append(compact: UInt64(block.count))
        bytes += block
    }

    /// Reads the values of a metric.
    ///
    /// - Parameters:
    ///   - metric: the metric.
    ///   - place: the place of the subject among those of the row.
    ///   - visit: receives each minute of the hour that has values, and who wrote it.
    public func read(_ metric: Metric, of place: Int, _ visit: (_ minute: Int, _ writer: UInt32, MetricValue) -> Void) {
        var reader = ByteReader(bytes)
        _ = reader.byte()
        while let minute = reader.byte(), let writer = reader.integer(UInt32.self),
            let block = reader.compact().flatMap({ reader.range(Int(clamping: $0)) })
        {
            var entries = ByteReader(bytes, block)
            while let found = entries.byte(),
                let range = entries.compact().flatMap({ entries.range(Int(clamping: $0)) })
            {
                guard Int(found) == place else { continue }
                var entry = ByteReader(bytes, range)
                while let number = entry.byte(), let value = MetricValue(&entry) {
                    if number == metric.rawValue { visit(Int(minute), writer, value) }
                }
            }
        }
    }
}

/// The form of values in rows.
extension MetricValue {
    private enum Form: UInt8 {
        /// Things that happened: their number.
        case times = 0
        /// A single value.
        case single = 1
        /// Number, sum, extremes, and the histogram.
        case many = 2
    }

    fileprivate func write(to bytes: inout [UInt8]) {
        if histogram.ranges.isEmpty {
            bytes.append(Form.times.rawValue)
            return bytes.append(compact: count)
        }
        if count == 1 {
            bytes.append(Form.single.rawValue)
            return bytes.append(compact: sum)
        }
        bytes.append(Form.many.rawValue)
        for number in [count, sum, minimum, maximum, UInt64(histogram.ranges.count)] { bytes.append(compact: number) }
        var last: UInt16 = 0
        for range in histogram.ranges {
            bytes.append(compact: UInt64(range.number - last))
            bytes.append(compact: range.count)
            last = range.number
        }
    }

    fileprivate init?(_ reader: inout ByteReader) {
        self.init()
        guard let form = reader.byte().flatMap(Form.init), let first = reader.compact() else { return nil }
        switch form {
        case .times: add(times: first)
        case .single: add(first)
        case .many:
            guard let sum = reader.compact(), let minimum = reader.compact(), let maximum = reader.compact(),
                let ranges = reader.compact()
            else { return nil }
            (count, self.sum, self.minimum, self.maximum) = (first, sum, minimum, maximum)
            var number: UInt64 = 0
            for _ in 0..<min(ranges, 1 << 9) {
                guard let step = reader.compact(), let count = reader.compact() else { return nil }
                number += step
                histogram.add(range: UInt16(clamping: number), count: count)
            }
        }
    }
}

/// Numbers with seven bits in each byte, so that small ones take one byte, and texts with their lengths.
extension [UInt8] {
    mutating func append(compact value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }

    mutating func append(text: String) {
        append(compact: UInt64(text.utf8.count))
        append(contentsOf: text.utf8)
    }
}

extension ByteReader {
    mutating func compact() -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 64, by: 7) {
            guard let byte = byte() else { return nil }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }

    mutating func text() -> String? {
        guard let range = compact().flatMap({ range(Int(clamping: $0)) }) else { return nil }
        return String(validating: bytes[range], as: UTF8.self)
    }
}
