import EventModel
import SansIO

/// The address of a resource of `eventbridgev2`: `arn:P:events:REGION:ACCOUNT:TYPE/NAME/ID`.
///
/// A resource that is deleted and created again has another ID, so nothing that names the old one reaches it.
package struct RetainedARN<Kind: RetainedKind>: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let region: String
    package let account: AccountID
    package let name: String
    package let id: String
    /// Stored, because the policy of a bus is asked for each page of events.
    package let description: String

    private static var idCharacters: [UInt8] { Array("abcdefghijklmnopqrstuvwxyz0123456789".utf8) }
    private static var idLength: Int { 25 }

    private static func isIDCharacter(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
    }

    package init(region: String, account: AccountID, name: String, id: String) {
        (self.region, self.account, self.name, self.id) = (region, account, name, id)
        description = Self.arn(region: region, account: account, name: name, id: id).description
    }

    /// The address of a new resource.
    package init(region: String, account: AccountID, name: String, using generator: inout some RandomNumberGenerator) {
        let characters: [UInt8] = Self.idCharacters
        let id: [UInt8] = (0..<Self.idLength).map { _ in
            characters[Int.random(in: characters.indices, using: &generator)]
        }
        self.init(region: region, account: account, name: name, id: String(decoding: id, as: UTF8.self))
    }

    package init?(_ arn: ARN) {
        guard arn.service == "events", arn.resource.utf8.starts(with: Kind.type.utf8), arn.hasPartitionOfRegion,
            arn.resource.utf8.allSatisfy({ $0 < 0x80 }), let account = AccountID(arn.account)
        else { return nil }
        let parts: [Substring] = arn.resource.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == Kind.type, !parts[1].isEmpty, parts[2].utf8.count == Self.idLength,
            parts[2].utf8.allSatisfy(Self.isIDCharacter)
        else { return nil }
        self.init(region: arn.region, account: account, name: String(parts[1]), id: String(parts[2]))
    }

    package init?(_ text: String) {
        guard let arn = ARN(text) else { return nil }
        self.init(arn)
    }

    package var arn: ARN { Self.arn(region: region, account: account, name: name, id: id) }

    private static func arn(region: String, account: AccountID, name: String, id: String) -> ARN {
        ARN(service: "events", region: region, account: "\(account)", resource: "\(Kind.type)/\(name)/\(id)")
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(description) }

    package static func < (left: Self, right: Self) -> Bool {
        (left.account, left.region, left.name, left.id) < (right.account, right.region, right.name, right.id)
    }
}

/// A type of resource of `eventbridgev2`.
package protocol RetainedKind: Sendable {
    /// What the resource part of its ARNs begins with.
    static var type: String { get }
}

package enum RetainedBusKind: RetainedKind {
    package static let type: String = "event-busv2"
}

package enum SubscriberKind: RetainedKind {
    package static let type: String = "subscriber"
}

package typealias RetainedBusARN = RetainedARN<RetainedBusKind>
package typealias SubscriberARN = RetainedARN<SubscriberKind>
