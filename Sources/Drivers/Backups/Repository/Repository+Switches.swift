import SansIO

/// The name of a message of a planned switch. It lies beside the records of promotions, so that one listing shows both.
struct SwitchName: Equatable, Sendable {
    enum Step: UInt64, Sendable {
        /// Of the standby, which repeats it as a sign of life.
        case asked = 1
        /// Of the standby, which will not promote.
        case cancelled = 2
        /// Of the original, which has not stopped. The content is the reason.
        case refused = 3
        /// Of the original, which has stopped. The content is its last point.
        case ready = 4
        /// Of the original, before it looks for the standby's record. One of the next two follows.
        case withdrawing = 5
        /// It has found none, and serves again.
        case resumed = 6
        /// It has found one, and is superseded.
        case yielded = 7
    }

    /// That of the original.
    var incarnation: Incarnation
    /// Also the ID of the standby's incarnation.
    var id: UInt64
    var step: Step
    var time: Timestamp

    var text: String {
        IncarnationRecord.folder + ObjectName.text([incarnation.epoch, incarnation.id, id, step.rawValue, time.field])
    }
}

extension SwitchName {
    init?(_ name: String) {
        guard let fields: [UInt64] = ObjectName.fields(of: name, in: IncarnationRecord.folder, count: 5),
            let step: Step = Step(rawValue: fields[3]), let time: Timestamp = Timestamp(field: fields[4])
        else { return nil }
        self.init(incarnation: Incarnation(epoch: fields[0], id: fields[1]), id: fields[2], step: step, time: time)
    }
}

/// The names of all promotions and planned switches, in ascending order.
struct PromotionListing: Sendable {
    /// Also void ones.
    let records: [Incarnation]
    let messages: [SwitchName]

    init(_ bucket: any Bucket) throws(BucketFailure) {
        let names: [String] = try bucket.list(prefix: IncarnationRecord.folder).map(\.name)
        records = names.compactMap { ObjectName.fields(of: $0, in: IncarnationRecord.folder, count: 2) }
            .map { Incarnation(epoch: $0[0], id: $0[1]) }
        messages = names.compactMap { SwitchName($0) }
    }

    /// A record is void if its standby has written it after the original had resumed. Such a standby never serves.
    var incarnations: [Incarnation] { records.filter { !has(.resumed, of: $0.id) || has(.yielded, of: $0.id) } }

    func last(_ step: SwitchName.Step, of id: UInt64) -> SwitchName? {
        messages.last { $0.id == id && $0.step == step }
    }

    func has(_ step: SwitchName.Step, of id: UInt64) -> Bool { last(step, of: id) != nil }
}

/// Why the standby of a planned switch must not serve.
package enum SwitchFailure: Error, Equatable, CustomStringConvertible {
    case refused(String)
    /// It passes as soon as the original reaches the bucket.
    case undecided
    case withdrawn

    package var description: String {
        switch self {
        case .refused(let reason): "the serving cell refuses the switch: \(reason)"
        case .undecided: "the original has begun to withdraw the switch, and has not yet said whether it serves again"
        case .withdrawn: "the original has withdrawn the switch and serves again, so this copy is outdated"
        }
    }
}

extension Repository {
    func put(_ message: SwitchName, _ content: String = "") throws {
        _ = try write(Array(content.utf8), as: message.text)
    }

    func content(of message: SwitchName) throws -> String {
        try read(message.text) { String(decoding: $0, as: UTF8.self) }
    }

    /// The last step of every promotion, after its record is stored and before its store serves.
    ///
    /// The standby writes its record and then looks for `withdrawing`. The original writes that and then looks for the record. So at
    /// least one of them sees the other, without a conditional write, and then the original decides.
    ///
    /// - Throws: ``SwitchFailure`` if the promotion is that of a planned switch which the original has not left to it.
    package func confirm(_ incarnation: Incarnation) throws {
        var listing: PromotionListing = try PromotionListing(bucket)
        // Two leaders may decide differently. One that resumes looks for `yielded` afterwards, so this looks again too.
        if listing.has(.yielded, of: incarnation.id) { listing = try PromotionListing(bucket) }
        if listing.has(.resumed, of: incarnation.id) { throw SwitchFailure.withdrawn }
        if listing.has(.withdrawing, of: incarnation.id), !listing.has(.yielded, of: incarnation.id) {
            throw SwitchFailure.undecided
        }
    }

    /// The messages of switches that have ended before the cutoff. Those that decide about a record stay with it.
    ///
    /// `resumed` stays for good, because a standby that was interrupted may write its record at any later time.
    func expiredSwitches(before cutoff: Timestamp) throws -> [String] {
        let listing: PromotionListing = try PromotionListing(bucket)
        let recorded: Set<UInt64> = Set(listing.records.map(\.id))
        let recent: Set<UInt64> = Set(listing.messages.filter { $0.time >= cutoff }.map(\.id))
        return listing.messages.filter { message in
            message.step != .resumed && !recent.contains(message.id)
                && (message.step == .asked || !recorded.contains(message.id))
        }.map(\.text)
    }
}
