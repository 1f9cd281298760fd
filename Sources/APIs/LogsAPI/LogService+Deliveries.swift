import AWSWire
import Authorization
import EventModel
import Logs
import Router
import SansIO
import ServiceHosting
import ServiceKit

/// Delivery sources, delivery destinations and deliveries (spec: logs §5). A source is a bus, and a destination a log group.
extension LogService {
    private typealias Role = DeliveryPart.Role
    private typealias Source = (resource: String, logType: String, tags: TagList)
    private typealias Destination = (resource: String, format: String?, tags: TagList)
    private typealias Delivery = (source: String, destination: String, fields: [String]?, tags: TagList)
    private typealias Ends = (source: ResourceKey, destination: ResourceKey)

    private static let (tagAction, vendAction): (String, String) = (
        "logs:TagResource", "events:AllowVendedLogDeliveryForResource"
    )
    private static let endActions: (bus: DeclaredAction, group: DeclaredAction) = (
        DeclaredAction(vendAction, on: ["event-bus"]),
        DeclaredAction("logs:PutLogEvents", on: ["log-stream"], keys: CausedAction.sourceKeys)
    )
    private static let ignoredFormats: [IgnoredField] = ["fieldDelimiter", "s3DeliveryConfiguration"].map {
        IgnoredField($0, "log groups get records in JSON")
    }

    private var parts: ResourceTable<DeliveryPart> { logs.vended.table }

    var deliveryOperations: [DeclaredOperation] {
        let creations = [
            AWSOperation(
                "PutDeliverySource",
                on: part(.source),
                audit: .change("name resourceArn logType tags"),
                decode: Self.source
            )
            .tagging(as: Self.tagAction) { $0.fields.tags }
            .requiring(Self.vendAction, on: "event-bus") { [router] request throws(AWSError) in
                router.resources.bus(try Self.bus(request.fields.resource, request.call)).resource
            }
            .ignoring([IgnoredField("deliverySourceConfiguration", "buses have no such settings")])
            .run(putSource),
            AWSOperation(
                "PutDeliveryDestination",
                on: part(.destination),
                audit: .change("name outputFormat deliveryDestinationConfiguration tags"),
                decode: Self.destination
            )
            .tagging(as: Self.tagAction) { $0.fields.tags }
            .requiring("logs:PutLogEvents", on: "log-stream", needsAllow: false) { [logs] request throws(AWSError) in
                logs.access.resource(StreamAddress(try Self.group(arn: request.fields.resource, request.call), ""))
            }
            .checking(Self.endActions.bus) { [self] request throws(AWSError) in
                // The deliveries to a destination follow it to another group.
                for ends in deliveries(beside: request.address) where ends.destination == request.address {
                    try checkBus(of: ends.source, request.access)
                }
            }
            .run(putDestination),
            createDelivery,
            AWSOperation(
                "UpdateDeliveryConfiguration",
                on: part(.delivery, "id"),
                audit: .change("id recordFields"),
                decode: Self.recordFields
            )
            .checking(Self.endActions.bus, Self.endActions.group) { [self] request throws(AWSError) in
                if let ends = parts[request.address]?.ends(at: request.address) { try check(ends, request.access) }
            }
            .ignoring(Self.ignoredFormats)
            .run { [self] request, respond throws(AWSError) in
                let fields = try request.fields.map(Self.checked)
                edit(request.address, respond) { part throws(AWSError) in part.fields.put("recordFields", fields) }
            },
        ]
        return creations + destinationPolicyOperations + common(.source, "DeliverySource", "DeliverySources", "name")
            + common(.destination, "DeliveryDestination", "DeliveryDestinations", "name")
            + common(.delivery, "Delivery", "Deliveries", "id")
    }

    private func part(_ role: Role, _ field: String = "name") -> Resolver<ResourceKey> {
        Resolver([role.rawValue], field: field, length: 1...(role == .delivery ? 64 : 60), pattern: .deliveryName) {
            [logs] name, call in
            let key = role.key(name, beside: call.key(DeliveryPart.kind, ""))
            return logs.resolve(key)
        }
    }

    private static func field(_ noun: String) -> String { noun.prefix(1).lowercased() + noun.dropFirst() }

