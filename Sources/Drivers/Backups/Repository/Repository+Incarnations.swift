import SansIO

/// What a promotion leaves in the bucket.
package struct IncarnationRecord: Equatable, Sendable {
    package var incarnation: Incarnation
    /// The state of the parent from which it has begun.
    package var branch: RecoveryPoint
    /// When it was promoted.
    package var time: Timestamp
    /// The signed succession, encoded.
    package var succession: [UInt8]

    package init(incarnation: Incarnation, branch: RecoveryPoint, time: Timestamp, succession: [UInt8]) {
        (self.incarnation, self.branch, self.time, self.succession) = (incarnation, branch, time, succession)
    }
}

extension IncarnationRecord {
    static let folder: String = "incarnations/"

    static func name(_ incarnation: Incarnation) -> String {
        folder + ObjectName.text([incarnation.epoch, incarnation.id])
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        let parent = branch.incarnation
        for field in [time.field, parent.epoch, parent.id, branch.stream, branch.index, branch.time.field] {
            bytes.appendInteger(field)
        }
        return bytes + succession
    }

    init?(_ bytes: [UInt8], of incarnation: Incarnation) {
        var reader = ByteReader(bytes)
        let fields = (0..<6).compactMap { _ in reader.integer(UInt64.self) }
        guard fields.count == 6, let time = Timestamp(field: fields[0]), let reached = Timestamp(field: fields[5])
        else { return nil }
        let parent = Incarnation(epoch: fields[1], id: fields[2])
        guard parent < incarnation else { return nil }
        let branch = RecoveryPoint(incarnation: parent, stream: fields[3], index: fields[4], time: reached)
        self.init(incarnation: incarnation, branch: branch, time: time, succession: Array(bytes[reader.position...]))
    }
}

extension Repository {
    package func put(_ record: IncarnationRecord) throws {
        guard record.branch.incarnation < record.incarnation else {
            throw RepositoryFailure("an incarnation must be higher than its parent")
        }
        _ = try write(record.encoded, as: IncarnationRecord.name(record.incarnation))
    }

    /// The authentic records of higher incarnations, the highest last. If there are none, it costs one listing.
    package func incarnations(above own: Incarnation) throws -> [IncarnationRecord] {
        try incarnations(above: own, in: try PromotionListing(bucket))
    }

    func incarnations(above own: Incarnation, in listing: PromotionListing) throws -> [IncarnationRecord] {
        var found: [IncarnationRecord] = []
        var unreadable: RepositoryDamage?
        for incarnation in listing.incarnations where incarnation > own {
            switch try Self.attempt({ try record(of: incarnation) }) {
            case .success(let record): found.append(record)
            case .failure(let damage): if [.archived, .unknownKey].contains(damage.fault) { unreadable = damage }
            }
        }
        // Such a record may well be authentic.
        if found.isEmpty, let unreadable { throw unreadable }
        return found
    }

    /// The highest incarnation that has left a trace, even if its record is damaged. A promotion takes a higher epoch.
    package func highestIncarnation() throws -> Incarnation { try allIncarnations().last ?? Incarnation.first }

    /// In ascending order. The key of an incarnation proves it when its record is missing.
    func allIncarnations() throws -> [Incarnation] {
        let writers = try Self.keyNames(in: bucket).filter { $0.store == sealer.store }.map(\.incarnation)
        return Set(try PromotionListing(bucket).incarnations + writers + [Incarnation.first]).sorted()
    }

    func record(of incarnation: Incarnation) throws -> IncarnationRecord {
        try read(IncarnationRecord.name(incarnation)) { IncarnationRecord($0, of: incarnation) }
    }
}
