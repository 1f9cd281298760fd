import EventModel

/// A value of the dimension `Resource` in the namespace `Busbar`.
public enum MetricResource: Sendable {
    case account
    case bus(String)
    case rule(String, bus: String)
    case retainedBus(String)
    case subscriber(String)
    case webhook(String)

    /// The webhook with an ARN; nil for any other target.
    public init?(webhook arn: String) {
        let path: [Substring] = ARN(arn)?.resource.split(separator: "/") ?? []
        guard path.count >= 2, path[0] == "api-destination" else { return nil }
        self = .webhook(String(path[1]))
    }

    var name: String {
        switch self {
        case .account: "account"
        case .bus(let name): "event-bus/\(name)"
        case .rule(let name, let bus): "rule/\(bus)/\(name)"
        case .retainedBus(let name): "event-busv2/\(name)"
        case .subscriber(let name): "subscriber/\(name)"
        case .webhook(let name): "api-destination/\(name)"
        }
    }

    /// The subject that has its figures.
    public func subject(of account: AccountID, in region: String) -> MetricSubject {
        MetricSubject(.resource, account: account, region: region, name: name)
    }
}
