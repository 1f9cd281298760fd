import Delivery
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Sends the records of a pipe to one ARN, through its target kind. It makes a single attempt; the source queue retries.
/// The results of functions take the same way, and their stored deliveries retry.
package final class PipeSender {
    private let dispatcher: TargetDispatcher
    private let revision: TargetRevision
    private let arn: ARN
    private var prepared: (any TargetKind)?
    /// Stands for the revision's key in the duplicate windows of other cells. It is random, because the sequences of the attempts
    /// are not stored, so that another leader may use them again.
    private lazy var remoteKey: UInt64 = dispatcher.context.generator.next() >> 2 | 1 << 61

    /// `definition` has the fields of a rule's target that do not depend on the record.
    package convenience init(
        pipe: ResourceKey,
        role: String,
        to arn: ARN,
        definition: JSONObject = [:],
        dispatcher: TargetDispatcher
    ) {
        self.init(
            named: pipe.name,
            rule: TargetRevision.rule(ofPipe: pipe.name),
            on: BusAddress(region: pipe.region, account: pipe.account, name: BusAddress.defaultName),
            role: role,
            to: arn,
            definition: definition,
            dispatcher: dispatcher
        )
    }

    /// `rule` stands for the sender in a ``TargetRevision``, and `bus` is the default bus of its account.
    package init(
        named name: String,
        rule: String,
        on bus: BusAddress,
        role: String,
        to arn: ARN,
        definition: JSONObject = [:],
        dispatcher: TargetDispatcher
    ) {
        self.dispatcher = dispatcher
        self.arn = arn
        var definition = definition
        definition["RoleArn"] = .string(role)
        revision = TargetRevision(
            bus: bus,
            rule: rule,
            target: Target(key: 0, id: name, arn: arn.description, definition: definition)
        )
    }

    /// Validates the target as that of a rule.
    package func check() throws(TargetFault) {
        let target = revision.target
        try dispatcher.kinds.check(
            TargetRequest(definition: target.definition, id: target.id, arn: arn, bus: revision.bus, isPiped: true)
        )
    }

    package var isExternal: Bool { Self.isExternal(arn, dispatcher: dispatcher) }

    /// Whether an ARN leads out of the cluster, which a reload can change.
    package static func isExternal(_ arn: ARN, dispatcher: TargetDispatcher) -> Bool {
        dispatcher.kinds.entry(for: arn)?.kind.isExternal ?? false
    }

    /// What the node's configuration lacks for the account to use the ARN.
    package var missingConfiguration: String? {
        dispatcher.kinds.entry(for: arn)?.missingConfiguration(arn, revision.bus.account)
    }

    /// Why the key or the account of the destination cannot be used for the time being.
    package var keyPause: DeliveryFailure? {
        let kind: any TargetKind = self.kind
        if let failure = dispatcher.standstill(of: kind) { return failure }
        return kind.destinationKey?.fault.flatMap { $0.isFinal ? nil : DeliveryFailure($0) }
    }

    /// The prepared target. A move or a reload can give the ARN to another kind.
    package var kind: any TargetKind {
        if let prepared, dispatcher.kinds.entry(for: arn)?.kind == type(of: prepared) { return prepared }
        let kind = dispatcher.kinds.prepare(revision)
        prepared = kind
        return kind
    }

    /// Completes with the failure of each record, or nil where the target has it.
    package func send(_ records: [PipedRecord], completion: @escaping ([DeliveryFailure?]) -> Void) {
        let (kind, context) = (kind, dispatcher.context)
        guard !records.isEmpty else { return completion([]) }
        if let failure = dispatcher.standstill(of: kind) { return completion(records.map { _ in failure }) }
        if let fault = kind.destinationKey?.fault { return completion(records.map { _ in DeliveryFailure(fault) }) }
        let (key, now) = (type(of: kind).isLocal ? 0 : remoteKey, context.clock.now)
        let attempts = records.map { record in
            let ref = DeliveryRef(event: context.store.nextSequence(), target: key)
            kind.target.piped[ref.event] = record
            let event = StoredEvent(traceHeader: record.traceHeader, envelope: record.payload)
            return DeliveryAttempt(unstored: event.encoded, ref: ref, at: now)
        }
        var failures = [DeliveryFailure?](repeating: nil, count: records.count)
        var missing = records.count
        let report: ([DeliveryResult]) -> Void = { [self] results in
            for result in results {
                kind.target.piped[attempts[result.index].ref.event] = nil
                failures[result.index] = failure(result.outcome, of: records[result.index])
                missing -= 1
                if missing == 0 { completion(failures) }
            }
        }
        kind.attempt(attempts, report: context.metrics.watch(attempts, ifWebhook: kind.target, report))
    }

    private func failure(_ outcome: DeliveryOutcome, of record: PipedRecord) -> DeliveryFailure? {
        switch outcome {
        case .failed(let failure): return failure
        case .discarded: return .permanent("NO_RESOURCE", "\(arn) does not exist.")
        case .settled, .delivered:
            guard record.wantsResponse, record.response == nil else { return nil }
            return .permanent("ERROR_FROM_TARGET", "The response of \(arn) is too large or incomplete.")
        }
    }
}
