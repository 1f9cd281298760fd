import AccessPolicy
import AccessReview
import Backups
import Certificates
import EventModel
import RuleCatalog
import SansIO
import Scheduler
import StorePorts

/// The routes of one state by which events reach somebody outside their account, at once or through further resources.
struct EventFlows {
    private struct Flow {
        let account: AccountID
        let title: String
        let source: ARN?
        /// Nil for the endpoint or the broker that the row describes.
        let recipient: Recipient?
        let definition: JSONValue
    }

    private var flows: [Flow] = []

    init(in rows: RestoredRows) throws(StoreError) {
        for table in RouteTable.all {
            for key in rows.keys(under: table.prefix) {
                guard let address = RowAddress(key), let bytes = try rows.bytes(key, at: .latest),
                    let route = table.route(bytes, address.account), route.isOn
                else { continue }
                let recipients: [Recipient?] = route.isEndpoint ? [nil] : route.recipients
                add(table.noun, at: address, from: route.source, to: recipients, as: route.definition)
            }
        }
        for table in DestinationTable.all {
            for key in rows.keys(under: table.prefix) {
                guard let address = RowAddress(key), let row = try rows.object(key, at: .latest) else { continue }
                let all: [Recipient] = Recipient.all(in: row.values(at: table.paths(row)), of: address.account)
                add(table.noun, at: address, from: table.source(address), to: all, as: .null)
            }
        }
        for key in rows.keys(under: CatalogDelta.rulePrefix) {
            guard let address = RowAddress(key), let rule = try rows.object(key, at: .latest) else { continue }
            add(rule, at: address)
        }
    }

    private mutating func add(_ rule: JSONObject, at address: RowAddress) {
        guard rule["state"]?.string != Rule.State.disabled.rawValue else { return }
        let bus: String = address.name.split(separator: "/").dropLast().joined(separator: "/")
        let choice: JSONValue = rule.values(at: [["pattern"], ["schedule"], ["state"]])
        for case .object(let target) in rule["targets"]?.array ?? []
        where target[path: ["subscription", "isVoid"]] != true {
            add(
                "rule",
                at: address,
                from: address.arn("events", "event-bus/\(bus)"),
                to: LaterTargets.recipients(of: target, in: address.account),
                as: .array([choice, target["definition"] ?? .null])
            )
        }
    }

    private mutating func add(
        _ noun: String,
        at address: RowAddress,
        from source: ARN?,
        to recipients: [Recipient?],
        as definition: JSONValue
    ) {
        let title: String = address.title(noun)
        flows += recipients.map {
            Flow(account: address.account, title: title, source: source, recipient: $0, definition: definition)
        }
    }

    /// An entry for each such route. `shared` are the resources that other accounts may read.
    func access(shared: [ARN]) -> StoredAccess {
        var open: Set<TextKey> = []
        var next: [TextKey] = shared.map(Self.resource)
        next += flows.filter { $0.recipient?.isOutside != false }.compactMap(\.source).map(Self.resource)
        let feeding: [TextKey?: [Flow]] = Dictionary(grouping: flows) { $0.recipient.map { Self.resource($0.arn) } }
        while let resource = next.popLast() {
            guard open.insert(resource).inserted else { continue }
            next += (feeding[resource] ?? []).compactMap(\.source).map(Self.resource)
        }
        var access: StoredAccess = .init()
        for flow in flows {
            let holder: String
            switch flow.recipient {
            case nil: holder = "the outside endpoint"
            case let recipient? where recipient.isOutside: holder = recipient.arn.description
            case let recipient? where open.contains(Self.resource(recipient.arn)):
                holder = "\(recipient.arn), from which events leave the account,"
            default: continue
            }
            let item: String = "the traffic of \(flow.title) \(flow.definition.version)"
            access.add(AccessEntry(.share, holder: holder, item: item), of: flow.account)
        }
        return access
    }

    /// The same for all qualifiers of a function.
    private static func resource(_ arn: ARN) -> TextKey {
        let parts: [Substring] = arn.resource.split(separator: ":")
        let name: String = arn.service == "lambda" ? parts.prefix(2).joined(separator: ":") : arn.resource
        return TextKey("\(arn.service):\(arn.region):\(arn.account):\(name)")
    }
}

extension JSONValue {
    /// Tells a definition from other ones in a sentence, without showing what may be secret.
    var version: String { "(version \(Hexadecimal.text(Digest.sha256(bytes).prefix(8))))" }
}