    private func output(_ part: DeliveryPart, _ key: ResourceKey) -> JSONObject {
        var output = part.fields
        output["arn"] = .string(key.logsARN)
        if !part.tags.isEmpty { output["tags"] = Self.tags.json(part.tags) }
        if part.fields["id"] != nil {
            // Version 5 of Terraform's provider fails without it.
            output["s3DeliveryConfiguration"] = .object(["suffixPath": "", "enableHiveCompatiblePath": .bool(false)])
        }
        if part.fields["logType"] != nil {
            let exists = part.bus.flatMap(BusAddress.init(arn:)).flatMap(router.catalog.state.bus) != nil
            output["status"] = exists ? "ACTIVE" : "INACTIVE"
            if !exists { output["statusReason"] = "RESOURCE_DELETED" }
        }
        return output
    }

    /// The operations that get, describe and delete.
    private func common(_ role: Role, _ noun: String, _ plural: String, _ field: String) -> [DeclaredOperation] {
        // The field of the request that selects parts, and the field of a part that it tests.
        let filter: (input: String, part: String) =
            switch role {
            case .source: ("resourceArns", "resourceArns")
            case .destination: ("names", "name")
            case .delivery: ("deliverySourceNames", "deliverySourceName")
            }
        return [
            AWSOperation("Get\(noun)", on: part(role, field), audit: .read).returning {
                [self] request throws(AWSError) in
                guard let part = parts[request.address] else { throw .missing(request.address) }
                return [Self.field(noun): .object(output(part, request.address))]
            },
            AWSOperation("Describe\(plural)", on: .account, audit: .read) { input throws(AWSError) in
                (wanted: input.strings(filter.input, length: 1...20), page: try Page(&input, Self.pages))
            }
            .returning { [self] request in
                let names = parts.names(of: request.address, region: request.call.region)
                return request.fields.page.output(Self.field(plural), names, prefix: "\(role.rawValue):") { name in
                    let key = request.call.key(DeliveryPart.kind, name)
                    guard let part = parts[key] else { return nil }
                    let values: [JSONValue] = part.fields[filter.part].map { $0.array ?? [$0] } ?? []
                    let isWanted: Bool = request.fields.wanted?.contains { values.contains(.string($0)) } ?? true
                    return isWanted ? output(part, key) : nil
                }
            },
            AWSOperation("Delete\(noun)", on: part(role, field), audit: .change(role == .delivery ? "id" : "name")).run(
                delete
            ),
        ]
    }

    private func delete(_ request: Request<ResourceKey, Void>, respond: @escaping Respond) {
        let key = request.address
        groups.change(of: key.account) { [parts] () throws(AWSError) in
            guard parts[key] != nil else { throw .missing(key) }
            for name in parts.names(of: key.account, region: key.region) where name.hasPrefix("delivery:") {
                let other = key.sibling(key.kind, name)
                guard let ends = parts[other]?.ends(at: other), key == ends.source || key == ends.destination else {
                    continue
                }
                throw .conflict("\(key.logsARN) is used by \(other.logsARN). Delete the delivery first.")
            }
            return [try translating { () throws(LogFault) in try parts.prepared(nil, at: key) }]
        } completion: {
            respond($0.map { nil })
        }
    }

    /// Changes a part, or creates it if `noun` says under which field the response shows it.
    private func edit(
        _ key: ResourceKey,
        as noun: String? = nil,
        usesReserve: Bool = false,
        _ respond: @escaping Respond,
        _ change: @escaping (inout DeliveryPart) throws(AWSError) -> Void
    ) {
        parts.put(key, usesReserve: usesReserve) { current throws(AWSError) in
            guard var part = current ?? noun.map({ _ in DeliveryPart(fields: [:]) }) else { throw .missing(key) }
            try change(&part)
            return part
        } completion: { [self] result in
            respond(result.map { part in noun.map { [$0: .object(output(part, key))] } ?? [:] })
        }
    }

    private static func name(of key: ResourceKey) -> JSONValue {
        .string(String(key.name.drop { $0 != ":" }.dropFirst()))
    }

    private static func source(_ input: inout ConstraintChecker) -> Source {
        (
            input.string("resourceArn", required: true, length: 1...1_600) ?? "",
            input.string("logType", required: true, oneOf: VendedLogs.logTypes) ?? "", tags.read(&input)
        )
    }

    private static func bus(_ text: String, _ call: APICall) throws(AWSError) -> BusAddress {
        guard let bus = BusAddress(arn: text), bus.account == call.caller.account, bus.region == call.region else {
            throw .validation("The resourceArn of a delivery source must be an event bus of this account and region.")
        }
        return bus
    }

