import AWSWire
import Authorization
import EventModel
import Router

/// The service `eventbridgev2`: retained buses and their subscribers (spec: retained-buses).
package final class RetainedService: APIService {
    package static var outline: ServiceModel {
        var cbor: CBORProtocol = CBORProtocol()
        cbor.pathName = "AWSEventsV2"
        cbor.messageField = "Message"
        cbor.errors = AWSErrorKind.retainedForms
        // AWS takes only CBOR. The commands and the console send JSON.
        let json: WireProtocol = .json(version: "1.1", targetPrefix: "AWSEventsV2")
        return ServiceModel(name: "eventbridgev2", signingName: "events", protocols: [.cbor(cbor), json])
    }

    private let scope: RetainedScope

    package init(_ scope: RetainedScope) { self.scope = scope }

    package var model: ServiceModel {
        let groups: [[DeclaredOperation]] = [
            BusOperations(scope: scope).all, PolicyOperations(scope: scope).all, PublishOperations(scope: scope).all,
            SubscriberChanges(scope: scope).all, SubscriberReads(scope: scope).all, TagOperations(scope: scope).all,
            Self.sourceOperations,
        ]
        return Self.outline.serving(Array(groups.joined()), decider: scope.router.decider)
    }

    private static var sourceOperations: [DeclaredOperation] {
        let changes: [String] = [
            "CreateEventSource", "UpdateEventSource", "DeleteEventSource", "RotateWebhookCredentials",
        ]
        let refused: [(String, AuditRule)] = changes.map { ($0, .change("Name")) } + [("DescribeEventSource", .read)]
        let list: DeclaredOperation =
            AWSOperation("ListEventSources", on: .account, audit: .read).returning { _ in ["EventSources": .array([])] }
        return [list]
            + refused.map { name, audit in
                AWSOperation(name, on: .account, audit: audit).returning { _ throws(AWSError) in throw .noEventSources }
            }
    }
}
