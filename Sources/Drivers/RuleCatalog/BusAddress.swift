import EventModel
import SansIO

/// The address of an event bus. Every account has its own buses in every region.
public struct BusAddress: Hashable, Sendable {
    /// The region, as clients name it.
    public var region: String
    /// The account that owns the bus.
    public var account: AccountID
    /// The bus's name.
    public var name: String

    /// Leaves the region out, because few accounts have buses of the same name in several regions.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(account.number)
        TextKey(name).hash(into: &hasher)
    }

    /// Compares the bytes of the names, as the store does.
    public static func == (left: BusAddress, right: BusAddress) -> Bool {
        left.account == right.account && left.region == right.region && TextKey(left.name) == TextKey(right.name)
    }

    /// The name of the bus that every account has without creating it.
    public static let defaultName = "default"

    /// Creates an address.
    public init(region: String, account: AccountID, name: String) {
        self.region = region
        self.account = account
        self.name = name
    }

    /// Resolves a request's reference to a bus: nothing (the default bus), a name or an ARN.
    public init?(reference: String?, region: String, account: AccountID) {
        guard let reference, !reference.isEmpty else {
            self.init(region: region, account: account, name: Self.defaultName)
            return
        }
        if reference.utf8.starts(with: "arn:".utf8) {
            self.init(arn: reference)
        } else {
            self.init(region: region, account: account, name: reference)
        }
    }

    /// Reads a bus's ARN; nil for any other text.
    public init?(arn text: String) {
        guard let arn = ARN(text), arn.hasPartitionOfRegion, arn.service == "events",
            let account = AccountID(arn.account),
            arn.resource.utf8.starts(with: "event-bus/".utf8)
        else { return nil }
        let name: String = String(decoding: arn.resource.utf8.span.extracting(droppingFirst: "event-bus/".utf8.count))
        guard !name.isEmpty else { return nil }
        self.init(region: arn.region, account: account, name: name)
    }

    /// The bus's ARN.
    public var arn: String {
        String(
            joining: "arn:",
            ARN.partition(of: region),
            ":events:",
            region,
            ":",
            account.description,
            ":event-bus/",
            name
        )
    }

    /// The ARN of the partner event source with the name of this bus. It has no account (spec: control §3.1).
    package var eventSourceARN: String { "arn:\(ARN.partition(of: region)):events:\(region)::event-source/\(name)" }

    /// The ARN of a rule of this bus; rule ARNs of the default bus omit the bus (spec: control §3.1).
    public func ruleARN(_ rule: String) -> String {
        let isDefault: Bool = name == Self.defaultName
        return String(
            joining: "arn:",
            ARN.partition(of: region),
            ":events:",
            region,
            ":",
            account.description,
            ":rule/",
            isDefault ? "" : name,
            isDefault ? "" : "/",
            rule
        )
    }
}
