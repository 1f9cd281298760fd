import Accounting
import Authorization
import Delivery
import EventModel
import KeyManagement
import Polling
import Router
import SansIO
import ServiceKit

/// One version of a pipe, as the handler of its poller.
final class ActivePipe: BatchHandler {
    private typealias Stages = (enrichment: PipeStage?, target: PipeStage)

    private static let idleTime: Duration = .seconds(60)
    /// A poller asks for the capacity when it starts, even if its queue is empty, and all pollers start at once.
    private static let usesAtStart: Int = 3

    let source: PipeSource
    /// Why the stored parameters cannot be used.
    var defect: DeliveryFailure?
    private var pipe: Pipe { source.row.record }
    private var key: ResourceKey { source.key }
    private weak var router: EventRouter?
    let functions: any FunctionPort
    /// Nil while the pipe is idle, because stages take several kilobytes.
    private var stages: Stages?
    private var uses: Int = 0
    private let gate: PipeGate = PipeGate()
    private lazy var enrichmentGate: PipeGate = PipeGate()

    init(_ source: PipeSource, router: EventRouter, functions: any FunctionPort) {
        self.functions = functions
        self.source = source
        self.router = router
    }

    /// Whether a stored pipe differs from this version at most in its tags.
    func isCurrent(for stored: Pipe) -> Bool {
        defect == nil && stored.modified == pipe.modified && stored.currentState == pipe.currentState
    }

    var capacity: Result<Int, DeliveryFailure> {
        guard let router else { return .failure(.unreadableParameters) }
        if let failure = keyFailure(in: router) ?? defect { return .failure(failure) }
        guard let (enrichment, target) = preparedStages(router) else { return .failure(.unreadableParameters) }
        return target.capacity(in: router, functions).flatMap { count in
            enrichment?.capacity(in: router, functions).map { min($0, count) } ?? .success(count)
        }
    }

    var refusalAfterWait: DeliveryFailure? { source.refusalToReceive }

    func handle(_ batch: [PolledMessage], completion: @escaping (BatchOutcome) -> Void) {
        guard let router, let (enrichment, target) = preparedStages(router) else {
            return completion(.failed(.unreadableParameters))
        }
        let memory = router.ledger.memory[key.account]
        let isUnderKey: Bool = source.hasTenantKey
        enrichment?.sender.kind.target.isPipedUnderKey = isUnderKey
        target.sender.kind.target.isPipedUnderKey = isUnderKey
        let log = PipeLog(pipe, at: key, isUnderKey: isUnderKey, context: router.context)
        PipeRun(
            batch,
            enrichment: enrichment,
            target: target,
            router: router,
            memory: memory,
            log: log,
            completion: completion
        )
        .start()
    }

    private func preparedStages(_ router: EventRouter) -> Stages? {
        uses += 1
        if let stages { return stages }
        guard let parameters = pipe.openParameters(at: key, keys: router.keys) else { return nil }
        let enrichment = pipe.enrichment.map {
            PipeStage(pipe, at: key, enrichment: $0, parameters: parameters, router: router)
        }
        let prepared: Stages = (enrichment, PipeStage(pipe, at: key, parameters: parameters, router: router))
        prepared.target.gate = gate
        enrichment?.gate = enrichmentGate
        if uses > Self.usesAtStart {
            stages = prepared
            releaseStagesWhenIdle()
        }
        return prepared
    }

    private func releaseStagesWhenIdle() {
        _ = router?.clock.schedule(after: Self.idleTime, for: .account(key.account)) { [weak self, former = uses] in
            guard let self else { return }
            if uses == former { stages = nil } else { releaseStagesWhenIdle() }
        }
    }

    /// Why the role cannot decrypt the parameters now.
    private func keyFailure(in router: EventRouter) -> DeliveryFailure? {
        guard let bound = pipe.boundKey else { return nil }
        let user = KeyUser(
            .role(arn: pipe.role, session: key.name, account: key.account),
            from: .service(sourceARN: key.pipeARN, account: key.account)
        )
        guard let fault = router.keys.fault(of: bound, .receive, for: .pipe(key.pipeARN), by: user) else { return nil }
        router.keys.note(fault, holding: key.pipeARN)
        return DeliveryFailure(fault)
    }
}

extension Pipe {
    /// The parameters, without a check of permissions; nil if their key was deleted.
    package func openParameters(at key: ResourceKey, keys: KeyCatalog) -> JSONObject? {
        var text: String? = parameters
        if let boundKey { text = keys.openField(parameters.utf8, of: key.pipeARN, under: boundKey) }
        return text.flatMap { try? JSONValue(parsing: $0) }?.object
    }
}

extension DeliveryFailure {
    static let unreadableParameters: DeliveryFailure = .permanent(
        "INTERNAL_ERROR",
        "The parameters of the pipe cannot be read."
    )
}
