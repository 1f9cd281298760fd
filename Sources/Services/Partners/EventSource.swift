import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The state of a source, as the API shows it (spec: control §4.11).
package enum SourceState: Equatable, Sendable {
    case pending(expires: Timestamp)
    case active
    case deleted

    /// How long a source can be pending.
    static let lifetime: Duration = .seconds(14 * 86_400)

    package var name: String {
        switch self {
        case .pending: "PENDING"
        case .active: "ACTIVE"
        case .deleted: "DELETED"
        }
    }
}

/// A source as the API shows it to either side.
package struct SourceDescription: Equatable {
    package let customer: AccountID
    package let created: Timestamp
    package let state: SourceState
}

/// The customer's record of a source. The state also depends on whether the bus exists, so that no operation has to change the
/// record and the bus atomically.
struct EventSource: Equatable {
    var partner: AccountID
    /// See ``Offer/generation``.
    var generation: Int
    var created: Timestamp
    /// When the source ends unless it is active. For a withdrawn source, the time of the withdrawal.
    var expires: Timestamp
    /// Whether the customer wants events while the bus exists.
    var isEnabled: Bool = false
    var isWithdrawn: Bool = false

    /// Nil if the source has ended. Its record stays for a while, so that a delayed offer cannot bring it back.
    func state(hasBus: Bool, now: Timestamp) -> SourceState? {
        if isWithdrawn { return hasBus ? .deleted : nil }
        if isEnabled, hasBus { return .active }
        return now < expires ? .pending(expires: expires) : nil
    }
}

extension EventSource: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("event-source")
    static let restoration: Restoration = .staysLatestIfPresent
    static let pluralName: String = "event sources"

    init?(_ object: JSONObject) {
        guard let partner = object.account("partner"), let generation = object.natural("generation"),
            let created = object.time("created"), let expires = object.time("expires"),
            let enabled = object["enabled"]?.bool, let withdrawn = object["withdrawn"]?.bool
        else { return nil }
        self.init(partner: partner, generation: generation, created: created, expires: expires)
        (isEnabled, isWithdrawn) = (enabled, withdrawn)
    }

    var object: JSONObject {
        [
            "partner": .string(partner.description), "generation": .integer(generation),
            "created": .integer(created.milliseconds), "expires": .integer(expires.milliseconds),
            "enabled": .bool(isEnabled), "withdrawn": .bool(isWithdrawn),
        ]
    }
}

extension ResourceKey {
    /// The bus of the same name and region in the customer's account.
    func bus(of customer: AccountID) -> BusAddress { BusAddress(region: region, account: customer, name: name) }
}
