import Authorization
import EventModel
import KeyManagement
import Membership
import PeerProtocol
import QueueAccess
import Queues
import SansIO

/// Takes in the entries of remote cells for queues and functions, and passes them to their ``TargetInbox``.
///
/// The order of the checks: certificate, account, duplicates, resource and policy, order, room. Duplicates precede the policy, so
/// that a delivery which has succeeded does not also become a dead letter.
final class TargetReceiver {
    /// The entries of one frame.
    struct Batch {
        let authority: PeerAuthority
        let sender: DuplicateWindow.Sender
        let payer: CellIdentity
        let isQuestion: Bool
        /// Sets the verdict of the entry at an index of the frame.
        let give: (PeerVerdict, Int) -> Void
    }

    typealias Entry = (index: Int, entry: ForwardEntry)

    private struct Key: Hashable {
        var id: DeliveryID
        let sender: DuplicateWindow.Sender
        let account: AccountID
        let arn: String
        let canonicalARN: String
    }

    /// What follows from the claims of an entry.
    private struct Destination {
        let arn: ARN
        let inbox: any TargetInbox
        let principal: RemotePrincipal
        let organization: RemoteOrganization
        /// Why new deliveries are refused.
        var refusal: PeerVerdict?
        /// Set if the resource or a policy that allows the delivery is missing, and the account is new on this edge.
        var setup: EdgeSetup?
        /// See ``RemoteQueueKey/text``.
        var key: String = ""
        var queue: OpenQueue?

        /// Names the key to a sender that checks keys, and has not checked this one.
        func keyToCheck(for message: TargetMessage) -> PeerVerdict? {
            guard !key.isEmpty, let checked = message.checkedKey, TextKey(checked) != TextKey(key) else { return nil }
            return .target(.resend, key)
        }
    }

    /// The principal of another cell, with its request for a resource of this one.
    private final class Sender: QueueWriter {
        private let request: AccessRequest
        private let decider: any AccessDecider
        private let work: WorkBudget
        private(set) var keyWork: WorkBudget?

        init(request: AccessRequest, decider: any AccessDecider, work: WorkBudget) {
            (self.request, self.decider, self.work) = (request, decider, work)
        }

        var denial: String? {
            if case .denied(let text) = decider.decide(request, work: work) { text } else { nil }
        }

        func denial(on queue: PolicyResource) -> String? { denial }

        func keyUser(for queue: PolicyResource) -> KeyUser {
            keyWork = work.successor()
            var user: KeyUser = KeyUser(request.subject, from: request.origin, work: keyWork)
            user.sourceOrganization = request.sourceOrganization
            return user
        }
    }

    private static let failuresPerGeneration: Int = 8_192

    private unowned let receiver: PeerReceiver
    private let context: RouterContext
    /// The deliveries that an inbox has. The sender's share or the limits of the inbox bound them.
    private var running: Set<Key> = []
    /// Those of ``running`` that must not begin if they still wait.
    private var withdrawn: Set<Key> = []
    /// How often a waiting delivery of an account was refused. Its others return too, so that a long line costs one decision.
    private var lateRefusals: [AccountID: Int] = [:]
    /// The failures that no poll has fetched, in two generations. A delivery whose failure is forgotten runs again.
    private var failures: (new: [Key: PeerVerdict], old: [Key: PeerVerdict]) = ([:], [:])

    init(_ receiver: PeerReceiver) {
        self.receiver = receiver
        context = receiver.router.context
    }

    func receive(_ entries: [Entry], in batch: Batch) {
        var rest = entries[...]
        var steps: Int = 0
        while let first = rest.first?.entry {
            if steps > WorkBudget.lowMark, let owner = ARN(first.bus).flatMap({ AccountID($0.account) }),
                context.hosts(owner)
            {
                return context.clock.yield(for: .account(owner)) { [weak self, rest] in
                    self?.receive(Array(rest), in: batch)
                }
            }
            let run = rest.prefix { $0.entry.claimsTheSame(as: first) }
            rest = rest[run.endIndex...]
            switch destination(of: first, batch, steps: &steps) {
            case .failure(let refusal): for one in run { batch.give(refusal.verdict, one.index) }
            case .success(let found) where batch.isQuestion:
                for one in run { batch.give(foresee(one.entry, at: found), one.index) }
            case .success(let found): deliver(run, to: found, batch)
            }
        }
    }

    private func foresee(_ entry: ForwardEntry, at destination: Destination) -> PeerVerdict {
        if let refusal = destination.refusal { return refusal }
        do throws(FrameError) {
            return destination.keyToCheck(for: try TargetMessage(decoding: Array(entry.content)))
                ?? destination.inbox.foresee(destination.arn)
        } catch {
            return .malformed(error.message)
        }
    }

