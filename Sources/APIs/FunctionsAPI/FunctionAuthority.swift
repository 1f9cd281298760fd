import AWSWire
import Authorization
import EventModel
import Functions
import KeyManagement
import Mappings
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts

/// Checks callers who put the stored role of a function to use without passing it.
final class FunctionAuthority {
    static let principal: String = ServicePrincipal.lambda
    static let receive: DeclaredAction = DeclaredAction("sqs:ReceiveMessage", on: ["queue"])
    static let delete: DeclaredAction = DeclaredAction("sqs:DeleteMessage", on: ["queue"])
    static let invoke: DeclaredAction = DeclaredAction("lambda:InvokeFunction", on: ["function"])

    private typealias Feed = (queue: QueueKey, function: FunctionReference)

    private let router: EventRouter
    private let table: ResourceTable<Mapping>
    /// The mappings by function, because each poll of a worker needs them. A change of a mapping drops its account's entry.
    private var feeds: [AccountID: [FunctionAddress: [Feed]]] = [:]

    init(_ router: EventRouter, mappings: ResourceTable<Mapping>) {
        (self.router, table) = (router, mappings)
        table.onChange = { [weak self, earlier = table.onChange] key in
            self?.feeds[key.account] = nil
            earlier(key)
        }
    }

    /// For a caller who creates or changes a mapping.
    func check(_ mapping: Mapping, _ access: CallAuthorizer) throws(AWSError) {
        guard let function = Self.function(of: mapping) else { return }
        try requireUse(ofRoleOf: function, access) { () throws(AWSError) in
            try requireReading(mapping.queue, access)
            let isNew: Bool =
                hasPlaceholder(function) && !feeds(of: function.function).contains { $0.queue == mapping.queue }
            for action in isNew ? [Self.receive, Self.delete] : [Self.delete] {
                let caused: CausedAction = CausedAction(action.name, on: resource(mapping.queue), for: nil)
                try access.requireCausing(caused, isNewForPlaceholder: isNew)
            }
            let target: PolicyResource = router.resources.function(function).resource
            try access.requireCausing(CausedAction(Self.invoke.name, on: target, for: nil))
        }
    }

    /// For a caller who changes what runs with the role of a version.
    func checkChange(of version: FunctionReference, _ access: CallAuthorizer) throws(AWSError) {
        let function = version.function
        try checkSending(to: destinations(reachedBy: version), by: version, access)
        // A placeholder role gets no session, so only mappings and destinations use it.
        guard let role = role(of: version), router.decider.role(role) != nil || !feeds(of: function).isEmpty
        else { return }
        try requireUse(ofRoleOf: version, access) { () throws(AWSError) in try checkReader(of: function, access) }
    }

    /// For a caller who makes the role of a version send to these ARNs, or decides what it sends.
    func checkSending(to destinations: [String], by version: FunctionReference, _ access: CallAuthorizer)
        throws(AWSError)
    {
        guard !destinations.isEmpty else { return }
        let function: FunctionAddress = version.function
        try requireUse(ofRoleOf: version, access) { () throws(AWSError) in
            for text in destinations {
                // The operation refuses any other destination.
                guard let kind = ARN(text).flatMap({ DestinationKind($0) }) else { continue }
                let found: PolicyResource = router.resources.resource(
                    named: text,
                    caller: function.account,
                    region: function.region
                )
                let resource: PolicyResource = router.context.isRemote(found.account) ? found.inRemoteCell : found
                var caused: CausedAction = CausedAction(kind.action.name, on: resource, for: function.arn)
                if kind == .bus {
                    let types: [String] = [true, false].map(ResultEvent.detailType)
                    caused.events = [CausedEvents(sources: [ResultEvent.source], detailTypes: types, isFromRule: false)]
                }
                let isNew: Bool = hasPlaceholder(version) && !self.destinations(reachedBy: version).contains(text)
                try access.requireCausing(caused.usingKey(to: .send, in: router.keys), isNewForPlaceholder: isNew)
            }
        }
    }

    /// For a caller who chooses where results go. They contain the events, so it must not be denied their keys, whatever roles it may pass.
    func checkDecrypting(for destinations: [String], of function: FunctionAddress, _ access: CallAuthorizer)
        throws(AWSError)
    {
        guard !destinations.isEmpty else { return }
        try requireDecrypting(router.sourceKeys(reaching: function), access)
    }

