import Authorization
import Cluster
import Delivery
import EventModel
import PeerProtocol
import RetryControl
import Router
import SansIO
import StorePorts

/// A retained bus of any cell.
///
/// In this cell, the write that appends an event also ends its delivery. Each entry has a key too, by which the bus drops a
/// repetition within its window of deduplication.
final class RetainedBusTarget: TargetKind {
    static let name: String = LocalBusTarget.name
    static let action: String = "events:PutEvents"
    static let isLocal: Bool = false

    let target: RuleTarget
    let takesChains: Bool = true
    private let intake: RetainedIntake
    private let bus: RetainedBusARN?
    private var context: RouterContext { intake.context }
    private var isRemote: Bool { bus.map { context.isRemote($0.account) } ?? false }

    init(_ target: RuleTarget, host: any TargetHost, backend intake: RetainedIntake) {
        (self.target, self.intake) = (target, intake)
        bus = RetainedBusARN(target.revision.target.arn)
    }

    static func covers(_ arn: ARN, backend: RetainedIntake) -> Bool {
        arn.service == "events" && arn.resource.utf8.starts(with: "\(RetainedBusKind.type)/".utf8)
    }

    static func scheduledInput(for arn: ARN) -> InputFormat { .json }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        guard RetainedBusARN(request.arn) != nil else { throw .malformed("\(request.arn)") }
        guard !request.isPiped else { throw .invalid("A pipe cannot have a retained event bus as its target.") }
        try request.checkBusFields()
        if let parameters = request.subscribed { try ForwardedEntries.check(ofSubscriber: parameters) }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        guard RetainedBusARN(request.arn) != nil else { throw .malformedARN }
        try ForwardedEntries.checkScheduled(request)
    }

    /// Events for another cell wait as long as the retention says, unless their sender has a retry policy.
    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        guard isRemote, !target.isScheduled, target.subscriber == nil || !target.revision.hasRetryPolicy else {
            return target.retryPolicy
        }
        return RetryPolicy(unlimitedRetriesWithin: context.retention(for: bus?.account, from: target.account))
    }

    var limits: BacklogLimits? { isRemote ? context.backlogs?.limits : nil }

    /// The bus, if the sender may act at all.
    private func destination() -> Result<RetainedBusARN, DeliveryFailure> {
        guard let bus else { return .failure(.permanent("NO_RESOURCE", "\(target.revision.target.arn) is no bus.")) }
        return context.authorizer.refusalToAct(for: target).map { .failure($0) } ?? .success(bus)
    }

    private func forwarding(_ entries: [PublishedEntry], to bus: RetainedBusARN) -> Forwarding {
        Forwarding(
            bus: bus,
            entries: entries,
            isContentBased: target.subscriber?.parameters["DeduplicationConfiguration"] != nil,
            stopsAtDenial: target.subscriber != nil && target.revision.target.orderBy != nil
        )
    }

    /// For a bus of another cell, only the sender's own policies decide here.
    private func verdicts(on forwarding: Forwarding) -> [ForwardingVerdict] {
        var own: PolicyResource = intake.buses.resource(forwarding.bus)
        // A Deny that spells the ARN as the target does holds too.
        if own.arn != target.revision.target.arn { own.aliases.append(target.revision.target.arn) }
        let resource: PolicyResource = isRemote ? own.inRemoteCell : own
        let sender: RetainedIntake.Sender = { [target] in
            AccessRequest(
                subject: target.sender.subject,
                action: $0,
                resource: resource,
                origin: target.origin,
                keys: $1
            )
        }
        return intake.verdicts(on: forwarding, from: sender, payer: target.account)
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        let bus: RetainedBusARN
        do throws(DeliveryFailure) { bus = try destination().get() } catch {
            return report(.all(attempts.count, .failed(error)))
        }
        var (indices, entries): ([Int], [PublishedEntry]) = ([], [])
        let known: [DeliveryResult] = target.takePayloads(of: attempts, host: context) { index, payload in
            do throws(DeliveryFailure) {
                entries.append(try ForwardedEntries(target: target, context: context).entry(for: payload, to: bus))
                indices.append(index)
                return nil
            } catch { return .failed(error) }
        }
        let all: Forwarding = forwarding(entries, to: bus)
        let verdicts: [ForwardingVerdict] = verdicts(on: all)
        guard !isRemote else {
            let refused: [DeliveryResult] = zip(indices, verdicts).compactMap { index, verdict in
                verdict.failure.map { DeliveryResult(index, .failed($0)) }
            }
            send(
                verdicts.indices.filter { verdicts[$0].kind == .taken }.map { (indices[$0], entries[$0]) }[...],
                to: bus,
                report: report
            )
            if !known.isEmpty || !refused.isEmpty { report(known + refused) }
            return
        }
        intake.write(all, verdicts, by: target.account, ending: indices.map { attempts[$0] }) { [indices] verdicts in
            let results: [DeliveryResult] = zip(indices, verdicts).map { index, verdict in
                let isSettled: Bool = ![attempts[index]].settling.isEmpty || ![attempts[index]].finishing.isEmpty
                return DeliveryResult(index, verdict.failure.map { .failed($0) } ?? (isSettled ? .settled : .delivered))
            }
            report(known + results)
        }
    }

    /// Sends entries to the cell of the bus, one call after the other.
    private func send(
        _ items: ArraySlice<(index: Int, entry: PublishedEntry)>,
        to bus: RetainedBusARN,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        guard !items.isEmpty else { return }
        let fail: (DeliveryFailure) -> Void = { failure in
            report(items.map { DeliveryResult($0.index, .failed(failure)) })
        }
        guard let forwarder = context.forwarder else {
            return fail(.waiting("CONNECTION_FAILURE", "The node is stopping."))
        }
        var bytes: Int = 0
        let sent: ArraySlice<(index: Int, entry: PublishedEntry)> = items.prefix(ForwardingCall.limit.entries).prefix {
            item in
            defer { bytes += Publication.size(of: item.entry) + 512 * (1 + item.entry.hops.count) }
            return bytes < ForwardingCall.limit.bytes
        }
        let call: ForwardingCall = ForwardingCall(
            principal: RemotePrincipal(target.sender.subject, sourceARN: target.rule),
            forwarding: forwarding(sent.map { $0.entry }, to: bus)
        )
        let frame = CallFrame(
            method: ForwardingCall.method,
            account: bus.account,
            source: target.account,
            body: call.encoded
        )
        forwarder.call(frame, timeout: .seconds(10), isIdempotent: true) { [self] result in
            switch result.map({ ForwardingCall.verdicts(in: $0, count: sent.count) }) {
            case .failure(let failure) where failure.code == .rejected || failure.code == .unsupported:
                fail(.waiting("CROSS_ACCOUNT_INGESTION_FAILED", failure.message))
            case .failure(let failure): fail(.waiting("CONNECTION_FAILURE", failure.message))
            case .success(nil):
                fail(.waiting("CROSS_ACCOUNT_INGESTION_FAILED", "The response of the bus cannot be read."))
            case .success(let verdicts?):
                var results: [DeliveryResult] = zip(sent, verdicts).map { item, verdict in
                    DeliveryResult(item.index, verdict.failure.map { .failed($0) } ?? .delivered)
                }
                let rest: ArraySlice<(index: Int, entry: PublishedEntry)> = items.dropFirst(sent.count)
                if verdicts.contains(where: {
                    $0.failure?.isRetryable == true || $0.kind == .denied || $0.kind == .missing
                }) {
                    results += rest.map { DeliveryResult($0.index, .failed(.outOfOrder)) }
                } else {
                    send(rest, to: bus, report: report)
                }
                report(results)
            }
        }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        let bus: RetainedBusARN
        do throws(DeliveryFailure) { bus = try destination().get() } catch { return .failed(error) }
        guard var entry = PublishedEntry(envelope: CloudEventField.removed(from: event.envelope[...])) else {
            return .failed(.unreadable)
        }
        entry.hops = event.hops + [target.revision.bus.arn]
        if let failure = verdicts(on: forwarding([entry], to: bus)).first?.failure { return .failed(failure) }
        guard !isRemote else {
            return .delivered(["the cell of account \(bus.account) decides by the policy of the bus"])
        }
        guard let log = intake.buses.log(of: bus) else {
            return .failed(.permanent("NO_RESOURCE", RetainedBusFault.noBus(bus).text))
        }
        if let fault = log.keyFault {
            return fault.isFinal ? .failed(DeliveryFailure(fault)) : .waiting([fault.detail])
        }
        return .delivered(["the bus keeps the event for its subscribers"])
    }
}
