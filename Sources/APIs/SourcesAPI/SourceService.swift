import AWSWire
import Authorization
import EventModel
import Router
import ServiceHosting
import ServiceKit
import SigV4
import WebhookSources
import Webhooks

/// The operations on webhook sources. AWS has no such service; `busbar source` is its client.
package final class SourceService: APIService {
    package static let name: String = "sources"
    package static let targetPrefix: String = "BusbarSources"

    package static func outline(_ sources: SourceCatalog?) -> ServiceModel {
        var model = ServiceModel(name: name, protocols: [.json(version: "1.1", targetPrefix: targetPrefix)])
        model.customRoutes = [WebhookRoute.route(to: sources)]
        return model
    }

    private typealias Call = Request<ResourceKey, Void>

    private static let putEvents: DeclaredAction = DeclaredAction(
        "events:PutEvents",
        on: ["event-bus"],
        keys: ["events:source", "events:detail-type", "events:eventBusInvocation"]
    )

    private let router: EventRouter
    private let digest: any SigV4Digest
    private let sources: SourceCatalog

    package init(_ router: EventRouter, sources: SourceCatalog, digest: any SigV4Digest) {
        (self.router, self.sources, self.digest) = (router, sources, digest)
    }

    package var model: ServiceModel {
        let source = Resolver<ResourceKey>(["webhook-source"], field: "Name", length: 1...64, pattern: .name) {
            [sources] name, call throws(AWSError) in
            guard name != ".", name != ".." else { throw .validation("The name \(name) cannot be part of a URL.") }
            return Resolved(source: sources.table.key(name, of: call.caller.account, region: call.region))
        }
        let operation = { (name: String, audit: AuditRule) in
            AWSOperation<ResourceKey, Void>(name, action: "busbar:\(name)", on: source, audit: audit)
        }
        let operations = [
            operation("CreateSource", .change("Name Kind EventBusName Settings -Secret")).checking(Self.putEvents).run(
                create
            ),
            operation("UpdateSource", .change("Name EventBusName Settings ResetSettings")).checking(Self.putEvents).run(
                update
            ),
            operation("RotateSourceSecret", .change("Name OverlapSeconds -Secret")).checking(Self.putEvents).run(
                rotate
            ),
            operation("DeleteSource", .change("Name")).run(delete),
            operation("DescribeSource", .read).returning(describe),
            AWSOperation("ListSources", action: "busbar:ListSources", on: .account, audit: .read).returning(list),
        ]
        return Self.outline(sources).serving(operations, decider: router.decider)
    }

    private func create(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        let (key, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let kindName = input.string("Kind", required: true, oneOf: SourceDefinition.Kind.allCases.map(\.rawValue))
        let reference = input.string("EventBusName", length: 1...1_600, pattern: .ownBusNameOrARN)
        let settings = input.object("Settings") ?? [:]
        try input.finish()
        guard let kind = kindName.flatMap(SourceDefinition.Kind.init) else {
            throw .validation("Parameter Kind is not valid.")
        }
        let (definition, bus) = try define(kind, settings, bus: reference, request)
        let secret = try secret(for: definition, call)
        sources.create(key, definition, bus: bus, secret: secret, completion: reporting(key, secret, call, respond))
    }

    /// Changes only what the request names.
    private func update(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        let (key, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let reference = input.string("EventBusName", length: 1...1_600, pattern: .ownBusNameOrARN)
        let changes = input.object("Settings") ?? [:]
        let resets = input.strings("ResetSettings", element: 1...64) ?? []
        try input.finish()
        guard let source = sources.table[key] else { throw AWSError(ResourceError.notFound(key)) }
        let settings: JSONObject
        do { settings = try source.definition.settings(with: changes, resetting: resets) } catch {
            throw .validation(error.message)
        }
        let (definition, bus) = try define(source.definition.kind, settings, bus: reference ?? source.bus, request)
        sources.update(
            key,
            from: source,
            to: definition,
            bus: bus,
            digest: digest,
            completion: reporting(key, nil, call, respond)
        )
    }

    /// Validates settings and a bus, and checks that the caller may have a source with them.
    private func define(
        _ kind: SourceDefinition.Kind,
        _ settings: JSONObject,
        bus reference: String?,
        _ request: Call
    ) throws(AWSError) -> (SourceDefinition, bus: String) {
        let key = request.address
        guard let bus = BusAddress(reference: reference, region: key.region, account: key.account),
            bus == key.bus(named: bus.name)
        else { throw .validation("The bus must belong to the account and the region of the source.") }
        let definition: SourceDefinition
        do { definition = try SourceDefinition(kind, name: key.name, settings: settings) } catch {
            throw .validation(error.message)
        }
        try authorizeEvents(of: definition, to: bus, request)
        for source in definition.sources {
            guard let text = sources.grants.refusal(of: source, account: key.account, name: key.name) else { continue }
            throw AWSError(.accessDenied, "\(text). Ask the operator to add it.")
        }
        guard router.catalog.state.bus(bus) != nil else {
            throw AWSError(.resourceNotFound, "Event bus \(bus.name) does not exist.")
        }
        return (definition, bus.name)
    }

    private func rotate(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        let (key, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let overlap = Duration.seconds(input.integer("OverlapSeconds", range: 0...(7 * 86_400)) ?? 86_400)
        try input.finish()
        guard let source = sources.table[key] else { throw AWSError(ResourceError.notFound(key)) }
        try authorizeEvents(of: source.definition, to: key.bus(named: source.bus), request)
        let secret = try secret(for: source.definition, call)
        sources.rotate(
            key,
            of: source,
            to: secret,
            overlap: overlap,
            completion: reporting(key, secret, call, respond)
        )
    }

    private func delete(_ request: Call, respond: @escaping Respond) {
        sources.table.delete(request.address) { (result: Result<WebhookSource, AWSError>) in
            respond(result.map { _ in [:] })
        }
    }

    private func describe(_ request: Call) throws(AWSError) -> JSONObject {
        guard let output = sources.description(of: request.address, request.call) else {
            throw AWSError(ResourceError.notFound(request.address))
        }
        return output
    }

    private func list(_ request: Request<AccountID, Void>) throws(AWSError) -> JSONObject {
        let (account, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let page = try Page(&input)
        try input.finish()
        return page.output("Sources", sources.table.names(of: account, region: call.region)) {
            sources.description(of: sources.table.key($0, of: account, region: call.region), call)
        }
    }

    /// A secret is a way to put events, so whoever sets one must be allowed to put all events that the source can make.
    private func authorizeEvents(of definition: SourceDefinition, to bus: BusAddress, _ request: Call) throws(AWSError)
    {
        let (access, caller, action) = (request.access, request.call.caller.arn, Self.putEvents.name)
        let resource = router.resources.bus(bus).resource
        if definition.detailTypes == nil, !PolicyDecider.isRoot(caller),
            access.dependsOn(["events:detail-type"], for: action, on: resource)
        {
            let text = "The policies for \(caller) depend on events:detail-type, which the sender would choose."
            throw AWSError(.accessDenied, "\(text) Give the source a fixed DetailType, or use the account's root key.")
        }
        for source in definition.sources {
            for types in definition.detailTypes?.map({ [$0] }) ?? [[]] {
                let conditions: ConditionValues = [
                    ("events:eventBusInvocation", ["false"]), ("events:source", [source]),
                    ("events:detail-type", types),
                ]
                try access.require(action, on: resource, conditions: conditions)
            }
        }
    }

    /// The secret of the request, or else a new one.
    private func secret(for definition: SourceDefinition, _ call: APICall) throws(AWSError) -> String {
        var input = ConstraintChecker(call.input)
        input.secret("Secret", length: 0...1_024)
        try input.finish()
        let secret = call.input["Secret"]?.string ?? definition.secret(from: router.secureRandom(32))
        do { _ = try definition.key(of: secret, digest: digest) } catch { throw .validation(error.message) }
        return secret
    }

    /// Responds to a change. This is the only time that a generated secret is shown.
    private func reporting(_ key: ResourceKey, _ secret: String?, _ call: APICall, _ respond: @escaping Respond)
        -> SourceCatalog.Completion
    {
        { [sources] result in
            switch result {
            case .success(let source):
                var output = sources.outline(of: source, key, call)
                if let secret, call.input["Secret"]?.string == nil { output["Secret"] = .string(secret) }
                respond(.success(output))
            case .failure(.exists):
                respond(.failure(AWSError(.resourceAlreadyExists, "The source \(key.name) already exists.")))
            case .failure(.conflict):
                respond(
                    .failure(
                        AWSError(.concurrentModification, "Another call has changed the source \(key.name). Try again.")
                    )
                )
            case .failure(.unsuitableSecret(let fault)):
                respond(
                    .failure(
                        .validation("A secret in use does not suit these settings; rotate it first. \(fault.message)")
                    )
                )
            case .failure(.resource(let error)): respond(.failure(AWSError(error)))
            }
        }
    }
}

extension AWSErrorKind {
    fileprivate static let concurrentModification: AWSErrorKind = AWSErrorKind("ConcurrentModificationException")
}
