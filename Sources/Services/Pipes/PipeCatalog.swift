import Accounting
import Authorization
import Delivery
import EventModel
import Polling
import Queues
import Router
import SansIO
import ServiceKit

/// The pipes of a cell. It gives each a poller, and ends their transitions.
package final class PipeCatalog {
    /// How often the source is checked before a transition fails. Tools create a pipe and the policy of its role in parallel.
    private static let checks: Int = 10
    private static let checkInterval: Duration = .seconds(1)

    package let table: ResourceTable<Pipe>
    private unowned let router: EventRouter
    private let pollers: PollerRegistry
    private let functions: any FunctionPort
    private var active: [ResourceKey: ActivePipe] = [:]
    /// The versions whose sources are being checked.
    private var checking: Set<ObjectIdentifier> = []

    package init(_ router: EventRouter, pollers: PollerRegistry, functions: any FunctionPort) {
        (self.router, self.pollers, self.functions) = (router, pollers, functions)
        table = ResourceTable(router.resourceStorage, quota: Pipe.maximumPerRegion)
        table.onChange = { [weak self] in self?.review($0) }
        table.onAccountChange = { [weak self] in self?.reviewInTurn($0) }
        router.durableServices.add(table)
        router.roleSources.append { [table] in table.keys(of: $0).compactMap { table[$0]?.role } }
        router.registerResolver { [weak self] in ResourceKey(pipe: $0).flatMap { self?.resolve($0).resource } }
    }

    /// A pipe as policies see it, whether or not it exists.
    package func resolve(_ key: ResourceKey) -> Resolved<ResourceKey> {
        Resolved(
            address: key,
            resource: PolicyResource(
                arn: key.pipeARN,
                account: key.account,
                region: key.region,
                tags: table[key]?.tags ?? []
            )
        )
    }

    /// `CurrentState`.
    package func currentState(of pipe: Pipe, at key: ResourceKey) -> String {
        let batches: Int = pollers[key.pipeARN]?.runningBatches ?? 0
        return pipe.state == .stopped && batches > 0 ? "STOPPING" : pipe.currentState.rawValue
    }

    /// `StateReason`.
    package func stateReason(of pipe: Pipe, at key: ResourceKey, for viewer: PayloadViewer) -> String? {
        guard pipe.currentState != .stopped else { return nil }
        return pipe.stateReason ?? pollers[key.pipeARN]?.problemText(for: viewer).map(Self.reason)
    }

    /// The events that a pipe puts if its target is a bus.
    package func events(of pipe: Pipe, at key: ResourceKey) -> CausedEvents {
        guard let parameters = pipe.openParameters(at: key, keys: router.keys) else {
            return CausedEvents(isFromRule: false)
        }
        let block: JSONObject? = parameters["TargetParameters"]?.object?["EventBridgeEventBusParameters"]?.object
        func values(of field: String, fallback: String) -> [String] {
            guard let text = block?[field]?.string, !text.isEmpty else { return [fallback] }
            // A path takes the value from each message.
            return text.utf8.first == UInt8(ascii: "$") ? [] : [text]
        }
        return CausedEvents(
            sources: values(of: "Source", fallback: PipeStage.source(ofPipe: key.name)),
            detailTypes: values(of: "DetailType", fallback: PipeStage.defaultDetailType),
            isFromRule: false
        )
    }

    private static func reason(_ text: String) -> String {
        String(text.unicodeScalars.prefix(512))
    }

    /// Validates a pipe with its unencrypted parameters. Returns why the account has no memory for it; nil if it has.
    package func check(_ pipe: Pipe, at key: ResourceKey, parameters: JSONObject, work: WorkBudget) throws(TargetFault)
        -> String?
    {
        guard let queue = QueueKey(pipe.source), !queue.region.isEmpty, !queue.name.isEmpty,
            queue.name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) })
        else { throw .unsupported("The source of a pipe must be the ARN of an SQS queue: \(pipe.source).") }
        guard pipe.target.canonical != pipe.source else { throw .invalid("The source of a pipe cannot be its target.") }
        let source = PipeSender(pipe: key, role: pipe.role, to: pipe.source, dispatcher: router.targets)
        if let gap = source.missingConfiguration { throw .invalid(gap) }
        if let arn = pipe.enrichment {
            try PipeStage(pipe, at: key, enrichment: arn, parameters: parameters, router: router).check()
        }
        try PipeStage(pipe, at: key, parameters: parameters, router: router).check()
        let filter = try SourceSettings(pipe, parameters: parameters, checking: work).filter
        let (memory, bytes) = (router.ledger.memory, Self.compiledBytes(filter, parameters))
        // A stored filter may stay.
        if bytes > memory.bytes(of: Self.compiledKey(key)), let text = filter?.refusal { throw .invalid(text) }
        return memory.refusal(of: [(Self.compiledKey(key), bytes)], for: key.account)
    }

    /// What is compiled has its own entry in the ledger, because the table cannot read encrypted parameters.
    private static func compiledKey(_ key: ResourceKey) -> String { "compiled/" + key.text }

    private static func compiledBytes(_ filter: MessageFilter?, _ parameters: JSONObject) -> Int {
        var bytes = PollerDefinition.idleBytes + (filter?.footprint ?? 0)
        for text in ["EnrichmentParameters", "TargetParameters"].compactMap({ parameters[$0]?.text }) {
            // Each placeholder is a part of the template, and equal ones share their path.
            let parts = text.utf8.split(separator: UInt8(ascii: "<")).map { String(decoding: $0, as: UTF8.self) }
            bytes += text.utf8.count + 64 * parts.count
            for part in Set(parts) { bytes += PatternExpansion.footprint(ofPathsIn: part) }
        }
        return bytes
    }

    /// After a move, all pipes of an account may have waited for their keys, and have filters to compile.
    private func reviewInTurn(_ key: ResourceKey) {
        guard let pipe = table[key], active[key]?.isCurrent(for: pipe) != true else { return review(key) }
        router.clock.yield(for: .account(key.account)) { [weak self, weak router = self.router] in
            if router?.isServing == true { self?.review(key) }
        }
    }

    private func review(_ key: ResourceKey) {
        guard let row = table.row(key), case let pipe = row.record, let queue = QueueKey(pipe.source) else {
            active[key] = nil
            router.ledger.memory.set(Self.compiledKey(key), bytes: 0, of: key.account)
            return pollers.remove(key.pipeARN)
        }
        if active[key]?.isCurrent(for: pipe) != true { activate(row, at: key, reading: queue) }
        guard pipe.currentState.failure != nil, let version = active[key],
            checking.insert(ObjectIdentifier(version)).inserted
        else { return }
        checkSource(of: version, at: key, after: .zero, remaining: Self.checks)
    }

    private func activate(_ row: ResourceRow<Pipe>, at key: ResourceKey, reading queue: QueueKey) {
        let pipe = row.record
        let source = PipeSource(queue, of: row, at: key, router: router, pollers: pollers)
        let version = ActivePipe(source, router: router, functions: functions)
        var definition = PollerDefinition(
            .pipe,
            arn: key.pipeARN,
            name: key.name,
            account: key.account,
            region: key.region,
            queue: queue,
            target: pipe.target.description
        )
        definition.enrichment = pipe.enrichment?.description
        definition.isEnabled = pipe.state == .running
        // During a move, the pipe may arrive before its key. It is reviewed again when the account resumes.
        if let parameters = pipe.openParameters(at: key, keys: router.keys),
            let settings = try? SourceSettings(pipe, parameters: parameters)
        {
            (definition.batchSize, definition.window, definition.filter) = (
                settings.batchSize, settings.window, settings.filter
            )
            definition.filter?.isEncrypted = pipe.boundKey != nil
            let bytes = Self.compiledBytes(settings.filter, parameters)
            router.ledger.memory.set(Self.compiledKey(key), bytes: bytes, of: key.account)
            let templateSteps: Int = PatternExpansion.stepsPerByte * (bytes - (settings.filter?.footprint ?? 0))
            router.context.work(about: key.account).charge(templateSteps + (settings.filter?.compilingSteps ?? 0))
        } else {
            version.defect = .unreadableParameters
        }
        active[key] = version
        pollers.set(definition, source: version.source, handler: version)
    }

    /// Repeats until the transition has ended, or until the version or its account is no longer served here.
    private func checkSource(of version: ActivePipe, at key: ResourceKey, after delay: Duration, remaining: Int) {
        _ = router.clock.schedule(after: delay, for: .account(key.account)) { [weak self, weak router = self.router] in
            guard let self, let router else { return }
            guard active[key] === version, router.isServing, !router.context.isPaused(key.account) else {
                checking.remove(ObjectIdentifier(version))
                return
            }
            version.source.verify { [router] failure in
                withExtendedLifetime(router) {
                    self.sourceChecked(failure, of: version, at: key, remaining: remaining - 1)
                }
            }
        }
    }

    private func sourceChecked(_ failure: DeliveryFailure?, of version: ActivePipe, at key: ResourceKey, remaining: Int)
    {
        let again = { [self] in checkSource(of: version, at: key, after: Self.checkInterval, remaining: remaining) }
        // A source that is merely unreachable is left to the poller. A stopped pipe may get its permissions later.
        let isExcused: Bool =
            failure?.isRetryable == true || (table[key]?.state == .stopped && failure?.code != "NO_RESOURCE")
        let refusal = isExcused ? nil : failure
        guard refusal == nil || remaining <= 0 else { return again() }
        table.put(key) { [self] current throws(ResourceError) in
            guard var pipe = current, active[key] === version, pipe.currentState.failure != nil else {
                throw .notFound(key)
            }
            pipe.endTransition(
                refusal: refusal.map { Self.reason("\($0.code): \($0.message.exposed(for: .noPayload))") }
            )
            return pipe
        } completion: { [self] result in
            if case .failure = result { again() } else { checking.remove(ObjectIdentifier(version)) }
        }
    }
}
