import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The part of a stack's record that stays in memory. Its body is a row of its own, so that renewing the lease writes little.
package struct StackRecord: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("stack")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "stacks"

    package static let perRegion: Int = 1_000
    package static let maximumBodyBytes: Int = 2 << 20
    package static let maximumSummaryBytes: Int = 64 << 10
    package static let maximumLeaseSeconds: Int = 300
    /// How far all bodies of an account together may grow while it is over its quota. It is enough for the largest one.
    static let maximumOverdraftBytes: Int = 1 << 20
    private static let assuredGrowth: Int = 16 << 10
    static let bodyPrefix: String = Catalog.bulkPrefix + "stack/"
    /// Bounds the numbers of a row that another cell has sent, so that sums of them cannot overflow.
    private static let largestNumber: Int = 1 << 60

    package internal(set) var version: Int = 0
    /// The version that the last write has replaced. With ``token``, it identifies a repetition of that write.
    var formerVersion: Int = 0
    /// That of the last write, also after its lease has ended.
    var token: String = ""
    package internal(set) var holder: String = ""
    /// By the steady clock.
    var leaseEnd: Timestamp = .zero
    package internal(set) var summary: String = ""
    var bodyBytes: Int = 0
    /// The size that the body may reach while the account is over its quota of storage.
    var assuredBytes: Int = 0
    /// When the summary or the body was last written, by the wall clock.
    package internal(set) var updatedAt: Timestamp = .zero

    package var object: JSONObject {
        var object: JSONObject = [:]
        object["version"] = .integer(version)
        object["formerVersion"] = .integer(formerVersion)
        object["token"] = .string(token)
        object["holder"] = .string(holder)
        object["leaseEnd"] = .integer(leaseEnd.milliseconds)
        object["summary"] = .string(summary)
        object["bodyBytes"] = .integer(bodyBytes)
        object["assuredBytes"] = .integer(assuredBytes)
        object["updatedAt"] = .integer(updatedAt.milliseconds)
        return object
    }

    /// How far the body has grown while the account was over its quota of storage.
    var overdraftBytes: Int { max(0, bodyBytes - (4 * max(0, assuredBytes - Self.assuredGrowth) + 4) / 5) }

    /// The size that a body may reach from this one, while the account is over its quota of storage.
    static func assuredBytes(after size: Int) -> Int { size + size / 4 + assuredGrowth }

    /// How long the lease lasts from a steady time, rounded up; nil if it has ended.
    package func leaseSeconds(at now: Timestamp) -> Int? {
        leaseEnd > now ? Int((leaseEnd.milliseconds - now.milliseconds + 999) / 1_000) : nil
    }

    static func bodyKey(of key: ResourceKey) -> String { "\(bodyPrefix)\(key.region)/\(key.account)/\(key.name)" }
}

extension StackRecord {
    package init?(_ object: JSONObject) {
        func number(_ field: String, upTo limit: Int = StackRecord.largestNumber) -> Int? {
            object[field]?.integer.flatMap { (0...limit).contains($0) ? $0 : nil }
        }
        guard let version = number("version"), let formerVersion = number("formerVersion"), formerVersion < version,
            let token = object["token"]?.string, let holder = object["holder"]?.string,
            let leaseEnd = number("leaseEnd"), let summary = object["summary"]?.string,
            let bodyBytes = number("bodyBytes", upTo: Self.maximumBodyBytes),
            let assuredBytes = number("assuredBytes"), let updatedAt = number("updatedAt")
        else { return nil }
        self.init(
            version: version,
            formerVersion: formerVersion,
            token: token,
            holder: holder,
            leaseEnd: Timestamp(milliseconds: Int64(leaseEnd)),
            summary: summary,
            bodyBytes: bodyBytes,
            assuredBytes: assuredBytes,
            updatedAt: Timestamp(milliseconds: Int64(updatedAt))
        )
    }
}

extension StoredTable {
    package static let ofStackRecords: [StoredTable] = [
        StoredTable(StackRecord.self), StoredTable(StackRecord.bodyPrefix, StackRecord.restoration),
    ]
}
