import EventModel
import RetainedModel
import Router
import StackCalls
import StackClient
import StackResources

/// Finds out what a tenant has meant by the name of a resource that does not exist.
struct ResourceSearch {
    enum Kind: String, CaseIterable {
        case subscription
        case source
        case destination = "MQTT destination"
        case webhook = "webhook (API destination)"
        case connection
        case archive
        case retainedBus = "retained bus"
        case classicBus = "classic bus"

        /// A command that shows a resource of this kind.
        fileprivate func command(for name: String) -> String {
            let aws: String = "aws --endpoint-url \"$AWS_ENDPOINT_URL\" events"
            return switch self {
            case .subscription: "busbar subscription show \(name)"
            case .source: "busbar source show \(name)"
            case .destination, .webhook: "busbar destination show \(name)"
            case .connection: "\(aws) describe-connection --name \(name)"
            case .archive: "\(aws) describe-archive --archive-name \(name)"
            case .retainedBus: "busbar bus show \(name)"
            case .classicBus: "busbar map --bus \(name)"
            }
        }
    }

    /// The names of the caller's resources of a kind.
    let names: (Kind) -> [String]

    /// Sentences that follow the error; none if nothing is like the name, or if something else is missing.
    func advice(on text: String, expecting expected: [Kind]) -> [String] {
        guard ARN(text) == nil else { return [] }
        let own: [String] = expected.flatMap(names)
        guard !own.contains(text) else { return [] }
        let others: [(kind: Kind, names: [String])] = Kind.allCases.filter { !expected.contains($0) }.map {
            ($0, names($0))
        }
        var lines: [String] = []
        if let kind = others.first(where: { $0.names.contains(text) })?.kind {
            lines.append("\(text) is the name of your \(kind.rawValue). See `\(kind.command(for: text))`.")
        }
        if let near = Suggestion.closest(to: text, among: own) { return lines + ["Did you mean \(near)?"] }
        guard lines.isEmpty, let near = Suggestion.closest(to: text, among: others.flatMap(\.names)),
            let kind = others.first(where: { $0.names.contains(near) })?.kind
        else { return lines }
        return ["Did you mean your \(kind.rawValue) \(near)? See `\(kind.command(for: near))`."]
    }
}

extension ResourceSearch {
    /// The start of the name of the bus that receives a subscription to a classic bus.
    static let inboxPrefix: String = SubscriptionInbox.prefix

    init(_ caller: any AWSCaller) {
        self.init { kind in
            // The search only adds to an error, so it leaves out what the caller may not list.
            func list(_ service: StackService, _ operation: String, _ items: String, _ field: String = "Name")
                -> [String]
            {
                do {
                    return try caller.list(service, operation, items: items).compactMap { $0.object?[field]?.string }
                } catch { return [] }
            }
            switch kind {
            case .source: return list(.sources, "ListSources", "Sources")
            case .destination: return list(.sources, "ListDestinations", "Destinations")
            case .webhook: return list(.events, "ListApiDestinations", "ApiDestinations")
            case .connection: return list(.events, "ListConnections", "Connections")
            case .archive: return list(.events, "ListArchives", "Archives", "ArchiveName")
            case .retainedBus: return list(.eventsV2, "ListEventBuses", "EventBuses")
            case .classicBus: return list(.events, "ListEventBuses", "EventBuses")
            case .subscription:
                let inboxes: [String] = list(.events, "ListEventBuses", "EventBuses").filter {
                    $0.hasPrefix(Self.inboxPrefix)
                }
                return list(.eventsV2, "ListSubscribers", "Subscribers", "SubscriberArn")
                    .compactMap { SubscriberARN($0)?.name }
                    + inboxes.map { String($0.trimmingPrefix(Self.inboxPrefix)) }
            }
        }
    }
}

extension TenantOptions {
    /// Runs calls on a named resource. If that does not exist, their error gets the advice of a search.
    func naming<Value>(_ name: String, as kinds: [ResourceSearch.Kind], authority: String?, _ calls: () throws -> Value)
        throws -> Value
    {
        do { return try calls() } catch var failure as SignedCalls.Failure where failure.isMissing {
            let search: ResourceSearch = ResourceSearch(try connect(authority: authority, patience: .zero).caller)
            failure.advice += search.advice(on: name, expecting: kinds)
            throw failure
        }
    }
}