    /// Runs the handler of such a caller once the same holds for the schedules, which must be read from the store.
    func afterCheckingSchedules(
        for destinations: [String],
        of function: FunctionAddress,
        _ access: CallAuthorizer,
        _ respond: @escaping Respond,
        run: @escaping () throws(AWSError) -> Void
    ) throws(AWSError) {
        guard !destinations.isEmpty else { return try run() }
        router.scheduleKeys(reaching: function) { [self] result in
            do throws(AWSError) {
                switch result {
                case .success(let keys): try requireDecrypting(keys, access)
                case .failure(let error):
                    throw AWSError(.serviceUnavailable, "The schedules cannot be read: \(error.reason).")
                }
                try run()
            } catch {
                respond(.failure(error))
            }
        }
    }

    private func requireDecrypting(_ keys: [SourceKey], _ access: CallAuthorizer) throws(AWSError) {
        for key in keys {
            let use: CausedAction.KeyUse = CausedAction.KeyUse(
                to: .receive,
                key: key.arn,
                for: key.scope,
                in: router.keys
            )
            try access.requireCausing(keyUse: use)
        }
    }

    /// The dead-letter queue of a version, and the destinations of all qualifiers, since an alias may lead to it.
    private func destinations(reachedBy version: FunctionReference) -> [String] {
        let state: CatalogState = router.catalog.state
        var arns: [String?] = [state.version(version)?.version.deadLetterTarget]
        for config in (state.functions[version.function]?.deployment?.invokeConfigs ?? [:]).values {
            arns += [config.onSuccess, config.onFailure]
        }
        return Set(arns.compactMap { $0.map { TextKey($0) } }).sorted().map(\.text)
    }

    /// For a caller who gets to see the events of a function, and so the messages of its queues.
    func checkReader(of function: FunctionAddress, _ access: CallAuthorizer) throws(AWSError) {
        for feed in feeds(of: function) {
            do throws(AWSError) {
                try requireReading(feed.queue, access)
            } catch {
                try requireUse(ofRoleOf: feed.function, access, checksPassing: false) { () throws(AWSError) in
                    throw error
                }
            }
        }
    }

    private func requireReading(_ queue: QueueKey, _ access: CallAuthorizer) throws(AWSError) {
        let reading: CausedAction = CausedAction(Self.receive.name, on: resource(queue), for: nil)
        try access.requireCausing(reading.usingKey(to: .receive, in: router.keys))
    }

    private func feeds(of function: FunctionAddress) -> [Feed] {
        if let known = feeds[function.account] { return known[function] ?? [] }
        var found: [FunctionAddress: [Feed]] = [:]
        for key in table.keys(of: function.account) {
            guard let mapping = table[key], let target = Self.function(of: mapping) else { continue }
            found[target.function, default: []].append((mapping.queue, target))
        }
        feeds[function.account] = found
        return found[function] ?? []
    }

    private static func function(of mapping: Mapping) -> FunctionReference? {
        ARN(mapping.function).flatMap { FunctionReference($0) }
    }

    /// The role that a change of a function's settings passes. A placeholder that stays is not passed anew.
    func passedRole(_ given: String?, to function: FunctionAddress) -> String? {
        let latest: FunctionReference = FunctionReference(function)
        return given == role(of: latest) && hasPlaceholder(latest) ? nil : given
    }

    private func hasPlaceholder(_ version: FunctionReference) -> Bool {
        role(of: version).map { router.decider.isPlaceholder($0, in: version.function.account) } ?? false
    }

    private func role(of reference: FunctionReference) -> String? {
        router.catalog.state.version(reference)?.version.role
    }

    private func resource(_ queue: QueueKey) -> PolicyResource {
        let resource = Resolved(queue, in: router.queues).resource
        return router.context.isRemote(queue.account) ? resource.inRemoteCell : resource
    }

    private func requireUse(
        ofRoleOf version: FunctionReference,
        _ access: CallAuthorizer,
        checksPassing: Bool = true,
        effects: () throws(AWSError) -> Void
    ) throws(AWSError) {
        let role = role(of: version).flatMap { router.resources.role($0, in: version.function.region) }?.resource
        try access.requireUse(
            of: role,
            by: Self.principal,
            for: version.function.arn,
            checksPassing: checksPassing,
            effects: effects
        )
    }
}
