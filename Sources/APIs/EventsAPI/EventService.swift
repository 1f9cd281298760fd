import AWSWire
import Archiving
import Authorization
import HTTPTargets
import Partners
import Router
import SigV4

/// The `events` service: EventBridge's API of 2015-10-07 (spec: control §4).
public final class EventService: APIService {
    let router: EventRouter
    let archiveCatalog: ArchiveCatalog
    let replays: Replays
    let endpoints: Endpoints
    let partners: PartnerService
    var catalog: Catalog { router.catalog }
    var resources: ResourceResolver { router.resources }

    /// Creates the service in front of a router.
    package init(
        router: EventRouter,
        archives: ArchiveCatalog,
        replays: Replays,
        endpoints: Endpoints,
        partners: PartnerService
    ) {
        (self.router, archiveCatalog, self.replays) = (router, archives, replays)
        (self.endpoints, self.partners) = (endpoints, partners)
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model: ServiceModel = ServiceModel(
            name: "events",
            protocols: [.json(version: "1.1", targetPrefix: "AWSEvents")],
            signatureDialect: .json
        )
        model.customRoutes = [CloudEventCall.route]
        model.bodyParsers = ["PutEvents": { ParsedEntries($0) }]
        return model
    }

    /// The service as data.
    public var model: ServiceModel {
        let groups: [[DeclaredOperation]] = [
            busOperations, ruleOperations, targetOperations, permissionOperations, tagOperations, connectionOperations,
            destinationOperations, archiveOperations, replayOperations, eventSourceOperations, partnerOperations,
            eventOperations, [tailOperation],
        ]
        return Self.outline.serving(groups.flatMap { $0 }, decider: router.decider)
    }

    /// A bus of the caller's account, by its name in a field.
    func ownBus(_ field: String, required: Bool = false, pattern: TextPattern = .busName) -> Resolver<BusAddress> {
        Resolver(["event-bus"]) {
            $0.string(field, required: required, length: 1...256, pattern: pattern)
        } resolve: { [self] name, call in
            resources.bus(call.ownBus(name))
        }
    }

    /// A bus of any account, by its name or ARN in a field.
    func anyBus(_ field: String = "EventBusName") -> Resolver<BusAddress> {
        Resolver(["event-bus"]) {
            $0.string(field, length: 1...1_600, pattern: .busNameOrARN)
        } resolve: { [self] name, call throws(AWSError) in
            try bus(name, call)
        }
    }

    /// The bus that a request names, which may belong to another account.
    func bus(_ reference: String?, _ call: APICall) throws(AWSError) -> Resolved<BusAddress> {
        guard let address = BusAddress(reference: reference, region: call.region, account: call.caller.account) else {
            throw .validation(
                "Parameter \(reference ?? "") is not valid. Reason: Provided Arn is not in correct format."
            )
        }
        return resources.bus(address)
    }
}

extension APICall {
    /// A bus of the caller's account; the default bus unless named.
    func ownBus(_ name: String?) -> BusAddress {
        BusAddress(region: region, account: caller.account, name: name ?? BusAddress.defaultName)
    }
}