    private func putSource(_ request: Request<ResourceKey, Source>, respond: @escaping Respond) throws(AWSError) {
        let (key, source, bus) = (request.address, request.fields, try Self.bus(request.fields.resource, request.call))
        guard router.catalog.state.bus(bus) != nil else {
            throw AWSError(.resourceNotFound, "Event bus \(bus.name) does not exist.")
        }
        edit(key, as: "deliverySource", respond) { part throws(AWSError) in
            guard part.bus ?? bus.arn == bus.arn else {
                throw .conflict("The resourceArn of a delivery source cannot be changed.")
            }
            part.fields = [
                "name": Self.name(of: key), "resourceArns": .array([.string(bus.arn)]), "service": "events",
                "logType": .string(source.logType),
            ]
            (part.bus, part.tags) = (bus.arn, part.tags.merging(source.tags.tags))
        }
    }

    private static func destination(_ input: inout ConstraintChecker) throws(AWSError) -> Destination {
        guard input.string("roleArn") == nil else {
            throw .validation("roleArn is only for destinations of X-Ray, which Busbar does not support.")
        }
        var resource: String?
        input.object("deliveryDestinationConfiguration", required: true) {
            resource = $0.string("destinationResourceArn", required: true, length: 1...1_600)
        }
        _ = input.string("deliveryDestinationType", oneOf: ["CWL"])
        return (resource ?? "", input.string("outputFormat", oneOf: ["json"]), tags.read(&input))
    }

    private static func group(arn text: String, _ call: APICall) throws(AWSError) -> ResourceKey {
        guard let key = ARN(text).flatMap({ ResourceKey(logGroup: $0) }), call.owns(key) else {
            throw .validation("Busbar delivers logs only to log groups of the same account and region, not to \(text).")
        }
        return key
    }

    private func putDestination(_ request: Request<ResourceKey, Destination>, respond: @escaping Respond)
        throws(AWSError)
    {
        let (key, given, group) = (
            request.address, request.fields, try Self.group(arn: request.fields.resource, request.call)
        )
        guard groups.table[group] != nil else { throw .missing(group) }
        edit(key, as: "deliveryDestination", respond) { part throws(AWSError) in
            part.fields = [
                "name": Self.name(of: key), "deliveryDestinationType": "CWL",
                "deliveryDestinationConfiguration": .object(["destinationResourceArn": .string(given.resource)]),
            ]
            part.fields.put("outputFormat", given.format)
            part.tags = part.tags.merging(given.tags.tags)
        }
    }

    private var destinationPolicyOperations: [DeclaredOperation] {
        let (destination, field) = (part(.destination, "deliveryDestinationName"), "deliveryDestinationPolicy")
        let output = { (text: String?) -> JSONObject in ["policy": .object(text.map { [field: .string($0)] } ?? [:])] }
        return [
            AWSOperation(
                "PutDeliveryDestinationPolicy",
                on: destination,
                audit: .change("deliveryDestinationName deliveryDestinationPolicy")
            ) {
                $0.string(field, required: true, length: 1...51_200) ?? ""
            }.run { [self] request, respond throws(AWSError) in
                let text = request.fields
                try check(policy: text, request.call)
                edit(request.address, { respond($0.map { _ in output(text) }) }) { part throws(AWSError) in
                    part.policy = text
                }
            },
            AWSOperation("GetDeliveryDestinationPolicy", on: destination, audit: .read).returning {
                [parts] request throws(AWSError) in
                guard let part = parts[request.address] else { throw .missing(request.address) }
                return output(part.policy)
            },
            AWSOperation("DeleteDeliveryDestinationPolicy", on: destination, audit: .change("deliveryDestinationName"))
                .run { [self] request, respond in
                    edit(request.address, usesReserve: true, respond) { part throws(AWSError) in part.policy = nil }
                },
        ]
    }

    private static func recordFields(_ input: inout ConstraintChecker) -> [String]? {
        input.strings("recordFields", length: 0...128, element: 1...64)
    }

    private static func checked(_ fields: [String]) throws(AWSError) -> JSONValue {
        if let unknown = fields.first(where: { !VendedLogs.recordFields.contains($0) }) {
            throw .validation(
                "The records of a bus have no field \(unknown). They have \(VendedLogs.recordFields.joined(separator: ", "))."
            )
        }
        return .array((fields.isEmpty ? VendedLogs.recordFields : fields).map(JSONValue.string))
    }

    private static func ends(_ request: Request<ResourceKey, Delivery>) throws(AWSError) -> Ends {
        guard let destination = ARN(request.fields.destination).flatMap({ ResourceKey(deliveryPart: $0) }),
            destination.name.hasPrefix(Role.destination.rawValue), request.call.owns(destination)
        else { throw .validation("deliveryDestinationArn must be a delivery destination of this account and region.") }
        return (Role.source.key(request.fields.source, beside: destination), destination)
    }

