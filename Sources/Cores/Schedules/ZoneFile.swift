import EventModel
import SansIO

extension ZoneTransitions {
    /// Reads a file of the time-zone database: the format TZif, versions 1 to 4 (RFC 9636).
    ///
    /// The rule for the future is expanded into transitions until the end of 2199, the last year of schedules. A file that
    /// breaks the format gives nil, and so does one that counts leap seconds, because the clocks of computers do not.
    ///
    /// - Parameter bytes: the content of the file.
    public init?(zoneFile bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard var header = ZoneFileHeader(&reader) else { return nil }
        var rule: ZoneRule?
        var data = reader
        var timeSize = 4
        if header.hasSecondPart {
            // The first part is for readers that know only version 1.
            timeSize = 8
            guard reader.range(header.dataLength(timeSize: 4)) != nil, let second = ZoneFileHeader(&reader) else {
                return nil
            }
            header = second
            data = reader
            guard reader.range(header.dataLength(timeSize: 8)) != nil, let footer = Self.footer(&reader) else {
                return nil
            }
            if !footer.isEmpty {
                guard let parsed = ZoneRule(footer) else { return nil }
                rule = parsed
            }
        }
        guard header.leapSeconds == 0, var periods = ZonePeriods(&data, header, timeSize: timeSize) else { return nil }
        if let rule { periods.add(rule) }
        self.init(initialOffset: periods.initialOffset, transitions: periods.transitions)
    }

    /// The text between two line ends.
    private static func footer(_ reader: inout ByteReader) -> ArraySlice<UInt8>? {
        let newline = UInt8(ascii: "\n")
        guard reader.byte() == newline else { return nil }
        let rest = reader.bytes[reader.position...]
        return rest.firstIndex(of: newline).map { rest[..<$0] }
    }
}

/// The header of one of the two parts of a zone file.
private struct ZoneFileHeader {
    let hasSecondPart: Bool
    let leapSeconds: Int
    let times: Int
    let types: Int
    /// The bytes of the names and of the flags, which nobody needs here.
    private let otherBytes: Int

    init?(_ reader: inout ByteReader) {
        guard reader.integer(UInt32.self) == 0x545A_6966, let version = reader.byte(), reader.range(15) != nil else {
            return nil
        }
        guard version == 0 || version >= UInt8(ascii: "2") else { return nil }
        hasSecondPart = version != 0
        var counts: [Int] = []
        for _ in 0..<6 {
            guard let count = reader.integer(UInt32.self) else { return nil }
            counts.append(Int(count))
        }
        (leapSeconds, times, types) = (counts[2], counts[3], counts[4])
        otherBytes = counts[0] + counts[1] + counts[5]
    }

    func dataLength(timeSize: Int) -> Int {
        times * (timeSize + 1) + types * 6 + leapSeconds * (timeSize + 4) + otherBytes
    }
}

/// The offsets of a zone in the order of time, without changes that leave the offset as it is.
private struct ZonePeriods {
    private(set) var initialOffset: Int
    private(set) var transitions: [ZoneTransitions.Transition] = []
    /// The last transition of the file, including those that change nothing.
    private var lastSeconds: Int?

    init?(_ data: inout ByteReader, _ header: ZoneFileHeader, timeSize: Int) {
        guard let times = data.range(header.times * timeSize), let indexes = data.range(header.times),
            let types = data.range(header.types * 6)
        else { return nil }
        var offsets: [Int] = []
        for place in stride(from: types.lowerBound, to: types.upperBound, by: 6) {
            var type = ByteReader(data.bytes, place..<types.upperBound)
            guard let offset = type.integer(Int32.self), offset.magnitude <= ZoneTransitions.maximumOffset else {
                return nil
            }
            offsets.append(Int(offset))
        }
        guard let first = offsets.first else { return nil }
        initialOffset = first
        var reader = ByteReader(data.bytes, times)
        for index in indexes {
            let time = timeSize == 8 ? reader.integer(Int64.self) : reader.integer(Int32.self).map(Int64.init)
            let type = Int(data.bytes[index])
            guard let time = time.map(Int.init), type < offsets.count, lastSeconds.map({ $0 < time }) ?? true,
                time <= ZoneTransitions.possibleSeconds.upperBound
            else { return nil }
            lastSeconds = time
            if time < ZoneTransitions.possibleSeconds.lowerBound {
                // Some files begin with the Big Bang.
                initialOffset = offsets[type]
            } else {
                add(ZoneTransitions.Transition(seconds: time, offset: offsets[type]))
            }
        }
    }

    /// Adds what the rule says after the last transition of the file, or for all times if the file has none.
    mutating func add(_ rule: ZoneRule) {
        let lastYear = CronField.year.high
        guard let lastSeconds else {
            let future = rule.transitions(years: CronField.year.low...lastYear)
            initialOffset = future.first.map { rule.offset(before: $0) } ?? rule.standardOffset
            for transition in future { add(transition) }
            return
        }
        let firstYear = CivilTime(seconds: max(lastSeconds, ZoneTransitions.possibleSeconds.lowerBound)).year - 1
        guard firstYear <= lastYear else { return }
        for transition in rule.transitions(years: max(firstYear, CronField.year.low - 1)...lastYear)
        where transition.seconds > lastSeconds { add(transition) }
    }

    private mutating func add(_ transition: ZoneTransitions.Transition) {
        // Of two changes at the same time, the later one counts.
        if transitions.last?.seconds == transition.seconds { transitions.removeLast() }
        if transition.offset != transitions.last?.offset ?? initialOffset { transitions.append(transition) }
    }
}