    /// `steps` adds up the decisions of a turn.
    private func destination(of entry: ForwardEntry, _ batch: Batch, steps: inout Int) -> Result<
        Destination, InboxRefusal
    > {
        let (authority, source) = (batch.authority, entry.sourceAccount)
        func refuse(_ verdict: PeerVerdict) -> Result<Destination, InboxRefusal> {
            if !batch.isQuestion {
                context.notice(.peerRefused(peer: authority.node.uri, account: "\(source)", reason: verdict.reason))
            }
            return .failure(InboxRefusal(verdict))
        }
        guard authority.scope.covers(source) else {
            return refuse(.notCovered("The certificate of \(authority.node) does not speak for account \(source)."))
        }
        let principal = RemotePrincipal(
            account: source,
            name: entry.principal,
            session: entry.session,
            sourceARN: entry.rule
        )
        if let fault = principal.fault { return refuse(.denied(fault)) }
        guard let arn = ARN(entry.bus), let owner = AccountID(arn.account),
            let inbox = receiver.router.inboxes[arn.service]
        else { return refuse(.malformed("\(entry.bus) is not the ARN of a queue or a function.")) }
        guard context.hosts(owner) else { return .failure(InboxRefusal(.notHosted)) }
        let organization = RemoteOrganization(
            authority.organizations[source],
            within: authority.scope.organizations,
            trustDomain: authority.trustDomain
        )
        context.statedOrganizations.note(organization, of: source)
        var destination = Destination(arn: arn, inbox: inbox, principal: principal, organization: organization)
        switch inbox.resource(arn) {
        case _ where context.isPaused(owner):
            let reason: String = context.suspensionNotice(of: owner) ?? "Account \(owner) is moving."
            destination.refusal = .throttled(retryAfter: .seconds(2), reason: reason)
        case .failure(let refusal):
            destination.refusal = refusal.verdict
            destination.setup = context.edgeSetup(of: owner)
        case .success(let resource):
            let work: WorkBudget = context.work(of: resource.account)
            defer { steps += work.total }
            let request = principal.request(inbox.action, on: resource, organization: organization, host: context)
            let sender: Sender = Sender(request: request, decider: context.decider, work: work)
            defer { steps += sender.keyWork?.total ?? 0 }
            admit(sender, to: &destination, of: owner)
        }
        if destination.refusal != nil, let queue = QueueKey(arn), context.unfinished.queues.contains(queue) {
            destination.refusal = .busPending(retryAfter: receiver.settings.retryAfterPending)
        }
        return .success(destination)
    }

    /// Asks the policies, and the key of a queue.
    private func admit(_ sender: Sender, to destination: inout Destination, of owner: AccountID) {
        var denial: String?
        if let queue = QueueKey(destination.arn) {
            switch context.queueEntrance.open(queue, for: sender) {
            case .success(let opened): destination.queue = opened
            // The inbox has just resolved the queue, and would tell the sender.
            case .failure(.missing): break
            case .failure(.denied(let text)), .failure(.pull(let text)): denial = text
            case .failure(.key(let fault)): destination.refusal = PeerVerdict(fault)
            }
            if denial == nil { destination.key = RemoteQueueKey.text(of: queue, in: context.keys) }
        } else {
            denial = sender.denial
        }
        guard let denial else { return }
        destination.refusal = .refusal(denial)
        destination.setup = context.edgeSetup(of: owner)
    }

    private func deliver(_ run: ArraySlice<Entry>, to destination: Destination, _ batch: Batch) {
        var deliveries: [IncomingDelivery] = []
        // The bytes of the entries without a verdict, by index. They count for the sender's share.
        var unanswered: [Int: Int] = [:]
        let answer = { [receiver] (verdict: PeerVerdict, index: Int) -> Bool in
            guard let bytes = unanswered.removeValue(forKey: index) else { return false }
            receiver.release(bytes, of: batch.payer)
            receiver.router.context.appending.remove(bytes: bytes)
            batch.give(verdict, index)
            return true
        }
        let canonical = destination.arn.canonical.description
        for (index, entry) in run {
            let key = Key(
                id: entry.id,
                sender: batch.sender,
                account: entry.sourceAccount,
                arn: entry.bus,
                canonicalARN: canonical
            )
            let message: TargetMessage
            do throws(FrameError) { message = try TargetMessage(decoding: Array(entry.content)) } catch {
                batch.give(.malformed(error.message), index)
                continue
            }
            if !entry.formerIDs.isEmpty,
                context.hasTaken(FormerDelivery.list(entry.formerIDs), of: key.account, on: key.arn)
            {
                context.duplicates.note(key.id, from: key.sender, on: key.arn)
            }
            if let verdict = state(of: key, message) ?? refusal(of: message, destination)
                ?? destination.keyToCheck(for: message) ?? delay(key, message, entry, batch)
            {
                batch.give(verdict, index)
                continue
            }
            running.insert(key)
            unanswered[index] = entry.size
            receiver.appending[batch.payer, default: 0] += entry.size
            context.appending.add([], bytes: entry.size, byTarget: false)
            let delivery = IncomingDelivery(
                id: entry.id,
                sender: batch.sender,
                principal: destination.principal,
                message: message,
                payload: message.payload ?? [],
                traceHeader: entry.traceHeader,
                isOrdered: entry.epoch != 0,
                queue: destination.queue,
                mayBegin: permission(for: key, to: destination)
            ) { [self] verdict in
                running.remove(key)
                withdrawn.remove(key)
                if verdict.isTaken { context.inboxWindow.remember(key.id, from: key.sender, on: key.arn) }
                if !answer(verdict, index), !verdict.isTaken { keep(verdict, of: key) }
            }
            deliveries.append(delivery)
        }
        destination.inbox.accept(deliveries, to: destination.arn)
        guard destination.inbox.isLongRunning else { return }
        for index in unanswered.keys.sorted() { _ = answer(.target(.running, ""), index) }
    }