    private var createDelivery: DeclaredOperation {
        let new = Resolver<ResourceKey>(["delivery"]) { [logs] call in
            let id = String(call.requestID.filter { $0 != "-" }.suffix(16))
            return logs.resolve(newDelivery: Role.delivery.key(id, beside: call.key(DeliveryPart.kind, "")))
        }
        let audit = AuditRule.change("deliverySourceName deliveryDestinationArn recordFields tags")
        return AWSOperation("CreateDelivery", on: new, audit: audit) { input -> Delivery in
            (
                input.string("deliverySourceName", required: true, length: 1...60, pattern: .deliveryName) ?? "",
                input.string("deliveryDestinationArn", required: true, length: 1...1_600) ?? "",
                Self.recordFields(&input),
                Self.tags.read(&input)
            )
        }
        .tagging(as: Self.tagAction) { $0.fields.tags }
        .requiring("logs:CreateDelivery", on: "delivery-source") { [logs] request throws(AWSError) in
            logs.tagged(try Self.ends(request).source)
        }
        .requiring("logs:CreateDelivery", on: "delivery-destination") { [logs, parts] request throws(AWSError) in
            let key = try Self.ends(request).destination
            var resource = logs.tagged(key)
            resource.policy = parts[key]?.policy
            return resource
        }
        .checking(Self.endActions.bus, Self.endActions.group) { [self] request throws(AWSError) in
            try check(try Self.ends(request), request.access)
        }
        .ignoring(Self.ignoredFormats).run(connect)
    }

    /// Whoever connects a source or changes a delivery must not be denied its bus or its group.
    private func check(_ ends: Ends, _ access: CallAuthorizer) throws(AWSError) {
        try checkBus(of: ends.source, access)
        guard let group = parts[ends.destination]?.group else { return }
        let bus: BusAddress? = parts[ends.source]?.bus.flatMap(BusAddress.init(arn:))
        let stream: PolicyResource = logs.access.resource(
            StreamAddress(group, bus.map { "event-bus/\($0.name)" } ?? "")
        )
        try access.requireCausing(CausedAction(Self.endActions.group.name, on: stream, for: bus?.arn))
    }

    private func checkBus(of source: ResourceKey, _ access: CallAuthorizer) throws(AWSError) {
        guard let bus = parts[source]?.bus.flatMap(BusAddress.init(arn:)) else { return }
        try access.require(Self.vendAction, on: router.resources.bus(bus).resource, needsAllow: false)
    }

    /// The deliveries of a part's account and region.
    private func deliveries(beside key: ResourceKey) -> [Ends] {
        parts.names(of: key.account, region: key.region).map { key.sibling(key.kind, $0) }.compactMap {
            parts[$0]?.ends(at: $0)
        }
    }

    private func connect(_ request: Request<ResourceKey, Delivery>, respond: @escaping Respond) throws(AWSError) {
        let (key, given, ends) = (request.address, request.fields, try Self.ends(request))
        let fields = try Self.checked(given.fields ?? [])
        edit(key, as: "delivery", respond) { [parts, logs] part throws(AWSError) in
            guard let bus = parts[ends.source]?.bus.flatMap(BusAddress.init(arn:)) else { throw .missing(ends.source) }
            guard parts[ends.destination] != nil else { throw .missing(ends.destination) }
            let others = logs.vended.deliveries(of: bus).compactMap { parts[$0]?.ends(at: $0) }
            guard part.bus == nil, !others.contains(where: { $0 == ends }) else {
                throw .conflict("The specified delivery already exists.")
            }
            guard others.count < DeliveryPart.maximumPerBus else {
                let text = "An event bus can have at most \(DeliveryPart.maximumPerBus) deliveries."
                throw AWSError(AWSErrorKind("ServiceQuotaExceededException"), text)
            }
            part.fields = [
                "id": Self.name(of: key), "deliverySourceName": .string(given.source),
                "deliveryDestinationArn": .string(ends.destination.logsARN), "deliveryDestinationType": "CWL",
                "recordFields": fields,
            ]
            (part.bus, part.tags) = (bus.arn, given.tags.tags)
        }
    }
}

extension AWSError {
    fileprivate static func conflict(_ text: String) -> AWSError { AWSError(AWSErrorKind("ConflictException"), text) }
}
