import SansIO

/// A schedule's entry in the store: how far the schedule has come, and the schedule as JSON.
struct ScheduleRow: Sendable, Equatable {
    let schedule: Schedule
    /// The schedule as JSON, which an occurrence does not change.
    private let body: [UInt8]
    var progress: ScheduleProgress
    /// The request that created or last changed the schedule; nil if it had no token.
    var token: RequestToken?
    private static let version: UInt8 = 1
    /// How many bytes the schedule counts for.
    var size: Int { body.count }

    init(_ schedule: Schedule, progress: ScheduleProgress, token: RequestToken?) {
        self.schedule = schedule
        body = schedule.encoded
        self.progress = progress
        self.token = token
    }

    init?(_ value: [UInt8]) {
        var reader = ByteReader(value)
        guard reader.byte() == Self.version, let progress = ScheduleProgress(&reader),
            let hasToken = reader.byte()
        else { return nil }
        if hasToken == 1 {
            guard let token = RequestToken(&reader) else { return nil }
            self.token = token
        }
        body = Array(value[reader.position...])
        guard let schedule = Schedule(encoded: body) else { return nil }
        self.schedule = schedule
        self.progress = progress
    }

    /// The entry's value.
    var value: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(body.count + 80 + 16 * progress.happened.stretches.count)
        bytes.append(Self.version)
        progress.write(to: &bytes)
        bytes.append(token == nil ? 0 : 1)
        token?.write(to: &bytes)
        bytes += body
        return bytes
    }
}

extension ScheduleProgress {
    fileprivate init?(_ reader: inout ByteReader) {
        guard let due = reader.integer(Int64.self), let after = reader.integer(Int64.self),
            let offset = reader.integer(Int32.self), let anchor = reader.integer(Int64.self), let count = reader.byte()
        else { return nil }
        self.init(
            after: Timestamp(milliseconds: after),
            offset: Int(offset),
            anchor: Timestamp(milliseconds: anchor)
        )
        self.due = due == .min ? nil : Timestamp(milliseconds: due)
        for _ in 0..<count {
            guard let first = reader.integer(Int64.self), let last = reader.integer(Int64.self) else { return nil }
            happened.stretches.append(HappenedTimes.Stretch(first: first, last: last))
        }
    }

    fileprivate func write(to bytes: inout [UInt8]) {
        bytes.appendInteger(due?.milliseconds ?? .min)
        bytes.appendInteger(after.milliseconds)
        bytes.appendInteger(Int32(offset))
        bytes.appendInteger(anchor.milliseconds)
        bytes.append(UInt8(happened.stretches.count))
        for stretch in happened.stretches {
            bytes.appendInteger(stretch.first)
            bytes.appendInteger(stretch.last)
        }
    }
}

/// A request with a client token, as hashes of the token and of what was asked for.
struct RequestToken: Sendable, Equatable {
    private let token: UInt64
    private let content: UInt64
    private let time: Timestamp
    /// A repeated request gets the earlier answer for this long (spec: control §5.2).
    private static let lifetime = Duration.seconds(8 * 3_600)

    init(_ token: String, content: [UInt8], time: Timestamp) {
        var hash = StableHash()
        hash.add(token.utf8)
        self.token = hash.value
        hash = StableHash()
        hash.add(content)
        self.content = hash.value
        self.time = time
    }

    /// Whether `other` is the same request, sent again in time.
    func isRepeated(by other: RequestToken?) -> Bool {
        guard let other else { return false }
        return token == other.token && content == other.content && other.time - time < Self.lifetime
    }

    init?(_ reader: inout ByteReader) {
        guard let token = reader.integer(UInt64.self), let content = reader.integer(UInt64.self),
            let time = reader.integer(Int64.self)
        else { return nil }
        self.token = token
        self.content = content
        self.time = Timestamp(milliseconds: time)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.appendInteger(token)
        bytes.appendInteger(content)
        bytes.appendInteger(time.milliseconds)
    }
}

/// What the index by due times tells about a schedule, so that few schedules have to be read when clocks or zones change.
struct DueMark: Equatable {
    /// See ``ScheduleProgress``.
    var after: Timestamp
    /// Whether the times depend on the rules of a time zone.
    var hasZone: Bool
    /// See ``ScheduleRow/size``.
    var size: Int

    init(_ row: ScheduleRow) {
        size = row.size
        after = row.progress.after
        hasZone = row.schedule.zone != "UTC" && !row.schedule.expression.utf8.starts(with: "rate".utf8)
    }

    init?(_ value: [UInt8]) {
        var reader = ByteReader(value)
        guard let hasZone = reader.byte(), let after = reader.integer(Int64.self) else { return nil }
        self.after = Timestamp(milliseconds: after)
        self.hasZone = hasZone == 1
        size = reader.integer(UInt32.self).map(Int.init) ?? 0
    }

    var value: [UInt8] {
        var bytes: [UInt8] = [hasZone ? 1 : 0]
        bytes.appendInteger(after.milliseconds)
        bytes.appendInteger(UInt32(clamping: size))
        return bytes
    }
}