    /// Makes ``IncomingDelivery/mayBegin``.
    private func permission(for key: Key, to destination: Destination) -> () -> Bool {
        let refusals: Int? = lateRefusals[key.account]
        return { [weak self] in
            guard let self, !withdrawn.contains(key), lateRefusals[key.account] == refusals else { return false }
            if isAllowed(destination) { return true }
            lateRefusals[key.account, default: 0] += 1
            return false
        }
    }

    private func isAllowed(_ destination: Destination) -> Bool {
        guard case .success(let resource) = destination.inbox.resource(destination.arn),
            !context.isPaused(resource.account)
        else { return false }
        let request: AccessRequest = destination.principal.request(
            destination.inbox.action,
            on: resource,
            organization: destination.organization,
            host: context
        )
        if case .denied = context.decider.decide(request, work: context.work(of: resource.account)) { return false }
        return true
    }

    /// A transformed message does not show whether it has waited, so an enrolled edge lets all messages wait.
    private func refusal(of message: TargetMessage, _ destination: Destination) -> PeerVerdict? {
        guard let setup = destination.setup,
            receiver.settings.isEnrolled || setup.hasWaited(Array(message.payload ?? []), from: 0)
        else { return destination.refusal }
        return .busPending(retryAfter: receiver.settings.retryAfterPending)
    }

    /// The verdict on a poll or a repeated delivery; nil for a new one.
    private func state(of key: Key, _ message: TargetMessage) -> PeerVerdict? {
        let isPoll = message.payload == nil
        if isAccepted(key) { return isPoll ? .accepted : .duplicate }
        if running.contains(key) {
            if message == .withdrawal { withdrawn.insert(key) }
            return .target(.running, "")
        }
        let failure = failures.new.removeValue(forKey: key) ?? failures.old.removeValue(forKey: key)
        return failure ?? (isPoll ? .target(.resend, "") : nil)
    }

    private func isAccepted(_ key: Key) -> Bool {
        if context.duplicates.contains(key.id, from: key.sender, on: key.arn) { return true }
        let receipt = InboxWindow.receipt(of: key.id, from: key.sender, account: key.account)
        return context.inboxWindow.hasRecovered(receipt, in: key.canonicalARN)
    }

    /// Why an allowed delivery must come again later.
    private func delay(_ key: Key, _ message: TargetMessage, _ entry: ForwardEntry, _ batch: Batch) -> PeerVerdict? {
        if receiver.order.isOutdated(entry, from: key.sender) { return .target(.resend, "") }
        if let event = message.predecessor {
            var earlier = key
            earlier.id = DeliveryID(event: event, target: key.id.target)
            guard running.contains(earlier) || isAccepted(earlier) else { return .target(.resend, "") }
        }
        guard receiver.router.intake.hasRoom(),
            receiver.appending[batch.payer, default: 0] < receiver.settings.appendingBytesPerCell
        else { return .throttled(retryAfter: receiver.settings.retryAfter) }
        guard let delay = receiver.quotas.delay(of: entry.sourceAccount, now: context.clock.now) else { return nil }
        context.statistics.peers.beyondRate += 1
        context.notice(.beyondRate(account: entry.sourceAccount.description, peer: batch.authority.node.uri))
        return .throttled(retryAfter: delay)
    }

    private func keep(_ failure: PeerVerdict, of key: Key) {
        if failures.new.count >= Self.failuresPerGeneration { failures = ([:], failures.new) }
        failures.new[key] = failure
    }
}
